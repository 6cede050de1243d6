package replace

import (
	"fmt"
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
	f.borrow(append(f.labs(candidates), wantedName), candidates)
	delete(f.Texts, wantedName)
	f.Broken = f.reaching(f.Kept)
	broken, err := f.checkTests(candidates, len(harness) == 0)
	if err != nil {
		return err
	}
	for _, name := range candidates {
		if why := broken[name]; why != nil {
			f.Hidden = append(f.Hidden, name)
			f.Broken = append(f.Broken, fmt.Sprintf("%s is left out, because it does not compile with the replacement for package %s: %v", name, f.Name, why))
		} else {
			f.Kept = append(f.Kept, name)
		}
	}
	slices.Sort(f.Kept)
	slices.Sort(f.Hidden)
	return nil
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
