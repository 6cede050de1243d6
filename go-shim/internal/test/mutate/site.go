package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A span is a range of bytes in a file.
type span struct{ start, end int }

// A site is one possible mutation.
type site struct {
	kind     string // a key of wrappers
	code     span
	operator span // only for a comparison

	id, file, text string
	line           int
}

func (s site) String() string {
	return fmt.Sprintf("%s  %s:%d  %s  `%.120s`", s.id, s.file, s.line, s.kind, s.text)
}

// wrappers has the text before and after the code, for each kind of mutation. A switch is read only
// when it would change the result, so a test that does not read it cannot detect the mutation.
var wrappers = map[string][2]string{
	"drop":     {"if !$ON($N) { ", " }"},
	"negate":   {"((", ") != $ON($N))"},
	"true":     {"((", ") || $ON($N))"},
	"false":    {"((", ") && !$ON($N))"},
	"boundary": {"$COMPARE($N, $REF(", "))"},
}

// A syntax has a language's spelling of the variables in wrappers.
type syntax struct{ on, compare, ref string }

// findSites lists the sites in the named files and directories. An ID depends on the code and not on its
// line, so it outlasts most edits.
func findSites(c component, files tree, paths []string) ([]site, error) {
	var all []site
	for file, source := range files {
		isNamed := slices.ContainsFunc(paths, func(path string) bool { return isWithin(file, path) })
		if !isNamed || !c.isSource(file) {
			continue
		}
		sites, err := c.sites(source)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		repeats := map[string]int{}
		for _, s := range sites {
			s.file = file
			s.line = 1 + bytes.Count(source[:s.code.start], []byte("\n"))
			s.text = strings.Join(strings.Fields(string(source[s.code.start:s.code.end])), " ")
			repeats[s.kind+s.text]++
			s.id = hash(file, s.kind, s.text, repeats[s.kind+s.text])[:8]
			all = append(all, s)
		}
	}
	for _, path := range paths {
		if !slices.ContainsFunc(all, func(s site) bool { return isWithin(s.file, path) }) {
			return nil, fmt.Errorf("%s has no code to mutate: name source files of one crate or package", path)
		}
	}
	return all, nil
}

func hash(values ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// draw returns a uniform sample. A larger sample of the same seed starts with the smaller one.
func draw(sites []site, seed uint64, count int) []site {
	sites = slices.Clone(sites)
	slices.SortFunc(sites, func(a, b site) int { return cmp.Compare(hash(seed, a.id), hash(seed, b.id)) })
	return sites[:min(count, len(sites))]
}

func selectByID(sites []site, ids []string) ([]site, error) {
	var sample []site
	for _, id := range ids {
		at := slices.IndexFunc(sites, func(s site) bool { return s.id == id })
		if at < 0 {
			return nil, fmt.Errorf("no mutation has the ID %s: its code has changed, or is in another file", id)
		}
		sample = append(sample, sites[at])
	}
	return sample, nil
}

// wrap puts each site behind a switch whose number is its index. It only inserts text, so sites may nest.
func wrap(files tree, sample []site, language syntax) {
	type insertion struct {
		at, order int
		text      string
	}
	insertions := map[string][]insertion{}
	for n, s := range sample {
		expand := strings.NewReplacer(
			"$N", strconv.Itoa(n), "$ON", language.on, "$COMPARE", language.compare, "$REF", language.ref).Replace
		insert := func(at, order int, text string) {
			insertions[s.file] = append(insertions[s.file], insertion{at, order, expand(text)})
		}
		// The larger of two sites opens first and closes last. A comparison is inside a condition of its size.
		size := 2 * (s.code.end - s.code.start)
		if s.kind == "boundary" {
			size--
			insert(s.operator.start, size, `), "`)
			insert(s.operator.end, -size, `", $REF(`)
		}
		insert(s.code.start, -size, wrappers[s.kind][0])
		insert(s.code.end, size, wrappers[s.kind][1])
	}
	for file, list := range insertions {
		slices.SortFunc(list, func(a, b insertion) int { return cmp.Or(b.at-a.at, b.order-a.order) })
		for _, i := range list {
			files[file] = slices.Insert(files[file], i.at, []byte(i.text)...)
		}
	}
}
