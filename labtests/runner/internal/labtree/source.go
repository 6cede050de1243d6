package labtree

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// parseBuilt is parseResolved for the files that go builds.
func parseBuilt(dir string) []sourceFile {
	return filter(parseResolved(dir), func(f sourceFile) bool {
		isBuilt, err := build.Default.MatchFile(dir, f.name)
		return isBuilt || err != nil
	})
}

// parseResolved is like parseDir, but also finds the names that each file leaves to others.
func parseResolved(dir string) []sourceFile {
	var files []sourceFile
	names, _ := GoFiles(dir)
	for _, name := range names {
		if file, _ := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, 0); file != nil && file.Name.Name != "" {
			files = append(files, sourceFile{file, name})
		}
	}
	return files
}

func filter(files []sourceFile, keep func(sourceFile) bool) []sourceFile {
	return slices.DeleteFunc(slices.Clone(files), func(f sourceFile) bool { return !keep(f) })
}

func (f sourceFile) isLibrary() bool { return !isTestFile(f.name) }

// isExternal reports whether the file is in a package of tests, such as raft_test.
func (f sourceFile) isExternal() bool { return strings.HasSuffix(f.Name.Name, "_test") }

// uses returns the names that the file may take from the other files of its directory.
func (f sourceFile) uses() []string {
	var names []string
	for _, ident := range f.Unresolved {
		names = append(names, ident.Name)
	}
	if f.isExternal() {
		for name := range selectors(f.File) {
			names = append(names, name)
		}
	}
	return names
}

// declares reports whether the file declares one of the names at package level.
func (f sourceFile) declares(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return f.Scope.Lookup(name) != nil })
}

func (f sourceFile) types() []*ast.TypeSpec {
	var all []*ast.TypeSpec
	for _, decl := range f.Decls {
		if group, ok := decl.(*ast.GenDecl); ok && group.Tok == token.TYPE {
			for _, spec := range group.Specs {
				all = append(all, spec.(*ast.TypeSpec))
			}
		}
	}
	return all
}

// functions returns the file's methods of a type, or with "" its functions.
func (f sourceFile) functions(receiver string) []*ast.FuncDecl {
	var all []*ast.FuncDecl
	for _, decl := range f.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && receiverOf(fn) == receiver {
			all = append(all, fn)
		}
	}
	return all
}

func receiverOf(fn *ast.FuncDecl) string {
	if fn.Recv.NumFields() == 0 {
		return ""
	}
	return strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")
}

// importNamed returns the path of the package that the file knows by a name, or "".
func (f sourceFile) importNamed(name string) string {
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		names := []string{path.Base(imported), strings.TrimSuffix(path.Base(imported), "1")}
		if spec.Name != nil {
			names = []string{spec.Name.Name}
		}
		if slices.Contains(names, name) {
			return imported
		}
	}
	return ""
}

// importOf returns the path of the package from which the file takes a name, or "".
func (f sourceFile) importOf(name string) string {
	for node := range ast.Preorder(f.File) {
		if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == name {
			return f.importNamed(types.ExprString(selector.X))
		}
	}
	return ""
}

// Variable is a field, a parameter or a result. Its name may be empty.
type Variable struct{ Name, Type string }

// Variables has an element for each variable in a list, which may be nil.
func Variables(list *ast.FieldList) []Variable {
	if list == nil {
		return nil
	}
	var all []Variable
	for _, field := range list.List {
		if len(field.Names) == 0 {
			all = append(all, Variable{Type: types.ExprString(field.Type)})
		}
		for _, name := range field.Names {
			all = append(all, Variable{name.Name, types.ExprString(field.Type)})
		}
	}
	return all
}
