package labtree

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// Find recognises the lab tree at dir: the checkout's root with src in it, src
// itself, or the directory of package raft. It fails if no other Raft can run under
// its harness. A layout that labrun cannot run is not an error here: see Tree.Supported.
func Find(dir string) (*Tree, error) { return find(dir, false) }

// Open is like Find, but it also accepts a checkout whose harness is not recognised, as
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
	tree := &Tree{Src: src, Raft: raft, Dir: raft, Package: "raft", moved: map[string]string{}, opened: real, lenient: lenient}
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

// Reread reads the checkout again, after its files have changed.
func (t *Tree) Reread() (*Tree, error) { return find(t.opened, t.lenient) }

// AttachedRaft is the file that labrun attach adds to package raft.
const AttachedRaft = "raft_pontoon.go"

// AttachedNotice is the file that labrun attach adds to every package that it replaces.
const AttachedNotice = "notice_pontoon_test.go"

// Replaced reports whether labrun attach has put Pontoon in place of the package to test.
func (t *Tree) Replaced() bool { return isFile(t.file(AttachedNotice)) }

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
	return filepath.Base(dir) == "raft" && slices.ContainsFunc(parseBuilt(dir), raftSolution.isStartedBy)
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

// vocabulary is the names in some files.
type vocabulary struct {
	selectors map[string]bool // every x.Name
	functions map[string]bool // the declared functions and methods
}

func namesIn(files []sourceFile) *vocabulary {
	v := &vocabulary{map[string]bool{}, map[string]bool{}}
	for _, f := range files {
		maps.Copy(v.selectors, selectors(f.File))
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok {
				v.functions[fn.Name.Name] = true
			}
		}
	}
	return v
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

// parse reads a file of the package to test.
func (t *Tree) parse(name string) (*ast.File, error) {
	file, err := parser.ParseFile(token.NewFileSet(), t.file(name), nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("fix this syntax error: %w", err)
	}
	return file, nil
}

// readTests lists the tests of the package. A student's test files may be in any state.
func (t *Tree) readTests() error {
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
	t.dropStrayParts()
	if !t.OfRaft() {
		t.nameParts()
	}
	t.Digit = digitOf(t.Tests)
	switch {
	case t.Tests == nil:
		return fmt.Errorf("package %s of the lab is missing, or its tests are: %s has no test", t.Package, t.Dir)
	case t.Digit != 0:
	case t.OfRaft():
		t.Digit = '2'
	default:
		t.Digit = t.number(t.entry)
	}
	t.numberTests()
	return nil
}
