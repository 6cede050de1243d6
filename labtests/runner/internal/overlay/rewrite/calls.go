package rewrite

import (
	"go/ast"
	"go/types"
	"regexp"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// TimeFunction returns the name of the called function if it is in package time.
func (p *Parsed) TimeFunction(call *ast.CallExpr) string {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	return p.TimeName(selector)
}

// TimeName returns the selected name if it is in package time.
func (p *Parsed) TimeName(selector *ast.SelectorExpr) string {
	ident, _ := selector.X.(*ast.Ident)
	if pkg, ok := p.Info.Uses[ident].(*types.PkgName); ok && pkg.Imported().Path() == "time" {
		return selector.Sel.Name
	}
	return ""
}

// printName matches the names of functions that print, such as Println, DPrintf and Debug.
var printName = regexp.MustCompile(`^(?:[DdFf]?[Pp]rint(?:f|ln)?|D?[Ll]ogf|(?:[Dd]ebug|Info|Trace|Warn)(?:f|ln)?)$`)

// IsPrint reports whether a call prints. Clock readings in its arguments stay as they are, so
// that a print does not shift later readings.
func IsPrint(call *ast.CallExpr) bool { return printName.MatchString(labtree.CalledName(call)) }

// IsPrinter reports whether a function formats or prints: a String method, or one that ends in
// a format and its arguments. It gets no scheduling points, and its clock readings stay.
func IsPrinter(fn *ast.FuncDecl) bool {
	params := fn.Type.Params.List
	if n := len(params); n >= 2 {
		format, _ := params[n-2].Type.(*ast.Ident)
		if _, variadic := params[n-1].Type.(*ast.Ellipsis); variadic && format != nil && format.Name == "string" && !strings.Contains(strings.ToLower(fn.Name.Name), "call") {
			return true
		}
	}
	return fn.Name.Name == "String" || printName.MatchString(fn.Name.Name)
}
