package overlay

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// clerkMethods lists the numbers of parameters and results of a clerk's methods: up to 2024, and
// with versions and errors since 2025. The Append of 2024's kvsrv returns the old value.
var clerkMethods = map[string]bool{
	"Get 1 1": false, "Put 2 0": false, "Append 2 0": false, "Append 2 1": false,
	"Get 1 3": true, "Put 3 1": true,
}

// traceClerk records the operations of the clerk that the tests use. Clerks of other packages are
// left alone: they belong to another store, or are called by this one.
func (o *Overlay) traceClerk() {
	f := o.Files
	if at := slices.IndexFunc(o.below, func(below *Files) bool { return below.Name == "kvsrv" }); at >= 0 && f.Name == "lock" {
		f = o.below[at]
	}
	p := f.parse()
	var methods []token.Pos
	p.eachFunction(func(file string, fn *ast.FuncDecl) {
		params, results := fn.Type.Params.NumFields(), fn.Type.Results.NumFields()
		versioned, known := clerkMethods[fmt.Sprint(fn.Name.Name, " ", params, " ", results)]
		if !known || receiverOf(fn) != "Clerk" {
			return
		}
		flag := "0 != 0" // the package may redeclare true and false
		if versioned {
			flag = "0 == 0"
		}
		before := fmt.Sprintf("pontoonOp := %s.Invoke(%q, %s, %s); ", hooked, fn.Name.Name, flag, nameList("p", params))
		if p.wrap(file, fn, params, results, before, "pontoonOp.Return("+nameList("r", results)+"); ") {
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
