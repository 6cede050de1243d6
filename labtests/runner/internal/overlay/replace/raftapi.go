package replace

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Since 2025, Make returns the interface raftapi.Raft. A student may add methods to it, and the adapter
// compiles only if it has them all.

// raftAPI is the source of a checkout's package raftapi.
type raftAPI struct {
	types map[string]declaredType
}

type declaredType struct {
	expr ast.Expr
	file *lender
}

// apiMethod is a method of the interface raftapi.Raft.
type apiMethod struct {
	name      string
	signature *ast.FuncType
	file      *lender
}

func readRaftAPI(tree *labtree.Tree) *raftAPI {
	dir := &sorter{Files: &rewrite.Files{Dir: filepath.Join(tree.Src, "raftapi"), Name: "raftapi"}}
	api := &raftAPI{types: map[string]declaredType{}}
	for _, l := range dir.lenders(nil) {
		rewrite.NameImports(l.file)
		for _, decl := range l.file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok {
				for _, spec := range group.Specs {
					if t, ok := spec.(*ast.TypeSpec); ok {
						api.types[t.Name.Name] = declaredType{t.Type, l}
					}
				}
			}
		}
	}
	return api
}

// methodsOf returns the methods of an interface, including those of the package's interfaces that it embeds.
// isComplete is false if it also embeds an interface from elsewhere.
func (api *raftAPI) methodsOf(name string, seen []string) (all []apiMethod, isComplete bool) {
	declared := api.types[name]
	body, ok := declared.expr.(*ast.InterfaceType)
	if !ok || slices.Contains(seen, name) { // the compiler reports a cycle
		return nil, false
	}
	isComplete = true
	for _, field := range body.Methods.List {
		if signature, isMethod := field.Type.(*ast.FuncType); isMethod {
			all = append(all, apiMethod{field.Names[0].Name, signature, declared.file})
			continue
		}
		embedded, isKnown := api.methodsOf(types.ExprString(field.Type), append(seen, name))
		all, isComplete = append(all, embedded...), isComplete && isKnown
	}
	return all, isComplete
}

// implementRaftAPI adds the methods that a student has added to raftapi.Raft.
func (s *shape) implementRaftAPI(tree *labtree.Tree, raft Raft, own ownRaft, wishes []wish) {
	api := readRaftAPI(tree)
	all, isComplete := api.methodsOf("Raft", nil)
	s.EmbedsAPI = !isComplete && len(all) > 0
	for _, method := range all {
		if slices.Contains(alwaysThere, method.name) || has(s.Methods, method.name) {
			continue
		}
		results := labtree.Variables(method.signature.Results)
		if len(results) == 1 && isPersister(results[0].Type) && s.addPersisterGetter(method.name, own) {
			continue
		}
		m, isKnown := memberOf(methods, method.name)
		if !isKnown {
			m, isKnown = own.method(method.name)
		}
		isCalled := slices.ContainsFunc(wishes, func(w wish) bool { return !w.field && w.name == method.name })
		if isKnown && raft.provides(m) && implements(m, method.signature, isCalled) {
			s.Methods = append(s.Methods, m)
		} else {
			s.Methods = append(s.Methods, s.missingMethod(method, raft))
		}
	}
}

// missingMethod returns a method that says what is missing when it is called.
func (s *shape) missingMethod(method apiMethod, raft Raft) member {
	at := method.file.set.Position(method.signature.Pos())
	message := fmt.Sprintf("Raft.%s was called, but %s does not have this method, which raftapi/%s:%d adds to the lab's interface: "+
		"remove the call, or run your own Raft with labrun test -impl own", method.name, raft.Label(), at.Filename, at.Line)
	ast.Inspect(method.signature, func(n ast.Node) bool { return s.qualify(method.file.file, n) })
	return member{Name: method.name, Type: typesOf(method.signature), Value: fmt.Sprintf("panic(%q)", message)}
}

// qualify rewrites a name in a file of package raftapi to its name in the adapter, and imports its package.
// It is a visitor for ast.Inspect.
func (s *shape) qualify(file *ast.File, n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Field: // its names are not types
		ast.Inspect(n.Type, func(n ast.Node) bool { return s.qualify(file, n) })
		return false
	case *ast.SelectorExpr:
		for _, spec := range file.Imports {
			if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == importedAs(spec) {
				pkg.Name = "api_" + pkg.Name // the adapter may import the same package, or another of that name
				if line := pkg.Name + " " + spec.Path.Value; !slices.Contains(s.Imports, line) {
					s.Imports = append(s.Imports, line)
				}
			}
		}
		return false
	case *ast.Ident:
		if n.IsExported() { // no predeclared name is
			n.Name = "raftapi." + n.Name
		}
	}
	return true
}

// implements reports whether the adapter should offer m for a method with this signature. A signature that
// names a declared type may match through an alias. If a kept service calls that method, the compiler decides.
func implements(m member, signature *ast.FuncType, isCalled bool) bool {
	declared, err := types.Eval(token.NewFileSet(), nil, token.NoPos, "func"+typesOf(signature))
	if err != nil {
		return isCalled
	}
	offered, err := types.Eval(token.NewFileSet(), nil, token.NoPos, "func"+m.Type)
	return err == nil && types.Identical(offered.Type, declared.Type)
}

// typesOf prints a signature without the names of its parameters and results.
func typesOf(signature *ast.FuncType) string {
	list := func(fields *ast.FieldList) string {
		if fields == nil {
			return "()"
		}
		var all []string
		for _, field := range fields.List {
			all = append(all, slices.Repeat([]string{types.ExprString(field.Type)}, max(len(field.Names), 1))...)
		}
		return "(" + strings.Join(all, ", ") + ")"
	}
	return list(signature.Params) + " " + list(signature.Results)
}
