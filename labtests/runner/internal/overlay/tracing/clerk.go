package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// clerkMethods lists the numbers of parameters and results of a clerk's methods: up to 2024, and
// with versions and errors since 2025. The Append of 2024's kvsrv returns the old value.
var clerkMethods = map[string]bool{
	"Get 1 1": false, "Put 2 0": false, "Append 2 0": false, "Append 2 1": false,
	"Get 1 3": true, "Put 3 1": true,
}

// traceClerk records the operations of the clerk that the tests use. Clerks of other packages are
// left alone: they belong to another store, or are called by this one.
func traceClerk(plan *rewrite.Plan) {
	f := plan.Tested
	if at := slices.IndexFunc(plan.Below, func(below *rewrite.Files) bool { return below.Name == "kvsrv" }); at >= 0 && f.Name == "lock" {
		f = plan.Below[at]
	}
	p := parse(f, plan.Tree)
	var methods []token.Pos
	p.EachFunction(func(file string, fn *ast.FuncDecl) {
		params, results := fn.Type.Params.NumFields(), fn.Type.Results.NumFields()
		versioned, known := clerkMethods[fmt.Sprint(fn.Name.Name, " ", params, " ", results)]
		if !known || rewrite.ReceiverOf(fn) != "Clerk" {
			return
		}
		before := fmt.Sprintf("pontoonOp := %s.Invoke(%q, %s, %s); ", hooked, fn.Name.Name, rewrite.BoolExpr(versioned), nameList("p", params))
		if p.Wrap(file, fn, params, results, before, "pontoonOp.Return("+nameList("r", results)+"); ") {
			methods = append(methods, fn.Name.Pos())
		}
	})
	p.bypass(methods, []string{"config.go", "test.go"})
}

// nameList returns a list of n names, such as "p0, p1".
func nameList(prefix string, n int) string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	return strings.Join(names, ", ")
}
