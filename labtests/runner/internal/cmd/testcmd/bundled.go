package testcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/shell"
)

// otherYearAdvice is for a user who has copied the course's files over the bundled ones.
const otherYearAdvice = "the bundled lab takes the course's files of 2023 (config.go, test_test.go, persister.go and labrpc/). " +
	"For another year, restore labtests/src and name the whole checkout: make test-2A LAB=/path/to/checkout"

// testsBundledLab reports whether Pontoon runs under the bundled lab, which compiles unless the user has changed it.
func (s *session) testsBundledLab() bool {
	root := filepath.Dir(s.base.Shim)
	return s.impl == replace.Pontoon && labtree.Within(filepath.Join(root, "labtests", "src"), s.tree.Src)
}

// hasForeignImports reports whether the bundled lab's harness imports labrpc by the path of another year.
func (s *session) hasForeignImports() bool {
	if !s.testsBundledLab() {
		return false
	}
	text, err := os.ReadFile(filepath.Join(s.tree.Src, "go.mod"))
	return err == nil && modfile.ModulePath(text) != s.tree.Import
}

// hasErrorsInBundledLab reports whether the compiler's output names a file of the bundled lab.
func (s *session) hasErrorsInBundledLab(output string) bool {
	isInLab := func(path string) bool { return labtree.Within(s.tree.Src, path) }
	return s.testsBundledLab() && slices.ContainsFunc(gotool.FilesWithErrors(output), isInLab)
}

// announceIgnoredFiles says which files of the checkout are not compiled, and why.
func (s *session) announceIgnoredFiles() {
	isOtherYear := s.hasForeignImports()
	if isOtherYear {
		fmt.Fprintf(os.Stderr, "labrun: the files of %d do not fit the bundled lab, so plain go test fails, and test files that do not "+
			"compile are left out (-v lists them). LAB=/path/to/checkout works for every year.\n", s.tree.Year)
	} else {
		s.announceIgnoredRaft()
	}
	if !isOtherYear || s.verbose {
		for _, why := range s.overlay.Broken {
			fmt.Fprintf(os.Stderr, "labrun: %s.\n", why)
		}
	}
}

// announceIgnoredRaft says that raft.go is not under test, unless the user has asked for another Raft by name.
func (s *session) announceIgnoredRaft() {
	if s.impl != replace.Pontoon || s.attached {
		return
	}
	isImplicit := s.showsSteps() || s.testsBundledLab()
	if isImplicit && s.overlay.IgnoresRaftFile() {
		file := filepath.Join(s.tree.Raft, "raft.go")
		if s.names != nil {
			file = s.names.Replace(file)
		}
		fmt.Fprintf(os.Stderr, "labrun: %s is ignored, because Pontoon replaces it. To test that file, run %s in its directory.\n",
			displayPath(file), goTestCommand(s.tree))
	}
}

// goTestCommand returns go test with the settings that the years before modules need, or labrun test where go test fails.
func goTestCommand(tree *labtree.Tree) string {
	switch {
	case tree.NoGoMod, tree.LacksSrc():
		return "labrun test"
	case tree.Layout == labtree.GOPATH:
		return shell.Assignments("GO111MODULE=off", "GOPATH="+tree.GoPath) + " go test"
	case tree.Layout == labtree.Relative:
		return "GO111MODULE=off go test"
	default:
		return "go test"
	}
}
