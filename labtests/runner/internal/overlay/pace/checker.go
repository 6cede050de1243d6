package pace

import (
	"go/ast"
	"go/parser"
	"go/token"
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
// would never expire. The checker calls the Step function of a model in the tree at every step.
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
		f := plan.PackageIn(dir)
		charged := map[*ast.BlockStmt]bool{} // several models may share a Step
		charge := func(body *ast.BlockStmt, function string) {
			if body != nil && !charged[body] {
				charged[body] = true
				f.Insert(name, set.Position(body.Lbrace).Offset+1, " "+clockName+"."+function+"();")
			}
		}
		ast.Inspect(file, func(n ast.Node) bool {
			charge(stepOf(file, n), "CheckerStep")
			charge(searchLoop(n), "CheckerComparison")
			return true
		})
		if len(charged) == 0 {
			continue
		}
		f.Import(name, set.Position(file.Name.End()).Offset, clockName, virtual.ClockPackage)
		if f.Name == "" {
			f.Name = file.Name.Name
			plan.Include(f)
		}
	}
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

// stepOf is the body of a field Step, a function of the file or one without a
// name: from a state, an input and an output to whether they fit, and the next
// state.
func stepOf(file *ast.File, n ast.Node) *ast.BlockStmt {
	field, ok := n.(*ast.KeyValueExpr)
	if !ok {
		return nil
	}
	if key, ok := field.Key.(*ast.Ident); !ok || key.Name != "Step" {
		return nil
	}
	var kind *ast.FuncType
	var body *ast.BlockStmt
	switch step := field.Value.(type) {
	case *ast.FuncLit:
		kind, body = step.Type, step.Body
	case *ast.Ident:
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == step.Name {
				kind, body = fn.Type, fn.Body
			}
		}
	}
	if body == nil || kind.Params.NumFields() != 3 || kind.Results.NumFields() != 2 {
		return nil
	}
	return body
}
