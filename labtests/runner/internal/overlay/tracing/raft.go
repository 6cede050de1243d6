package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// traceRaft instruments a Raft's constructors and the methods that the harness calls.
// It returns false if there is no constructor. Harness lists the harness's files.
func (p *parsed) traceRaft(raft Options, harness []string) bool {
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
	p.bypass(starts, harness)
	return true
}

// traceConstructor instruments fn if it creates a Raft. A constructor may have any name,
// and the parameters of the lab's Make in any order and among others.
func (p *parsed) traceConstructor(file string, fn *ast.FuncDecl, raft Options) bool {
	params, _ := p.TypesOf(fn.Type.Params)
	results, _ := p.TypesOf(fn.Type.Results)
	if fn.Recv != nil || len(results) == 0 || fn.Name.Name != "Make" && !p.isRaftType(results[0]) {
		return false
	}
	peers := slices.IndexFunc(params, func(t string) bool { return strings.HasPrefix(t, "[]") && strings.HasSuffix(t, "ClientEnd") })
	me := slices.Index(params, "int")
	persister := slices.IndexFunc(params, func(t string) bool { return strings.HasSuffix(t, "Persister") })
	applyCh := slices.IndexFunc(params, func(t string) bool { return strings.HasPrefix(t, "chan") && strings.HasSuffix(t, "ApplyMsg") })
	saver := fmt.Sprint("p", persister)
	switch {
	case min(peers, me, persister, applyCh) >= 0:
	case fn.Name.Name != "Make":
		return false
	case len(params) == 4 && (applyCh < 0 || applyCh == 3):
		peers, me, saver, applyCh = 0, 1, "p2", 3 // the types have names of the Raft's own
	case min(peers, me, applyCh) >= 0:
		saver = "0" // the lab has no persister
	default:
		return false
	}
	before := fmt.Sprintf("pontoonLife := %s.Make(%q, %s, p%d, p%d, %s, p%d); ", hooked, raft.Label, rewrite.BoolExpr(raft.IsPontoon), peers, me, saver, applyCh)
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
		if fn.Name.Name == "Snapshot" || fn.Name.Name == "Kill" {
			form = fn.Name.Name + " " // the tests ignore their results
		}
		if params, _ := p.TypesOf(fn.Type.Params); len(params) > 0 && strings.HasPrefix(params[len(params)-1], "...") {
			optional = 1
		}
	}
	switch form {
	case "Start int int bool":
		return p.Wrap(file, fn, 1+optional, 3, "pontoonCommand := "+hooked+".Start(self, p0); ", hooked+".Propose(self, pontoonCommand, r0, r1, r2); ")
	case "GetState int bool":
		return p.Wrap(file, fn, optional, 2, enter("GetState", "0"), hooked+".State(self, pontoonCall, r0, r1); ")
	case "Snapshot ":
		return p.Wrap(file, fn, 2+optional, len(results), hooked+".SnapshotData(self, p1); "+enter("Snapshot", "p0"), leave("Snapshot"))
	case "CondInstallSnapshot bool":
		return p.Wrap(file, fn, 3+optional, 1, enter("CondInstallSnapshot", "p1"), leave("CondInstallSnapshot"))
	case "Kill ":
		return p.Wrap(file, fn, optional, len(results), hooked+".Kill(self); "+enter("Kill", "0"), leave("Kill"))
	}
	return false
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
