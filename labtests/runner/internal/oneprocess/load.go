package oneprocess

import (
	"cmp"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// loaded is a lab with types. Packages from outside the lab are not read, because the
// user's Go may be newer than labrun's; their types are invalid.
type loaded struct {
	Lab
	set      *token.FileSet
	info     *types.Info
	packages map[string]*pkg // by directory
	files    []*file         // of all packages
	broken   error           // the first syntax error
}

type pkg struct {
	dir     string
	types   *types.Package
	files   []*file
	imports []*pkg // within the lab
	execs   bool   // it imports os/exec
	program bool
	harness bool // it is a program, the tester, or imported by the tester
}

type file struct {
	*ast.File
	pkg   *pkg
	name  string
	text  []byte
	lines *token.File
	edits []Edit
}

func load(lab Lab) (*loaded, error) {
	l := &loaded{Lab: lab, set: token.NewFileSet(), packages: map[string]*pkg{}, info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{},
	}}
	l.load(lab.Tested)
	for _, dir := range lab.Programs {
		p := l.load(dir)
		p.program, p.harness = true, true
	}
	var mark func(p *pkg)
	mark = func(p *pkg) {
		if !p.harness {
			p.harness = true
			for _, below := range p.imports {
				mark(below)
			}
		}
	}
	for dir, p := range l.packages {
		if dir == lab.Tester || p.execs && !lab.Students(dir) {
			mark(p)
		}
	}
	return l, l.broken
}

func (l *loaded) load(dir string) *pkg {
	if p := l.packages[dir]; p != nil {
		return p
	}
	p := &pkg{dir: dir}
	l.packages[dir] = p
	texts := l.Read(dir)
	var syntax []*ast.File
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if strings.HasSuffix(name, "_test.go") && dir != l.Tested {
			continue
		}
		parsed, err := parser.ParseFile(l.set, filepath.Join(dir, name), texts[name], parser.SkipObjectResolution)
		if err != nil {
			l.broken = cmp.Or(l.broken, err)
		} else if !strings.HasSuffix(parsed.Name.Name, "_test") {
			p.files = append(p.files, &file{File: parsed, pkg: p, name: name, text: texts[name], lines: l.set.File(parsed.Package)})
			syntax = append(syntax, parsed)
		}
	}
	config := types.Config{Error: func(error) {}, Importer: importer(func(path string) (*types.Package, error) {
		p.execs = p.execs || path == "os/exec"
		rel, ok := strings.CutPrefix(path, l.Import+"/")
		if !ok {
			return nil, errForeign
		}
		below := l.load(filepath.Join(l.Src, rel))
		if below.types == nil || below.files == nil { // an import cycle, or a missing package
			return nil, errForeign
		}
		p.imports = append(p.imports, below)
		return below.types, nil
	})}
	for _, f := range syntax {
		nameVersionedImports(f)
	}
	p.types, _ = config.Check(dir, l.set, syntax, l.info) // go reports the errors that matter
	l.files = append(l.files, p.files...)
	return p
}

var errForeign = errors.New("not a package of the lab")

type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

// nameVersionedImports names imports such as math/rand/v2, which go/types would call v2.
func nameVersionedImports(f *ast.File) {
	for _, spec := range f.Imports {
		dir, base := path.Split(strings.Trim(spec.Path.Value, `"`))
		if _, err := strconv.Atoi(strings.TrimPrefix(base, "v")); err == nil && spec.Name == nil {
			spec.Name = &ast.Ident{NamePos: spec.Path.Pos(), Name: path.Base(dir)}
		}
	}
}

// foreign returns the import path and the name of an expression such as os.Args, if its
// package is not the lab's. Otherwise both are empty.
func (l *loaded) foreign(n ast.Node) (path, name string) {
	selector, ok := n.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	ident, _ := selector.X.(*ast.Ident)
	from, ok := l.info.Uses[ident].(*types.PkgName)
	if !ok || l.packages[from.Imported().Path()] != nil {
		return "", ""
	}
	return from.Imported().Path(), selector.Sel.Name
}

// qualified is foreign as one string, such as "os/exec.Command".
func (l *loaded) qualified(n ast.Node) string {
	if path, name := l.foreign(n); path != "" {
		return path + "." + name
	}
	return ""
}

// receiverType names the type of a method's receiver. It is empty for a function.
func receiverType(fn *ast.FuncDecl) string {
	if fn.Recv == nil || len(fn.Recv.List) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*"), "[")
	return name
}
