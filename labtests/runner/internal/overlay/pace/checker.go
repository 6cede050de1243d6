package pace

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"

	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// cacheSearch is the function in which the labs' checker looks for a state that it has visited.
const cacheSearch = "cacheContains"

// checkerCode selects the files that paceChecker parses.
var checkerCode = regexp.MustCompile(`Step:|func ` + cacheSearch)

// paceChecker lets virtual time pass while the key/value lab checks a history for
// linearizability. The check can take exponential time, so the lab gives it a timeout, which
// would never expire. The checker calls the functions of a model in the tree: Partition once, to
// split the history by key, and Step at every step.
//
// After concurrent appends, the search of the checker's cache takes far longer than the steps, so
// it is charged too. Since 2025 the checker is outside the tree, and the labs have no appends.
func paceChecker(plan *rewrite.Plan) {
	for _, path := range dirs.Matching(plan.Tree.Src, "*/*.go") {
		dir, name := filepath.Dir(path), filepath.Base(path)
		text, err := os.ReadFile(path)
		if err != nil || !checkerCode.Match(text) || !rewrite.IsBuilt(dir, name) {
			continue
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
		if err != nil {
			continue
		}
		edits := checkerEdits(file)
		if len(edits) == 0 {
			continue
		}
		f := plan.Include(plan.PackageIn(dir))
		for pos, text := range edits {
			f.Insert(name, set.Position(pos).Offset, text)
		}
		f.Import(name, set.Position(file.Name.End()).Offset, clockName, virtual.ClockPackage)
	}
}

// checkerEdits returns the text to insert at each position. A function that several models share is edited once.
func checkerEdits(file *ast.File) map[token.Pos]string {
	edits := map[token.Pos]string{}
	// observe passes the first result of a function to a function of package clock.
	observe := func(fn *ast.FuncLit, observer string) {
		result := nameFirstResult(fn.Type.Results, edits)
		edits[fn.Body.Lbrace+1] = fmt.Sprintf(" defer func() { %s.%s(%s) }();", clockName, observer, result)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if step := modelFunction(file, n, "Step", 3, 2); step != nil && returnsBoolFirst(step) {
			observe(step, "CheckerResult")
		}
		if partition := modelFunction(file, n, "Partition", 1, 1); partition != nil {
			observe(partition, "CheckerKeys")
		}
		if body := searchLoop(n); body != nil {
			edits[body.Lbrace+1] = " " + clockName + ".CheckerComparison();"
		}
		if clause := silentTimeout(n); clause != nil {
			edits[clause.Colon+1] = " " + clockName + ".CheckerTimeout();"
		}
		return true
	})
	return edits
}

// nameFirstResult returns the name of a function's first result. If that has none, it adds the edits that name it.
func nameFirstResult(results *ast.FieldList, edits map[token.Pos]string) string {
	const name = rewrite.Prefix + "result"
	first := results.List[0]
	switch {
	case len(first.Names) > 0 && first.Names[0].Name != "_":
		return first.Names[0].Name
	case len(first.Names) > 0:
		edits[first.Pos()] = name
		return name + "_"
	case !results.Opening.IsValid():
		edits[first.Pos()] = "(" + name + " "
		edits[first.End()] = ")"
		return name
	}
	edits[first.Pos()] = name + " "
	for _, other := range results.List[1:] {
		edits[other.Pos()] = "_ "
	}
	return name
}

func returnsBoolFirst(fn *ast.FuncLit) bool {
	return types.ExprString(fn.Type.Results.List[0].Type) == "bool"
}

// searchLoop returns the body of the first range loop if n declares cacheSearch, and otherwise nil.
func searchLoop(n ast.Node) *ast.BlockStmt {
	if fn, ok := n.(*ast.FuncDecl); ok && fn.Name.Name == cacheSearch && fn.Body != nil {
		for _, statement := range fn.Body.List {
			if loop, ok := statement.(*ast.RangeStmt); ok {
				return loop.Body
			}
		}
	}
	return nil
}

// silentTimeout returns the case in which the checker of 2018 times out, if n declares its function.
// That function then returns true, so the test cannot print the timeout as the later ones do.
func silentTimeout(n ast.Node) *ast.CommClause {
	fn, ok := n.(*ast.FuncDecl)
	if !ok || fn.Name.Name != "CheckOperationsTimeout" || fn.Body == nil {
		return nil
	}
	for node := range ast.Preorder(fn.Body) {
		if clause, ok := node.(*ast.CommClause); ok {
			if _, discardsValue := clause.Comm.(*ast.ExprStmt); discardsValue { // the other case receives a result
				return clause
			}
		}
	}
	return nil
}

// modelFunction returns the function that n assigns to a field of a model, if it has these numbers of
// parameters and results. That is a function literal, or a function of the file.
func modelFunction(file *ast.File, n ast.Node, name string, params, results int) *ast.FuncLit {
	field, ok := n.(*ast.KeyValueExpr)
	if !ok {
		return nil
	}
	if key, ok := field.Key.(*ast.Ident); !ok || key.Name != name {
		return nil
	}
	var found *ast.FuncLit
	switch value := field.Value.(type) {
	case *ast.FuncLit:
		found = value
	case *ast.Ident:
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == value.Name {
				found = &ast.FuncLit{Type: fn.Type, Body: fn.Body}
			}
		}
	}
	if found == nil || found.Body == nil {
		return nil
	}
	if found.Type.Params.NumFields() != params || found.Type.Results.NumFields() != results {
		return nil
	}
	return found
}
