package labtree

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Persister is the type of Make's persister.
type Persister struct {
	Type
	Methods map[string]*ast.FuncType
}

// PersisterName returns the name of the persister's type, without its package.
func (t *Tree) PersisterName() string { return cmp.Or(baseName(t.Persister.Name), "Persister") }

// readPersister finds the type that has ReadRaftState, in package raft or in a package that it imports. Its files in
// package raft belong to the harness.
func (t *Tree) readPersister(h *harness) error {
	declared := strings.TrimPrefix(t.Make[indexOf(t.Make, Storage)].Type, "*")
	for _, name := range []string{declared, "Persister"} {
		if star, methods := methodsIn(h.all, name); methods["ReadRaftState"] != nil && (name == "Persister" || h.uses(name)) {
			h.add(filter(h.all, func(f sourceFile) bool { return !h.isIn(f) && h.needsPersisterIn(f, name) })...)
			if _, kept := methodsIn(h.files, name); kept["ReadRaftState"] != nil {
				methods = kept // without those that the solution adds
			}
			t.Persister = Persister{Type{Name: star + name}, methods}
			return t.readSaver()
		}
	}
	for _, dir := range t.labImports(t.Raft) {
		for _, name := range []string{declared[strings.Index(declared, ".")+1:], "Persister"} {
			if star, methods := methodsIn(t.parseLibrary(dir), name); methods["ReadRaftState"] != nil {
				if !isDir(filepath.Join(t.Src, "tester1")) {
					t.moved["tester1"] = dir
				}
				t.Persister = Persister{importedType(star, path.Join(t.Import, dir), name), methods}
				return t.readSaver()
			}
		}
	}
	return t.explainMissing(h, "passes a persister to Make, and Pontoon needs its method ReadRaftState, which no file declares")
}

// needsPersisterIn reports whether a file declares the persister, or a method of it that the harness or Pontoon calls.
func (h *harness) needsPersisterIn(f sourceFile, name string) bool {
	if containsAny(f.uses(), h.types) { // the student's file, whose methods may have any names
		return f.declares(name)
	}
	called := namesIn(h.files).selectors
	for _, method := range append([]string{"ReadRaftState", "ReadSnapshot", "RaftStateSize"}, savers...) {
		called[method] = called[method] || f.isLibrary()
	}
	return f.declares(name) || slices.ContainsFunc(f.functions(name), func(fn *ast.FuncDecl) bool { return called[fn.Name.Name] })
}

func (t *Tree) readSaver() error {
	i := slices.IndexFunc(savers, func(name string) bool { return t.Persister.Methods[name] != nil })
	if i < 0 {
		return fmt.Errorf("the persister of %s has none of the methods with which Pontoon can save: %s", t.Dir, strings.Join(savers, ", "))
	}
	t.Save = savers[i]
	return nil
}

// methodsIn returns the methods of a type, and "*" unless it is an interface.
func methodsIn(files []sourceFile, name string) (star string, methods map[string]*ast.FuncType) {
	star, methods = "*", map[string]*ast.FuncType{}
	for _, f := range files {
		for _, fn := range f.functions(name) {
			methods[fn.Name.Name] = fn.Type
		}
		for _, spec := range f.types() {
			if body, ok := spec.Type.(*ast.InterfaceType); ok && spec.Name.Name == name {
				star = ""
				for _, field := range body.Methods.List {
					if signature, ok := field.Type.(*ast.FuncType); ok {
						methods[field.Names[0].Name] = signature
					}
				}
			}
		}
	}
	return star, methods
}

// PersisterCopies reports whether the harness's persister is known to copy the slices that it saves,
// as the course's does since 2021. It reads the source, because students change and mix these files.
func (t *Tree) PersisterCopies() bool {
	dir := t.Raft
	if t.Year >= 2025 {
		dir = filepath.Join(t.Src, t.Directory("tester1"))
	}
	var methods []*ast.FuncDecl
	copiers := []string{"bytes.Clone", "slices.Clone"}
	for _, file := range parseDir(dir) {
		for _, decl := range file.Decls {
			fn, isFunc := decl.(*ast.FuncDecl)
			switch {
			case !isFunc:
			case isSaver(fn):
				methods = append(methods, fn)
			case fn.Recv == nil && fn.Name.Name == "clone" && onlyCopiesParameters(fn, copiers):
				copiers = append(copiers, "clone")
			}
		}
	}
	mayKeepSlice := func(fn *ast.FuncDecl) bool { return !onlyCopiesParameters(fn, copiers) }
	return len(methods) > 0 && !slices.ContainsFunc(methods, mayKeepSlice)
}

func isSaver(fn *ast.FuncDecl) bool {
	if fn.Recv.NumFields() != 1 || !slices.Contains(savers, fn.Name.Name) {
		return false
	}
	return strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*") == "Persister"
}

// onlyCopiesParameters reports whether every use of fn's parameters measures or copies them before fn returns.
func onlyCopiesParameters(fn *ast.FuncDecl, copiers []string) bool {
	if fn.Body == nil {
		return false
	}
	isParameter := map[string]bool{}
	for _, field := range fn.Type.Params.List {
		for _, name := range field.Names {
			isParameter[name.Name] = true
		}
	}
	isHarmless := map[ast.Expr]bool{}
	for node := range ast.Preorder(fn.Body) {
		switch node := node.(type) {
		case *ast.FuncLit, *ast.GoStmt:
			return false
		case *ast.SelectorExpr:
			isHarmless[node.Sel] = true // a field may have a parameter's name
		case *ast.CallExpr:
			if onlyReadsLastArgument(node, copiers) {
				isHarmless[node.Args[len(node.Args)-1]] = true
			}
		case *ast.Ident:
			if isParameter[node.Name] && !isHarmless[node] {
				return false
			}
		}
	}
	return true
}

func onlyReadsLastArgument(call *ast.CallExpr, copiers []string) bool {
	switch name := types.ExprString(call.Fun); {
	case len(call.Args) == 0:
		return false
	case name == "append":
		return call.Ellipsis.IsValid()
	default:
		return name == "len" || name == "copy" || slices.Contains(copiers, name)
	}
}
