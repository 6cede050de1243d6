package pace

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// The functions that the tests of any year call, as "receiver.name". The code under test calls Query, Get
// and Put of the packages below it too, also while it makes no progress, so those count only in the tested one.
var (
	calledInTested = regexp.MustCompile(`^(Clerk\.(Get|Put|Append|Query)|RSM\.Submit|Lock\.(Acquire|Release)|Raft\.(Start|GetState|Snapshot)|\.Make|\w+\.Kill)$`)
	calledAnywhere = regexp.MustCompile(`^(Clerk\.(Join|Leave|Move)|ShardCtrler\.(InitController|InitConfig|ChangeConfigTo)|\.(MakeRSM|Start\w*Server\w*))$`)
)

// markCalls lets package clock see which of the test's calls into a file have not returned.
func (p *parsed) markCalls(name string, tested bool) {
	for _, decl := range p.Syntax[name].Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Body == nil || p.IsHarness(name) {
			continue
		}
		if full := rewrite.ReceiverOf(fn) + "." + fn.Name.Name; tested && calledInTested.MatchString(full) || calledAnywhere.MatchString(full) {
			p.Insert(name, p.Offset(fn.Body.Lbrace+1), "defer "+clockName+".Leave("+clockName+".Enter()); ")
		}
		if tested && rewrite.ReceiverOf(fn) == "Clerk" && fn.Name.Name == "Put" && fn.Type.Results.NumFields() == 1 {
			p.markResults(name, fn)
		}
	}
}

// markResults passes the results of a clerk's Put to package clock. If it cannot mark every return statement
// it marks none, because the clock would see only some of the results.
func (p *parsed) markResults(name string, fn *ast.FuncDecl) {
	result := p.Source(fn.Type.Results.List[0].Type)
	var returns []*ast.ReturnStmt
	ast.Inspect(fn.Body, func(n ast.Node) bool {
		if s, ok := n.(*ast.ReturnStmt); ok {
			returns = append(returns, s)
		}
		_, literal := n.(*ast.FuncLit)
		return !literal
	})
	// Only the space after the keyword is free of other edits. A variable may hide the type's package.
	if !strings.HasSuffix(result, ".Err") || slices.ContainsFunc(returns, func(s *ast.ReturnStmt) bool {
		return len(s.Results) != 1 || s.Results[0].Pos() == s.Pos()+6 || p.hides(s, result)
	}) {
		return
	}
	for _, s := range returns {
		p.Insert(name, p.Offset(s.Pos())+len("return"), " "+clockName+".PutResult("+result+"(")
		p.Insert(name, p.Offset(s.End()), ")).("+result+")")
	}
}

// hides reports whether a variable at a statement has the name of a type's package.
func (p *parsed) hides(s ast.Stmt, typ string) bool {
	pkg, _, _ := strings.Cut(typ, ".")
	scope := p.Pkg.Scope().Innermost(s.Pos())
	if scope == nil {
		return true
	}
	_, object := scope.LookupParent(pkg, s.Pos())
	_, variable := object.(*types.Var)
	return variable
}
