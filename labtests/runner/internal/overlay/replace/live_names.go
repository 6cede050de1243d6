package replace

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
)

// liveCode collects the names that code may use when it runs.
type liveCode struct {
	info    *types.Info
	names   map[string]bool
	helpers map[string]*ast.FuncDecl // the borrowed functions, which run only if live code names them
}

// liveNames returns the names that the package uses, except in code that a constant such as Debug disables.
func (f *sorter) liveNames(harness, candidates []string) map[string]bool {
	set, files := f.parseResult(harness, candidates)
	live := liveCode{
		info:    &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}},
		names:   map[string]bool{},
		helpers: map[string]*ast.FuncDecl{},
	}
	config := types.Config{Importer: noImports{}, Error: func(error) {}}
	_, _ = config.Check(f.Name, set, slices.Collect(maps.Values(files)), live.info) // the constants are known despite errors
	var roots []ast.Decl
	for name, file := range files {
		for _, decl := range file.Decls {
			fn, isFunction := decl.(*ast.FuncDecl)
			if isFunction && fn.Recv == nil && !isInit(fn) && slices.Contains(f.Added, name) {
				live.helpers[fn.Name.Name] = fn
			} else {
				roots = append(roots, decl)
			}
		}
	}
	for _, decl := range roots {
		live.add(decl)
	}
	return live.names
}

func (c *liveCode) add(root ast.Node) {
	if root == nil {
		return
	}
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			c.addName(node)
		case *ast.IfStmt:
			if c.isAlways(false, node.Cond) {
				c.add(node.Init)
				c.add(node.Cond)
				c.add(node.Else)
				return false
			}
		case *ast.BlockStmt:
			for _, statement := range node.List {
				c.add(statement)
				if c.alwaysReturns(statement) {
					break
				}
			}
			return false
		}
		return true
	})
}

func (c *liveCode) addName(ident *ast.Ident) {
	if c.info.Defs[ident] != nil || c.names[ident.Name] {
		return
	}
	c.names[ident.Name] = true
	if fn := c.helpers[ident.Name]; fn != nil {
		c.add(fn)
	}
}

// isAlways reports whether constants give a condition this value.
func (c *liveCode) isAlways(value bool, condition ast.Expr) bool {
	if known := c.info.Types[condition].Value; known != nil {
		return known.Kind() == constant.Bool && constant.BoolVal(known) == value
	}
	decidedByOne := map[bool]token.Token{false: token.LAND, true: token.LOR}[value]
	both, ok := ast.Unparen(condition).(*ast.BinaryExpr)
	if !ok || both.Op != decidedByOne {
		return false
	}
	return c.isAlways(value, both.X) || c.isAlways(value, both.Y)
}

// alwaysReturns recognizes a return, also in the form: if !Debug { return }.
func (c *liveCode) alwaysReturns(statement ast.Stmt) bool {
	if branch, ok := statement.(*ast.IfStmt); ok {
		return c.isAlways(true, branch.Cond) && slices.ContainsFunc(branch.Body.List, c.alwaysReturns)
	}
	_, isReturn := statement.(*ast.ReturnStmt)
	return isReturn
}
