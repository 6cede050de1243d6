package replace

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// liveCode collects the names that code may use when it runs.
type liveCode struct {
	info  *types.Info
	names map[string]bool
	// helpers has the borrowed declarations that matter only if live code names them, by that name.
	helpers map[string][]ast.Node

	skipsGuards bool // in a helper, every condition counts as a switch that is off
	isInHelper  bool
}

// liveNames returns the names that the package uses, except in code that a constant such as Debug disables.
// With skipsGuards, it also leaves out what the borrowed helpers use only under some condition.
func (f *sorter) liveNames(harness, candidates []string, skipsGuards bool) map[string]bool {
	set, files := f.parseResult(harness, candidates)
	live := liveCode{
		info:    &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}},
		names:   map[string]bool{},
		helpers: map[string][]ast.Node{},

		skipsGuards: skipsGuards,
	}
	config := types.Config{Importer: noImports{}, Error: func(error) {}}
	_, _ = config.Check(f.Name, set, slices.Collect(maps.Values(files)), live.info) // the constants are known despite errors
	var roots []ast.Decl
	for name, file := range files {
		for _, decl := range file.Decls {
			keys := inertNames(decl)
			if len(keys) == 0 || !slices.Contains(f.Added, name) {
				roots = append(roots, decl)
				continue
			}
			for _, key := range keys {
				live.helpers[key] = append(live.helpers[key], decl)
			}
		}
	}
	for _, decl := range roots {
		live.add(decl)
	}
	return live.names
}

// inertNames returns the names of a declaration that runs no code at the start. A method goes by its type's name.
func inertNames(decl ast.Decl) (names []string) {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if !isInit(decl) {
			names = append(names, cmp.Or(rewrite.ReceiverOf(decl), decl.Name.Name))
		}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				if hasCall(spec) {
					return nil
				}
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

func hasCall(node ast.Node) bool {
	for n := range ast.Preorder(node) {
		if _, ok := n.(*ast.CallExpr); ok {
			return true
		}
	}
	return false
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
				if isSwitch := c.skipsGuards && c.isInHelper && !hasCall(node.Cond); !isSwitch {
					c.add(node.Cond)
				}
				c.add(node.Else)
				return false
			}
		case *ast.BlockStmt:
			for _, statement := range node.List {
				c.add(statement)
				if c.alwaysReturns(statement) && !slices.ContainsFunc(node.List, isLabeled) {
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
	wasInHelper := c.isInHelper
	c.isInHelper = true
	for _, decl := range c.helpers[ident.Name] {
		c.add(decl)
	}
	c.isInHelper = wasInHelper
}

func isLabeled(statement ast.Stmt) bool {
	_, ok := statement.(*ast.LabeledStmt)
	return ok
}

// isAlways reports whether a condition counts as having this value.
func (c *liveCode) isAlways(value bool, condition ast.Expr) bool {
	if known := c.info.Types[condition].Value; known != nil {
		return known.Kind() == constant.Bool && constant.BoolVal(known) == value
	}
	if c.skipsGuards && c.isInHelper {
		return true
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
