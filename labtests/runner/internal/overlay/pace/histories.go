package pace

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"time"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// The linearizability checker takes two operations for concurrent if one begins at the very time at
// which the other returns, and the virtual clock stands still between the two. So the code that may record
// a history reads the clock through clock.Stamp and clock.StampNow, whose results are distinct and in order.

// stampForms replaces each function of package time that reads the clock. The first argument is the
// file's name for that package, and the second is the present. A function literal also fits where
// the code only passes the function on.
var stampForms = map[string]string{
	"Now":   "func() %[1]s.Time { return %[2]s }",
	"Since": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return %[2]s.Sub(" + timeName + ") }",
	"Until": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return " + timeName + ".Sub(%[2]s) }",
}

// place is a position in a lab tree.
type place struct {
	dir, file string
	offset    int
}

func (p *parsed) placeOf(name string, n ast.Node) place { return place{p.Dir, name, p.Offset(n.Pos())} }

// stamps has the places of the readings that stampHistories has edited.
type stamps map[place]bool

// stampHistories edits the readings of the clock in all code that may take the times of a history. It
// leaves the rest of the student's code alone, where a line of logging would shift the later readings.
func stampHistories(plan *rewrite.Plan) stamps {
	stamped := stamps{}
	recorders, others := findRecorders(plan)
	for _, file := range recorders {
		for _, decl := range file.syntax().Decls {
			file.stamp(plan, decl, stamped)
		}
	}
	called := calledNames(recorders)
	for _, file := range others {
		for _, decl := range file.syntax().Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && called[fn.Name.Name] && file.returnsTime(fn) {
				file.stamp(plan, decl, stamped)
			}
		}
	}
	return stamped
}

// stamp edits the readings in a declaration, and adds their places to stamped.
func (f sourceFile) stamp(plan *rewrite.Plan, decl ast.Decl, stamped stamps) {
	if isLogger(decl) {
		return
	}
	isUnderTest := slices.Contains(plan.TestedAndBelow(), f.Files)
	for _, r := range f.readings(decl) {
		stamper := "Stamp"
		if isUnderTest && r.function.Sel.Name == "Now" {
			stamper = "StampNow"
		}
		timePackage := f.Source(r.function.X)
		now := fmt.Sprintf("%s.%s(%s.Now(), %d)", clockName, stamper, timePackage, r.resolution)
		text := fmt.Sprintf(stampForms[r.function.Sel.Name], timePackage, now)
		f.Replace(f.name, f.Offset(r.function.Pos()), f.Offset(r.function.End()), text)
		f.Import(f.name, f.Offset(f.syntax().Name.End()), clockName, virtual.ClockPackage)
		plan.Include(f.Files)
		stamped[f.placeOf(f.name, r.function)] = true
	}
	f.keepTestsForInstants(decl)
}

// isLogger reports whether a declaration is logging code. A test's helper such as
// do(operation string, arguments ...string) only looks like that, because a format takes any values.
func isLogger(decl ast.Decl) bool {
	fn, ok := decl.(*ast.FuncDecl)
	if !ok || !rewrite.IsPrinter(fn) {
		return false
	}
	params := fn.Type.Params.List
	return len(params) == 0 || types.ExprString(params[len(params)-1].Type) != "...string"
}

// reading is a mention of time.Now, time.Since or time.Until.
type reading struct {
	function   *ast.SelectorExpr
	resolution time.Duration // the unit to which the code truncates the result
}

// readings returns the readings in a declaration that may end up in a history. That excludes the ones
// that the code prints, and the ones that it only compares or waits for.
func (p *parsed) readings(decl ast.Decl) []reading {
	var found []reading
	compared := map[ast.Expr]bool{}
	microsecondsEnd := token.NoPos // of the conversion to microseconds that is being visited
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if isComparison(n) {
				compared[calledFunction(n.X)] = true
				compared[calledFunction(n.Y)] = true
			}
		case *ast.CallExpr:
			isWait := durationWrappers[p.TimeFunction(n)] != ""
			return !isWait && !rewrite.IsPrint(n)
		case *ast.SelectorExpr:
			if n.Sel.Name == "Microseconds" || n.Sel.Name == "UnixMicro" {
				microsecondsEnd = max(microsecondsEnd, n.End())
			}
			if stampForms[p.TimeName(n)] == "" || compared[n] {
				break
			}
			r := reading{function: n, resolution: time.Nanosecond}
			if n.Pos() < microsecondsEnd {
				r.resolution = time.Microsecond
			}
			found = append(found, r)
		}
		return true
	})
	return found
}

func isComparison(e *ast.BinaryExpr) bool { return e.Op.Precedence() == token.EQL.Precedence() }

// calledFunction returns the function that an expression calls, or nil if it is not a call.
func calledFunction(e ast.Expr) ast.Expr {
	if call, ok := e.(*ast.CallExpr); ok {
		return call.Fun
	}
	return nil
}

// keepTestsForInstants changes time.Since(begun) == 0 into time.Since(begun) <= 0. With this test, the
// bundled labs notice that an operation took no time. As a stamp, begun can be ahead of the clock.
func (f sourceFile) keepTestsForInstants(decl ast.Decl) {
	ast.Inspect(decl, func(n ast.Node) bool {
		test, ok := n.(*ast.BinaryExpr)
		if !ok || test.Op != token.EQL || f.Source(test.Y) != "0" {
			return true
		}
		if call, ok := test.X.(*ast.CallExpr); ok && f.TimeFunction(call) == "Since" {
			f.Replace(f.name, f.Offset(test.OpPos), f.Offset(test.OpPos)+len("=="), "<=")
		}
		return true
	})
}
