package labtree

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
)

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
