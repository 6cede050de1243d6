package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// networkHooks are for labrpc's exported methods, which are those of all years
// or of some.
var networkHooks = []struct {
	name            string
	params, results int
	before, after   string
}{
	{"MakeEnd", 1, 1, "", "MakeEnd(self, p0, r0)"},
	{"DeleteEnd", 1, 0, "DeleteEnd(self, p0)", ""},
	{"Connect", 2, 0, "Connect(self, p0, p1)", ""},
	{"Enable", 2, 0, "Enable(self, p0, p1)", ""},
	{"AddServer", 2, 0, "AddServer(self, p0, p1)", ""},
	{"DeleteServer", 1, 0, "DeleteServer(self, p0)", ""},
	{"Reliable", 1, 0, "Reliable(self, p0)", ""},
	{"Cleanup", 0, 0, "Cleanup(self)", ""},
}

// withoutArrivals says which rules need to know when a handler ran.
const withoutArrivals = "rules about how a server replies will not be checked"

// traceNetwork follows messages. What is exported can be relied on; what is not
// is looked for by what it does. It returns a message for each kind of event that it cannot trace.
func (p *parsed) traceNetwork(processes, oneProcess bool) (untraced []string) {
	file, call := p.Function("ClientEnd", "Call")
	if !p.Wrap(file, call, 3, 1, "pontoonCall, p0 := "+hooked+".Send(self, p0, p1); ", "pontoonCall.Return(r0, p2); ") {
		return []string{"rules about messages will not be checked, because package labrpc has no method ClientEnd.Call with the lab's parameters"}
	}
	missing := false
	for _, h := range networkHooks {
		statement := func(text string) string {
			if text == "" {
				return ""
			}
			return hooked + "." + text + "; "
		}
		name, fn := p.Function("Network", h.name)
		if !p.Wrap(name, fn, h.params, h.results, statement(h.before), statement(h.after)) {
			missing = missing || h.name == "MakeEnd" || h.name == "Enable" || h.name == "Connect"
		}
	}
	text, _ := p.Read(file) // it has been parsed
	end := len(text)
	apart := processes && !oneProcess
	if oneProcess {
		p.Insert(file, end, "\nvar _ = "+hooked+".WithoutKill()\n")
	}
	switch {
	case apart:
		p.Insert(file, end, "\nvar _, _ = "+hooked+".Apart(), "+hooked+".Blind()\n")
		untraced = append(untraced, "traces do not record when a message arrives, because servers are processes; "+withoutArrivals)
	case !p.traceDispatch():
		p.Insert(file, end, "\nvar _ = "+hooked+".Blind()\n")
		untraced = append(untraced, "traces do not record when a message arrives, because package labrpc does not call handlers by reflection; "+withoutArrivals)
	}
	if missing && !apart {
		untraced = append(untraced, "traces do not record partitions, because package labrpc has no method Network.MakeEnd, Connect or Enable with the lab's parameters")
	}
	return untraced
}

// traceDispatch finds where handlers are called, which are found by
// reflection: a statement that calls a reflect.Value with []reflect.Value{…}.
func (p *parsed) traceDispatch() bool {
	found := 0
	for _, name := range p.Names() {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		ast.Inspect(p.Syntax[name], func(n ast.Node) bool {
			block, ok := n.(*ast.BlockStmt)
			if !ok {
				return true
			}
			for _, stmt := range block.List {
				reply := p.replyOf(stmt)
				texts := p.texts(stmt.Pos())
				if reply == "" || len(texts) == 0 {
					continue
				}
				found++
				call := fmt.Sprint("pontoonCall", found)
				p.Insert(name, p.Offset(stmt.Pos()), fmt.Sprintf("%s := %s.Handle(%s); ", call, hooked, strings.Join(texts, ", ")))
				p.Insert(name, p.Offset(stmt.End()), fmt.Sprintf("; %s.Reply(%s.Interface())", call, reply))
			}
			return true
		})
	}
	return found > 0
}

// replyOf returns the last argument of the handler that a statement calls, ""
// if it calls none.
func (p *parsed) replyOf(stmt ast.Stmt) string {
	var call *ast.CallExpr
	switch stmt := stmt.(type) {
	case *ast.ExprStmt:
		call, _ = stmt.X.(*ast.CallExpr)
	case *ast.AssignStmt:
		if len(stmt.Rhs) == 1 {
			call, _ = stmt.Rhs[0].(*ast.CallExpr)
		}
	}
	if call == nil || len(call.Args) != 1 {
		return ""
	}
	fun, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || fun.Sel.Name != "Call" {
		return ""
	}
	switch arg := call.Args[0].(type) {
	case *ast.CompositeLit:
		if p.Source(arg.Type) != "[]reflect.Value" || len(arg.Elts) < 2 {
			return ""
		}
		last := arg.Elts[len(arg.Elts)-1]
		switch last.(type) {
		case *ast.Ident, *ast.SelectorExpr:
			return p.Source(last)
		}
	case *ast.Ident:
		if inner, ok := fun.X.(*ast.SelectorExpr); ok && inner.Sel.Name == "Func" {
			return hooked + ".Last(" + arg.Name + ")"
		}
	}
	return ""
}

// texts are the strings at hand at a place: variables, and fields of variables
// that are structs. One of them is the method's name.
func (p *parsed) texts(at token.Pos) []string {
	var found []string
	hidden := map[string]bool{}
	for scope := p.Pkg.Scope().Innermost(at); scope != nil && scope != p.Pkg.Scope(); scope = scope.Parent() {
		for _, name := range scope.Names() {
			object, ok := scope.Lookup(name).(*types.Var)
			if !ok || object.Pos() >= at || hidden[name] || name == "_" {
				continue
			}
			hidden[name] = true
			if isText(object.Type()) {
				found = append(found, asString(name, object.Type()))
				continue
			}
			if body, ok := object.Type().Underlying().(*types.Struct); ok {
				for field := range body.Fields() {
					if isText(field.Type()) {
						found = append(found, asString(name+"."+field.Name(), field.Type()))
					}
				}
			}
		}
	}
	slices.Sort(found)
	return found
}

// asString returns an expression of type string for one of the string type t.
func asString(expr string, t types.Type) string {
	if _, basic := types.Unalias(t).(*types.Basic); basic {
		return expr
	}
	return hooked + ".Text(" + expr + ")"
}

func isText(t types.Type) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Kind() == types.String
}
