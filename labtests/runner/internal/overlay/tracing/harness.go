package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// traceHarness follows what tests receive and find.
func (p *parsed) traceHarness(impl string) {
	for _, name := range p.Names() {
		for _, decl := range p.Syntax[name].Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Body == nil {
				continue
			}
			if test := labtree.IsTest(fn); test && strings.HasSuffix(name, "_test.go") {
				p.traceTest(name, impl, fn)
			}
			if fn.Name.Name == "Fatalf" && rewrite.ReceiverOf(fn) == "Config" {
				p.traceFatalf(name, fn)
			}
			if rewrite.ReceiverOf(fn) == p.tree.PersisterName() {
				p.traceSave(name, fn)
			}
			ast.Inspect(fn, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.RangeStmt:
					p.traceRange(name, n)
				case *ast.BlockStmt:
					p.traceReceives(name, n.List)
				case *ast.CaseClause:
					p.traceReceives(name, n.Body)
				case *ast.CommClause:
					p.traceReceives(name, n.Body)
					p.traceReceive(name, n.Comm, n.Colon+1, "")
				case *ast.CallExpr:
					p.traceVerdict(name, n)
				}
				return true
			})
		}
	}
}

// traceTest records the beginning and the end of a test.
func (p *parsed) traceTest(name, impl string, fn *ast.FuncDecl) {
	params := fn.Type.Params.List[0].Names
	if len(params) == 1 && params[0].Name != "_" {
		p.Insert(name, p.Offset(fn.Body.Lbrace)+1, fmt.Sprintf(" defer %s.Test(%q, %q, %s)();", hooked, impl, fn.Name.Name, params[0].Name))
	}
}

// traceFatalf is for the tester's own Fatalf, since 2025.
func (p *parsed) traceFatalf(name string, fn *ast.FuncDecl) {
	params := fn.Type.Params.List
	if len(params) != 2 || len(params[0].Names) != 1 || len(params[1].Names) != 1 {
		return
	}
	if _, variadic := params[1].Type.(*ast.Ellipsis); variadic && params[0].Names[0].Name != "_" && params[1].Names[0].Name != "_" {
		p.Insert(name, p.Offset(fn.Body.Lbrace)+1, fmt.Sprintf(" %s.Failed(%s, %s);", hooked, params[0].Names[0].Name, params[1].Names[0].Name))
	}
}

// saveHooks maps the methods that write to a persister, in any year, to their hooks.
var saveHooks = map[string]string{
	"SaveRaftState([]byte)":               "SaveState(self, p0)",
	"SaveSnapshot([]byte)":                "SaveSnapshot(self, p0)",
	"SaveStateAndSnapshot([]byte,[]byte)": "SaveBoth(self, p0, p1)",
	"Save([]byte,[]byte)":                 "SaveBoth(self, p0, p1)",
}

// traceSave instruments a method of the persister if it is one of saveHooks.
func (p *parsed) traceSave(name string, fn *ast.FuncDecl) {
	params, _ := p.TypesOf(fn.Type.Params)
	_, pointer := fn.Recv.List[0].Type.(*ast.StarExpr)
	if call := saveHooks[fn.Name.Name+"("+strings.Join(params, ",")+")"]; call != "" && pointer {
		p.Wrap(name, fn, len(params), 0, "", hooked+"."+call+"; ")
	}
}

// isApplyCh reports whether an expression is a channel of messages, and one
// that may be written twice.
func (p *parsed) isApplyCh(x ast.Expr) bool {
	switch x.(type) {
	case *ast.Ident, *ast.SelectorExpr, *ast.StarExpr:
	default:
		return false
	}
	t := p.Info.TypeOf(x)
	if t == nil {
		return false
	}
	channel, ok := t.Underlying().(*types.Chan)
	if !ok {
		return false
	}
	// The types of a course's own packages are not read. The hooks ignore the other channels of such types.
	mayBeImported := channel.Elem() == types.Typ[types.Invalid] && p.tree.Message.Import != "" && !p.tree.RaftAPI
	return mayBeImported || rewrite.IsNamed(channel.Elem(), "", p.tree.MessageName())
}

func (p *parsed) receive(channel, message ast.Expr) string {
	ident, ok := message.(*ast.Ident)
	source := p.Source(channel)
	if !ok || ident.Name == "_" || source == "" || !p.isApplyCh(channel) {
		return ""
	}
	return fmt.Sprintf("%s.Receive(%s, %s)", hooked, source, ident.Name)
}

func (p *parsed) traceRange(name string, loop *ast.RangeStmt) {
	if text := p.receive(loop.X, loop.Key); text != "" {
		p.Insert(name, p.Offset(loop.Body.Lbrace)+1, " "+text+";")
	}
}

// traceReceives is for statements like m := <-applyCh.
func (p *parsed) traceReceives(name string, list []ast.Stmt) {
	for _, stmt := range list {
		p.traceReceive(name, stmt, stmt.End(), "; ")
	}
}

func (p *parsed) traceReceive(name string, stmt ast.Stmt, at token.Pos, sep string) {
	assign, ok := stmt.(*ast.AssignStmt)
	if !ok || len(assign.Rhs) != 1 {
		return
	}
	arrow, ok := assign.Rhs[0].(*ast.UnaryExpr)
	if !ok || arrow.Op != token.ARROW {
		return
	}
	text := p.receive(arrow.X, assign.Lhs[0])
	switch {
	case text == "":
	case sep == "":
		p.Insert(name, p.Offset(at), " "+text+";")
	default:
		p.Insert(name, p.Offset(at), sep+text)
	}
}

// traceVerdict is for calls that say what is wrong: of a *testing.T, and those
// of package log that end the process.
func (p *parsed) traceVerdict(name string, call *ast.CallExpr) {
	fun, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return
	}
	around := func(x ast.Expr, with string) {
		p.Insert(name, p.Offset(x.Pos()), hooked+"."+with+"(")
		p.Insert(name, p.Offset(x.End()), ")")
	}
	if ident, ok := fun.X.(*ast.Ident); ok {
		if pkg, ok := p.Info.Uses[ident].(*types.PkgName); ok {
			switch {
			case pkg.Imported().Path() != "log":
			case fun.Sel.Name == "Fatalf":
				around(fun, "Exitf")
			case fun.Sel.Name == "Fatal", fun.Sel.Name == "Fatalln":
				around(fun, "Exit")
			}
			return
		}
	}
	switch fun.Sel.Name {
	case "Error", "Errorf", "Fatal", "Fatalf":
		if t := p.Info.TypeOf(fun.X); t != nil && (rewrite.IsNamed(t, "testing", "T") || rewrite.IsNamed(t, "testing", "TB")) {
			around(fun.X, "T")
		}
	}
}
