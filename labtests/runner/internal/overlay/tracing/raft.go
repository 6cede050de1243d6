package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// traceRaft instruments a Raft's constructors and the methods that the harness calls.
// A constructor may have any name, but must be a function of the package with the four parameters of Make.
// traceRaft returns false if there is none.
func (p *parsed) traceRaft(raft Options) bool {
	constructed := false
	p.EachFunction(func(file string, fn *ast.FuncDecl) {
		constructed = p.traceConstructor(file, fn, raft) || constructed
	})
	if !constructed {
		return false
	}
	var starts []token.Pos
	p.EachFunction(func(file string, fn *ast.FuncDecl) {
		if p.traceMethod(file, fn) && fn.Name.Name == "Start" {
			starts = append(starts, fn.Name.Pos())
		}
	})
	p.bypass(starts, p.tree.RaftHarness)
	return true
}

// traceConstructor instruments fn if it creates a Raft.
func (p *parsed) traceConstructor(file string, fn *ast.FuncDecl, raft Options) bool {
	results, _ := p.TypesOf(fn.Type.Results)
	if fn.Recv != nil || len(results) == 0 || (fn.Name.Name != "Make" && !p.isRaftType(results[0])) {
		return false
	}
	params := p.tree.Constructor(fn)
	if params == nil {
		return false
	}
	value := map[labtree.Role]string{labtree.Storage: "0"} // a lab may have no persister
	for i, param := range params {
		value[param.Role] = fmt.Sprint("p", i)
	}
	before := fmt.Sprintf("pontoonLife := %s.Make(%q, %s, %s, int(%s), %s, %s); ", hooked, raft.Label, rewrite.BoolExpr(raft.IsPontoon),
		value[labtree.Peers], value[labtree.Me], value[labtree.Storage], value[labtree.ApplyCh])
	return p.Wrap(file, fn, len(params), len(results), before, "pontoonLife.Is(r0); ")
}

// isRaftType reports whether a type is the lab's interface or has its method GetState.
func (p *parsed) isRaftType(name string) bool {
	_, getState := p.Function(strings.TrimPrefix(name, "*"), "GetState")
	return getState != nil || name == "Raft" || strings.HasSuffix(name, ".Raft")
}

// traceMethod instruments fn if it is a method of the lab's Raft interface.
func (p *parsed) traceMethod(file string, fn *ast.FuncDecl) bool {
	if fn.Recv == nil {
		return false
	}
	if _, pointer := fn.Recv.List[0].Type.(*ast.StarExpr); !pointer {
		return false
	}
	// Other types may have methods with these names and other signatures.
	results, _ := p.TypesOf(fn.Type.Results)
	form, optional := fn.Name.Name+" "+strings.Join(results, " "), 0
	if p.isRaftType(rewrite.ReceiverOf(fn)) {
		form = fn.Name.Name + " " + strings.Join(p.resultKinds(fn), " ")
		if fn.Name.Name == "Snapshot" || fn.Name.Name == "Kill" {
			form = fn.Name.Name + " " // the tests ignore their results
		}
		if params, _ := p.TypesOf(fn.Type.Params); len(params) > 0 && strings.HasPrefix(params[len(params)-1], "...") {
			optional = 1
		}
	}
	switch form {
	case "Start int int bool":
		return p.Wrap(file, fn, 1+optional, 3, "pontoonCommand := "+hooked+".Start(self, p0); ", hooked+".Propose(self, pontoonCommand, int(r0), int(r1), r2); ")
	case "GetState int bool":
		return p.Wrap(file, fn, optional, 2, enter("GetState", "0"), hooked+".State(self, pontoonCall, int(r0), r1); ")
	case "Snapshot ":
		return p.Wrap(file, fn, 2+optional, len(results), hooked+".SnapshotData(self, p1); "+enter("Snapshot", "int(p0)"), leave("Snapshot"))
	case "CondInstallSnapshot bool":
		return p.Wrap(file, fn, 3+optional, 1, enter("CondInstallSnapshot", "int(p1)"), leave("CondInstallSnapshot"))
	case "Kill ":
		return p.Wrap(file, fn, optional, len(results), hooked+".Kill(self); "+enter("Kill", "0"), leave("Kill"))
	}
	return false
}

// resultKinds returns the types of a function's results, with int for every integer type.
func (p *parsed) resultKinds(fn *ast.FuncDecl) (kinds []string) {
	if fn.Type.Results == nil {
		return nil
	}
	for _, field := range fn.Type.Results.List {
		kind := p.Source(field.Type)
		if t := p.Info.TypeOf(field.Type); t != nil {
			if basic, ok := t.Underlying().(*types.Basic); ok && basic.Info()&types.IsInteger != 0 {
				kind = "int"
			}
		}
		kinds = append(kinds, slices.Repeat([]string{kind}, max(1, len(field.Names)))...)
	}
	return kinds
}

func enter(method, index string) string {
	return fmt.Sprintf("pontoonCall := %s.Enter(self, %q, %s); ", hooked, method, index)
}

func leave(method string) string {
	return fmt.Sprintf("%s.Leave(self, %q, pontoonCall); ", hooked, method)
}

// bypass makes the Raft's own calls of the methods declared at the given positions skip
// their wrappers. The result of such a call never reaches the test or the service, so
// the lab's rules for Start do not apply to it.
func (p *parsed) bypass(methods []token.Pos, harness []string) {
	for _, name := range p.Names() {
		file := p.Syntax[name]
		testing := slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool { return spec.Path.Value == `"testing"` })
		if testing || slices.Contains(harness, name) || strings.HasSuffix(name, "_test.go") {
			continue
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if selector, ok := n.(*ast.SelectorExpr); ok {
				if method, ok := p.Info.Uses[selector.Sel].(*types.Func); ok && slices.Contains(methods, method.Pos()) {
					p.Insert(name, p.Offset(selector.Sel.Pos()), virtual.Own)
				}
			}
			return true
		})
	}
}
