package rewrite

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Parsed is a package with types, as far as they are known without what it
// imports.
type Parsed struct {
	*Files
	Set    *token.FileSet
	Syntax map[string]*ast.File
	Info   *types.Info
	Pkg    *types.Package
}

// Parse reads the package. Files that do not parse, or are of the package's
// external tests, are left out: go will speak of the one, and the other is none
// of ours.
func (f *Files) Parse() *Parsed { return f.parse(f.Name) }

// ParseExternalTests reads the test files that are in a package of their own.
func (f *Files) ParseExternalTests() *Parsed { return f.parse(f.Name + "_test") }

func (f *Files) parse(pkg string) *Parsed {
	p := &Parsed{Files: f, Set: token.NewFileSet(), Syntax: map[string]*ast.File{}, Info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Scopes: map[ast.Node]*types.Scope{},
	}}
	var all []*ast.File
	for _, name := range slices.Sorted(slices.Values(slices.Concat(f.Kept, f.Replaced()))) {
		text, err := f.Read(name)
		if err != nil {
			continue
		}
		file, err := parser.ParseFile(p.Set, name, text, parser.SkipObjectResolution)
		if err != nil || file.Name.Name != pkg {
			continue
		}
		NameImports(file)
		p.Syntax[name] = file
		all = append(all, file)
	}
	config := types.Config{Importer: labImports{}, Error: func(error) {}}
	p.Pkg, _ = config.Check(pkg, p.Set, all, p.Info)
	return p
}

// Names are those of the files, in order.
func (p *Parsed) Names() []string { return slices.Sorted(maps.Keys(p.Syntax)) }

// Offset returns the offset of a position in its file.
func (p *Parsed) Offset(pos token.Pos) int { return p.Set.Position(pos).Offset }

// Source prints an expression on one line; "" if it takes more.
func (p *Parsed) Source(expr ast.Node) string {
	var text bytes.Buffer
	if err := format.Node(&text, p.Set, expr); err != nil || strings.Contains(text.String(), "\n") {
		return ""
	}
	return text.String()
}

// labImports has those types of other packages that tell what is to be done.
type labImports struct{}

var importedTypes = map[string][]string{
	"testing": {"T", "TB"}, "raftapi": {"ApplyMsg", "Raft"}, "raft": {"ApplyMsg", "Raft"}, "raft1": {"ApplyMsg", "Raft"}, "labrpc": {"ClientEnd"},
}

func (labImports) Import(path string) (*types.Package, error) {
	base := path[strings.LastIndex(path, "/")+1:]
	names, ok := importedTypes[base]
	if !ok {
		return nil, fmt.Errorf("%s is not read", path)
	}
	pkg := types.NewPackage(path, strings.TrimSuffix(base, "1"))
	for _, name := range names {
		object := types.NewTypeName(token.NoPos, pkg, name, nil)
		types.NewNamed(object, types.NewStruct(nil, nil), nil)
		pkg.Scope().Insert(object)
	}
	pkg.MarkComplete()
	return pkg, nil
}

// IsNamed reports whether t, or what it points to, is the type pkg.name; an
// empty pkg is any.
func IsNamed(t types.Type, pkg, name string) bool {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, ok := types.Unalias(t).(*types.Named)
	return ok && named.Obj().Name() == name && (pkg == "" || named.Obj().Pkg() != nil && named.Obj().Pkg().Name() == pkg)
}

// Function finds a function, or with a receiver type a method, of the package.
func (p *Parsed) Function(receiver, name string) (file string, fn *ast.FuncDecl) {
	for _, file := range p.Names() {
		for _, decl := range p.Syntax[file].Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && fn.Name.Name == name && fn.Body != nil && ReceiverOf(fn) == receiver && !strings.HasSuffix(file, "_test.go") {
				return file, fn
			}
		}
	}
	return "", nil
}

// ReceiverOf names the type of a method's receiver; "" if fn is a function.
func ReceiverOf(fn *ast.FuncDecl) string {
	if fn.Recv == nil || len(fn.Recv.List) != 1 {
		return ""
	}
	t := fn.Recv.List[0].Type
	if star, ok := t.(*ast.StarExpr); ok {
		t = star.X
	}
	if ident, ok := t.(*ast.Ident); ok {
		return ident.Name
	}
	return "?"
}

// TypesOf prints the types of parameters or results, one for each; false if one
// cannot be.
func (p *Parsed) TypesOf(list *ast.FieldList) ([]string, bool) {
	var all []string
	if list == nil {
		return nil, true
	}
	for _, field := range list.List {
		text := p.Source(field.Type)
		if text == "" {
			return nil, false
		}
		all = append(all, slices.Repeat([]string{text}, max(1, len(field.Names)))...)
	}
	return all, true
}

// EachFunction visits the functions and methods outside of test files.
func (p *Parsed) EachFunction(visit func(file string, fn *ast.FuncDecl)) {
	for _, file := range p.Names() {
		for _, decl := range p.Syntax[file].Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil && !strings.HasSuffix(file, "_test.go") {
				visit(file, fn)
			}
		}
	}
}

var (
	versionElement = regexp.MustCompile(`^v[0-9]+$`)
	// Directories of 2025 and later whose packages have no 1 in their names.
	numbered = regexp.MustCompile(`^(tester|kvtest|kvsrv|kvraft|models|shardkv|raft)1$`)
)

// NameImports spells out the names of packages such as math/rand/v2, which
// go/types would guess from the last element of the path.
func NameImports(file *ast.File) {
	for _, spec := range file.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil || spec.Name != nil {
			continue
		}
		base := path.Base(name)
		if versionElement.MatchString(base) {
			spec.Name = &ast.Ident{NamePos: spec.Path.Pos(), Name: path.Base(path.Dir(name))}
		} else if numbered.MatchString(base) {
			spec.Name = &ast.Ident{NamePos: spec.Path.Pos(), Name: strings.TrimSuffix(base, "1")}
		}
	}
}
