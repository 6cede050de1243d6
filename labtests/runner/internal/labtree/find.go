package labtree

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
)

// Find recognises the lab tree at dir: the checkout's root with src in it, src
// itself, or the directory of package raft. It fails if the harness is not the
// course's. A layout that labrun cannot run is not an error here: see Tree.Supported.
func Find(dir string) (*Tree, error) { return find(dir, false) }

// Open is like Find, but it also accepts a checkout whose harness was modified, as
// long as it has tests. See Tree.Modified.
func Open(dir string) (*Tree, error) { return find(dir, true) }

func find(dir string, lenient bool) (*Tree, error) {
	real, err := RealPath(dir)
	if err != nil {
		return nil, err
	}
	src, raft := locateRaft(real)
	if src == "" {
		return nil, notALab(dir)
	}
	_, usual := locate(src)
	tree := &Tree{Src: src, Raft: raft, Dir: raft, Package: "raft", lenient: lenient}
	tree.second = usual != "" && usual != raft && raft != filepath.Join(src, "raft")
	tree.Attached = isAttached(raft)
	err = tree.readStandard()
	if err != nil && lenient {
		err = tree.readModified(err)
	}
	if err != nil {
		return nil, err
	}
	return tree, nil
}

// readStandard reads a tree that has the course's harness.
func (t *Tree) readStandard() error {
	if filepath.Base(t.Raft) == "raft1" || isDir(filepath.Join(t.Src, "tester1")) && !isFile(t.file("config.go")) && !isFile(t.file("persister.go")) {
		return t.recognise2025()
	}
	t.Harness = []string{"config.go", "persister.go", "test_test.go"}
	t.RaftHarness = t.Harness
	harness, err := t.readHarness()
	if err != nil {
		return err
	}
	if err := t.readTests(); err != nil {
		return err
	}
	return t.recognise(harness)
}

// AttachedRaft is the file that labrun attach adds to package raft.
const AttachedRaft = "raft_pontoon.go"

func isAttached(raft string) bool { return isFile(filepath.Join(raft, AttachedRaft)) }

// Is reports whether dir looks like a lab, in whatever state: it has labrpc and a
// directory for package raft.
func Is(dir string) bool {
	real, err := RealPath(dir)
	if err != nil {
		return false
	}
	src, _ := locate(real)
	return src != ""
}

// FindRaft returns the directory of a package raft: that of the lab tree at
// dir, and the tree, or dir itself, which is in no tree then.
func FindRaft(dir string) (string, *Tree, error) {
	real, err := RealPath(dir)
	if err != nil {
		return "", nil, err
	}
	if src, _ := locate(real); src == "" {
		return real, nil, nil
	}
	tree, err := Find(dir)
	if err != nil {
		return "", nil, err
	}
	if tree.Attached {
		return "", nil, fmt.Errorf("Pontoon is attached to %s in place of its own Raft: run labrun detach there first", tree.Src)
	}
	return tree.Raft, tree, nil
}

// RealPath returns the absolute path, without symbolic links, of a checkout's directory.
func RealPath(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	real, err := filepath.EvalSymlinks(abs)
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s does not exist: give the directory of a 6.824 or 6.5840 checkout", dir)
	}
	if err != nil {
		return "", err
	}
	if !isDir(real) {
		return "", fmt.Errorf("%s is a file: give the directory of a 6.824 or 6.5840 checkout", dir)
	}
	return real, nil
}

// isClassic reports whether a directory has package raft with its harness, as until
// 2024.
func isClassic(dir string) bool {
	return filepath.Base(dir) == "raft" && isFile(filepath.Join(dir, "config.go"))
}

// locate returns src and the directory of package raft, or "". Of a checkout with
// both shapes, such as Pontoon's own, that is raft1, unless dir is the other.
func locate(dir string) (src, raft string) {
	names := []string{"raft1", "raft"}
	if isClassic(dir) {
		names = names[1:]
	}
	candidates := []string{filepath.Join(dir, "src"), dir}
	if base := filepath.Base(dir); base == "raft" || base == "raft1" {
		candidates = append(candidates, filepath.Dir(dir))
	}
	for _, src := range candidates {
		for _, name := range names {
			// labrpc is what tells a lab from anybody's package raft.
			raft := filepath.Join(src, name)
			if isDir(raft) && isDir(filepath.Join(src, "labrpc")) {
				return realDir(src), realDir(raft)
			}
		}
	}
	return "", ""
}

// realDir resolves links below an already existing directory.
func realDir(dir string) string {
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		return real
	}
	return dir
}

// harness is what the lab's own files in package raft say.
type harness struct {
	imports   []string        // of config.go, or of all in 2025
	selectors map[string]bool // every x.Name in config.go
	persister map[string]bool // methods of Persister
	functions map[string]bool // functions and methods of config.go
}

func (t *Tree) readHarness() (*harness, error) {
	h := &harness{persister: map[string]bool{}, functions: map[string]bool{}}
	config, err := t.parse("config.go")
	if err != nil {
		return nil, err
	}
	h.addImports(config)
	h.selectors = selectors(config)
	h.addFunctions(config)
	if config.Name.Name != t.Package {
		return nil, fmt.Errorf("%s declares package %s: rename the package to %s", t.file("config.go"), config.Name.Name, t.Package)
	}
	persister, err := t.parse("persister.go")
	if err != nil {
		return nil, err
	}
	for _, decl := range persister.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
			h.persister[fn.Name.Name] = true
		}
	}
	return h, nil
}

// selectors has the name of every x.Name in a file.
func selectors(file *ast.File) map[string]bool {
	names := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			names[sel.Sel.Name] = true
		}
		return true
	})
	return names
}

func (h *harness) addFunctions(file *ast.File) {
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok {
			h.functions[fn.Name.Name] = true
		}
	}
}

func (h *harness) addImports(file *ast.File) {
	for _, spec := range file.Imports {
		if path, err := strconv.Unquote(spec.Path.Value); err == nil {
			h.imports = append(h.imports, path)
		}
	}
}

// parse reads one of the lab's own files, which must be there and whole.
func (t *Tree) parse(name string) (*ast.File, error) {
	file, err := parser.ParseFile(token.NewFileSet(), t.file(name), nil, parser.SkipObjectResolution)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no %s: restore it, it is a part of the lab that labrun needs unchanged", t.Dir, name)
	}
	if err != nil {
		return nil, fmt.Errorf("%v: restore this file, it is a part of the lab that labrun needs unchanged", err)
	}
	return file, nil
}

// readTests lists the tests of the package. Only the lab's own file must be there; other
// test files are the student's, and may be in any state.
func (t *Tree) readTests() error {
	own := "the tests"
	if len(t.Harness) > 0 {
		own = t.Harness[len(t.Harness)-1]
		if _, err := t.parse(own); err != nil {
			return err
		}
	}
	files, err := GoFiles(t.Dir)
	if err != nil {
		return err
	}
	for _, base := range files {
		if !strings.HasSuffix(base, "_test.go") {
			continue
		}
		if file, err := t.parse(base); err == nil {
			t.Tests = append(t.Tests, testsOf(base, file)...)
		}
	}
	if !t.OfRaft() {
		t.nameParts()
	}
	t.Digit = digitOf(t.Tests)
	switch {
	case t.Digit != 0:
		return nil
	case t.OfRaft() && t.Tests != nil:
		t.Digit = '2'
		t.numberTests()
		return nil
	case !t.OfRaft():
		return fmt.Errorf("package %s of the lab is missing, or its tests are: %s has no test whose name ends in a part, such as 4A; restore the lab's files there", t.Package, t.Dir)
	}
	return fmt.Errorf("%s has no test named like TestInitialElection2A: restore %s of the lab", t.Dir, own)
}
