package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The identifier check covers the other direction: that every variable on the page exists.
func TestDocumentsListEnvironmentVariables(t *testing.T) {
	const referencePage = "docs/reference/labrun.md"
	root := root(t)
	page := read(t, filepath.Join(root, referencePage)) + read(t, filepath.Join(root, "docs/internals/testing.md"))
	sources, variable := regexp.MustCompile(`\.(go|rs)$`), regexp.MustCompile(`"((?:PONTOON|LABRUN)_[A-Z_]+)"`)
	found := 0
	for path, text := range sourceFiles(t, root) {
		if !sources.MatchString(path) || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/tests/") {
			continue
		}
		for _, m := range variable.FindAllStringSubmatch(text, -1) {
			if found++; !regexp.MustCompile("`" + m[1] + "[`= ]").MatchString(page) {
				t.Errorf("%s has %s: add it to %s, or to docs/internals/testing.md if no user sets it", path, m[1], referencePage)
			}
		}
	}
	if found == 0 {
		t.Error("the sources name no environment variable")
	}
}

// optionKinds are the options that TestDocuments does not check, because no labrun command precedes them.
var optionKinds = []struct {
	name            string
	mention, option *regexp.Regexp // text of a page that has such options, and one option in it
	paths, declared *regexp.Regexp // the sources, and an option that they define
}{
	{
		"flag",
		regexp.MustCompile("`(?:-[a-z]|pontoon-kv )[^`\n]*"), regexp.MustCompile("[` ]-([a-z][\\w-]*)"),
		regexp.MustCompile(`\.go$`), regexp.MustCompile(`\bflags?\.\w+\((?:[^"\n]*, )?"([a-z][\w-]*)"`),
	}, {
		"make variable",
		regexp.MustCompile("(?m)(?:`|^|\\$ )make [^`\n]*"), regexp.MustCompile(` ([A-Z_]+)=`),
		regexp.MustCompile(`^Makefile$|\.mk$`), regexp.MustCompile(`\$\((?:value |call (?:home|path|option,-\w+),)?([A-Z_]+)\)`),
	}, {
		"simulator flag",
		regexp.MustCompile("(?:pontoon-sim [^`\n]*?-- |SEARCH=\")[^`\n]*"), regexp.MustCompile(`--([a-z]+)`),
		regexp.MustCompile(`^rust/sim/src/`), regexp.MustCompile(`"--([a-z]+)"`),
	},
}

// foreignOptions are flags of go, the linker, cargo and tests, and the requests for help.
var foreignOptions = []string{"mod", "modfile", "overlay", "ldflags", "lunwind", "features", "record", "compare", "h", "help"}

// unknownOptions returns a function that lists the options in a page that the files do not define.
func unknownOptions(files map[string]string) func(page string) []string {
	defined := map[string]bool{}
	for path, text := range files {
		for _, kind := range optionKinds {
			if kind.paths.MatchString(path) && !strings.HasSuffix(path, "_test.go") {
				for _, m := range kind.declared.FindAllStringSubmatch(text, -1) {
					defined[kind.name+" "+m[1]] = true
				}
			}
		}
	}
	return func(page string) (unknown []string) {
		for _, kind := range optionKinds {
			for _, m := range kind.option.FindAllStringSubmatch(strings.Join(kind.mention.FindAllString(page, -1), "\n"), -1) {
				if name := kind.name + " " + m[1]; !defined[name] && !slices.Contains(foreignOptions, m[1]) {
					unknown = append(unknown, name)
				}
			}
		}
		return unknown
	}
}

func TestDocumentsNameOnlyExistingOptions(t *testing.T) {
	root := root(t)
	unknown := unknownOptions(sourceFiles(t, root))
	for _, page := range currentPages(t, root) {
		for _, name := range unknown(read(t, filepath.Join(root, page))) {
			t.Errorf("%s: the sources have no %s", page, name)
		}
	}
	page := "`-strict`, `-decaf`, `pontoon-kv recover -id 1 -brew`\n$ make search LIMIT=1 CUPS=2 SEARCH=\"--service --milk\""
	want := []string{"flag decaf", "flag brew", "make variable CUPS", "simulator flag milk"}
	if got := unknown(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
