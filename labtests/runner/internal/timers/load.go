package timers

import (
	"bytes"
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/overlay/workspace"
)

// Code is what a lab's tests are built from.
type Code struct {
	Tree    *labtree.Tree
	Planned []*rewrite.Files           // the package to test and the course's packages below it, without instrumentation
	Listed  map[string]*overlay.Listed // all packages, by import path
}

// harnessPackages are the course's packages that students import, but do not write.
var harnessPackages = []string{"labgob", "labrpc", "tester1", "kvtest1", "raftapi", "models", "models1", "porcupine", "linearizability"}

type loader struct {
	*Code
	set      *token.FileSet
	packages map[*overlay.Listed]*pkg
}

type pkg struct {
	*overlay.Listed
	plan       *rewrite.Files // nil if the files on disk are compiled
	files      []*file
	isStudents bool
}

type file struct {
	*ast.File
	pkg  *pkg
	name string
	text []byte
}

func newLoader(code *Code) *loader {
	return &loader{Code: code, set: token.NewFileSet(), packages: map[*overlay.Listed]*pkg{}}
}

// studentFiles returns the student's files of the planned packages, and of the checkout's packages that these files import.
func (l *loader) studentFiles() (files []*file) {
	var queue []*pkg
	for _, planned := range l.Planned {
		for _, listed := range l.Listed {
			if listed.Dir == planned.Dir {
				queue = append(queue, l.parse(listed))
			}
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		if p.isStudents {
			continue
		}
		p.isStudents = true
		for _, f := range p.files {
			if p.plan != nil && p.plan.IsHarness(f.name) {
				continue
			}
			files = append(files, f)
			for _, spec := range f.Imports {
				path, _ := strconv.Unquote(spec.Path.Value)
				if listed := l.Listed[cmp.Or(p.ImportMap[path], path)]; listed != nil && l.isHelper(listed) {
					queue = append(queue, l.parse(listed))
				}
			}
		}
	}
	return files
}

// isHelper reports whether a package is in the checkout, and is neither the course's nor a library.
func (l *loader) isHelper(p *overlay.Listed) bool {
	isHarness := func(name string) bool {
		return labtree.Within(filepath.Join(l.Tree.Src, l.Tree.Directory(name)), p.Dir)
	}
	switch {
	case p.Standard, isPontoons(p), slices.ContainsFunc(harnessPackages, isHarness):
		return false
	case p.Module != nil:
		return cmp.Or(p.Module.Replace, p.Module).Version == "" // a main module, or one that a directory replaces
	case strings.HasPrefix(p.ImportPath, "_/"):
		return true // a relative import
	}
	inSrc, isInside := strings.CutPrefix(p.Dir, l.Tree.Src+"/")
	elements := strings.Split(inSrc, "/")
	isLibrary := strings.Contains(elements[0], ".") || slices.Contains(elements, "vendor")
	return isInside && !isLibrary
}

// isPontoons is also true of the copies that labrun attach puts into a checkout.
func isPontoons(p *overlay.Listed) bool {
	return workspace.IsPontoons(p.ImportPath) || slices.Contains(strings.Split(p.ImportPath, "/"), "_pontoon")
}

// parse reads a package without its tests. It leaves out a file that does not parse, which go reports.
func (l *loader) parse(listed *overlay.Listed) *pkg {
	if p := l.packages[listed]; p != nil {
		return p
	}
	p := &pkg{Listed: listed}
	l.packages[listed] = p
	names := slices.Concat(listed.GoFiles, listed.CgoFiles)
	read := func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(listed.Dir, name)) }
	if i := slices.IndexFunc(l.Planned, func(f *rewrite.Files) bool { return f.Dir == listed.Dir }); i >= 0 {
		p.plan = l.Planned[i]
		names, read = slices.Concat(p.plan.Kept, p.plan.Replaced(), p.plan.Added), p.plan.Read
	}
	for _, name := range names {
		text, err := read(name)
		if err != nil || strings.HasSuffix(name, "_test.go") {
			continue
		}
		if syntax, err := parser.ParseFile(l.set, filepath.Join(p.Dir, name), text, parser.SkipObjectResolution); err == nil {
			p.files = append(p.files, &file{syntax, p, name, text})
		}
	}
	return p
}

// origin returns where the student has written the code at a position. It reports false for code that labrun has generated.
func (l *loader) origin(f *file, pos token.Pos) (token.Position, bool) {
	at, plan := l.set.Position(pos), f.pkg.plan
	hasLineDirective := at != l.set.PositionFor(pos, false) // as in a Raft that -impl names
	if plan == nil || slices.Contains(plan.Kept, f.name) || hasLineDirective {
		return at, true
	}
	// A replaced package keeps copies of the student's declarations that other packages use.
	line := bytes.Split(f.text, []byte("\n"))[at.Line-1]
	for _, name := range slices.Concat(plan.Hidden, plan.Replaced()) {
		path := filepath.Join(plan.Dir, name)
		text, _ := os.ReadFile(path) // a replacement may have no original
		if before, _, found := bytes.Cut(text, bytes.TrimSpace(line)); found {
			return token.Position{Filename: path, Line: 1 + bytes.Count(before, []byte("\n"))}, true
		}
	}
	return at, false
}
