package replace

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// sorter divides the files of a package with replacements into kept and hidden ones.
type sorter struct {
	*rewrite.Files
	wanted   []string // the names in this package that kept packages above use
	keepInit bool     // borrowed declarations keep their init functions
}

// standIn puts Pontoon's files into the package to test in the place of the student's. Kept
// packages above name what is wanted.
func standIn(tree *labtree.Tree, keep, wanted []string, keepInit bool) (*rewrite.Files, error) {
	texts, err := standIns(tree, keep)
	if err != nil {
		return nil, err
	}
	f := &sorter{&rewrite.Files{Dir: tree.Dir, Name: tree.Package, Texts: texts}, wanted, keepInit}
	return f.Files, f.sort(tree.Harness, tree.Student())
}

// sort decides about every .go file of a package.
//
// Of the files that are no tests only the harness's stay: the others are the
// student's, raft's util.go included, which students extend. Of the tests, the
// lab's own stay, and every other file that type-checks against harness and
// adapter: such files hold tests of the lab, or tests of the student's that
// look at a Raft from outside only. One that reaches into the student's work
// would break the build, and has nothing to test here. Where the harness has no
// known names, it is whatever type-checks, tests or not, and is not called as a file that
// the lab asks the student for.
func (f *sorter) sort(harness, student []string) error {
	names, err := labtree.GoFiles(f.Dir)
	if err != nil {
		return err
	}
	var candidates []string
	for _, name := range names {
		switch _, replaced := f.Texts[name]; {
		case replaced:
		case slices.Contains(harness, name):
			f.Kept = append(f.Kept, name)
		case (len(harness) == 0 && !slices.Contains(student, name) || strings.HasSuffix(name, "_test.go")) && rewrite.IsBuilt(f.Dir, name):
			candidates = append(candidates, name)
		default:
			f.Hidden = append(f.Hidden, name)
		}
	}
	f.dropStrayMethods(candidates)
	f.Texts[wantedName] = "package " + f.Name + "\n"
	for _, name := range f.wanted {
		f.Texts[wantedName] += "\nvar _ = " + name + "\n"
	}
	borrowers := append(f.labs(candidates), wantedName)
	f.borrow(append(borrowers, f.furtherBorrowers(borrowers, candidates)...), candidates)
	delete(f.Texts, wantedName)
	f.Broken = f.reaching(f.Kept)
	broken, err := f.checkTests(candidates, len(harness) == 0)
	if err != nil {
		return err
	}
	for _, name := range candidates {
		if why := broken[name]; why != nil {
			f.Hidden = append(f.Hidden, name)
			f.Broken = append(f.Broken, fmt.Sprintf("%s is left out, because it does not compile with the replacement for package %s: %v%s",
				name, f.Name, why, f.testsNotRun(name)))
		} else {
			f.Kept = append(f.Kept, name)
		}
	}
	slices.Sort(f.Kept)
	slices.Sort(f.Hidden)
	return nil
}

// furtherBorrowers returns the candidates with tests of a part that compile once they have the student's helpers.
// A course may have a file for each part.
func (f *sorter) furtherBorrowers(borrowers, candidates []string) []string {
	var further []string
	for _, name := range candidates {
		hasPart := slices.ContainsFunc(labtree.TestsIn(f.Dir, name), func(test labtree.Test) bool { return test.Part != "" })
		if !hasPart || slices.Contains(borrowers, name) || f.withoutPrinter().missing([]string{name}, slices.Concat(f.Kept, candidates)) == "" {
			continue
		}
		files := *f.Files
		files.Texts = maps.Clone(f.Texts)
		trial := &sorter{&files, f.wanted, f.keepInit}
		trial.borrow(slices.Concat(borrowers, further, []string{name}), candidates)
		if len(trial.complaints([]string{name}, slices.Concat(f.Kept, candidates), anyError)) == 0 {
			further = append(further, name)
		}
	}
	return further
}

// testsNotRun returns a sentence that names the tests of a file, or "".
func (f *sorter) testsNotRun(file string) string {
	var names []string
	for _, test := range labtree.TestsIn(f.Dir, file) {
		names = append(names, test.Name)
	}
	if names == nil {
		return ""
	}
	return ". These tests do not run: " + strings.Join(names, ", ")
}

// wantedName is a file that uses what is wanted, so that it is borrowed.
const wantedName = "pontoon_wanted.go"

// labs are those files that are surely the lab's: where the harness is not told
// by its names, those of 2025 and 2026 that are called so in package raft too.
func (f *sorter) labs(candidates []string) []string {
	all := slices.Clone(f.Kept)
	for _, name := range []string{"server.go", "test.go", f.Name + "_test.go"} {
		if len(f.Kept) == 0 && slices.Contains(candidates, name) {
			all = append(all, name)
		}
	}
	return all
}
