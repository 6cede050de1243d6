package labtree

import (
	"cmp"
	"go/ast"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// readModified describes a Raft package whose harness is not recognised. It finds
// what go test needs, which is enough to test the checkout's own code.
func (t *Tree) readModified(why error) error {
	files := parseDir(t.Dir)
	if err := t.readAnyPackage(files, why); err != nil {
		return err
	}
	t.RaftHarness, t.raftName = nil, t.Package
	t.Digit = cmp.Or(digitOf(t.Tests), '2')
	t.numberTests()

	h := namesIn(filter(files, sourceFile.createsNetwork))
	if err := t.readLayout(networkOf(files), "1.22"); err != nil {
		return err
	}
	t.OldMessage = h.readsOldMessage()
	t.CondInstall = h.selectors["CondInstallSnapshot"]
	processes := t.readTester()
	built := parseBuilt(t.Dir)
	whole := &harness{solution: raftSolution, all: built, files: built}
	if t.readMake(whole) == nil {
		t.readArguments(whole)
	} else {
		t.Make = nil
	}
	switch {
	case !slices.ContainsFunc(importsOf(files), func(imported string) bool { return path.Base(imported) == "tester1" }) && !processes:
		t.Year = t.yearOf(h)
	case processes:
		t.Year = 2026
	default:
		t.Year = 2025
	}
	return nil
}

// readAnyPackage reads the name and the tests of a package without knowing its harness.
// If the package has no tests, the error is why.
func (t *Tree) readAnyPackage(files []sourceFile, why error) error {
	t.Modified, t.Harness, t.Tests = cmp.Or(t.Modified, why), nil, nil
	for _, f := range files {
		if isTestFile(f.name) {
			t.Tests = append(t.Tests, testsOf(f.name, f.File)...)
			t.Package = strings.TrimSuffix(f.Name.Name, "_test")
		}
	}
	if t.Tests == nil {
		return why
	}
	t.dropStrayParts()
	return nil
}

func declaresFunc(file *ast.File, name string) bool {
	return slices.ContainsFunc(file.Decls, func(decl ast.Decl) bool {
		fn, ok := decl.(*ast.FuncDecl)
		return ok && fn.Name.Name == name
	})
}

// RaftDir is the directory of package raft, relative to Src and with slashes.
func (t *Tree) RaftDir() string {
	rel, err := filepath.Rel(t.Src, t.Raft)
	if err != nil || !filepath.IsLocal(rel) { // a symbolic link leads out of Src
		return filepath.Base(t.Raft)
	}
	return filepath.ToSlash(rel)
}

// RaftPackage is the name of the package in Raft.
func (t *Tree) RaftPackage() string { return cmp.Or(t.raftName, "raft") }
