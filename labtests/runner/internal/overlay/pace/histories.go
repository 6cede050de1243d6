package pace

import (
	"fmt"
	"go/ast"
	"go/token"
	"time"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// The linearizability checker takes two operations for concurrent if one begins at the very time at
// which the other returns, and the virtual clock stands still between the two. So a lab that may record
// a history reads the clock through clock.Stamp and clock.StampNow, whose results are distinct and in order.

// stampForms replaces each function of package time that reads the clock. The first argument is the
// file's name for that package, and the second is the present. A function literal also fits where
// the code only passes the function on.
var stampForms = map[string]string{
	"Now":   "func() %[1]s.Time { return %[2]s }",
	"Since": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return %[2]s.Sub(" + timeName + ") }",
	"Until": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return " + timeName + ".Sub(%[2]s) }",
}

// stampHistories edits the readings of the clock, and reports whether the lab may record a history.
// If so, it has edited every time.Now that needs it.
func stampHistories(plan *rewrite.Plan) bool {
	recorders, others := findRecorders(plan)
	if len(recorders) == 0 {
		return false
	}
	for _, file := range recorders {
		file.stamp(plan, func(ast.Decl) bool { return true })
	}
	called := calledNames(recorders)
	for _, file := range others {
		file.stamp(plan, func(decl ast.Decl) bool {
			fn, ok := decl.(*ast.FuncDecl)
			return ok && called[fn.Name.Name] && file.returnsTime(fn)
		})
	}
	return true
}

// stamp edits the readings in a file. mayRecord reports whether a declaration may take the times of a history.
func (f sourceFile) stamp(plan *rewrite.Plan, mayRecord func(ast.Decl) bool) {
	for _, decl := range f.syntax().Decls {
		for _, r := range f.readings(decl) {
			stamper := r.stamper(mayRecord(decl))
			if stamper == "" {
				continue
			}
			timePackage := f.Source(r.function.X)
			now := fmt.Sprintf("%s.%s(%s.Now(), %d)", clockName, stamper, timePackage, r.resolution)
			text := fmt.Sprintf(stampForms[r.function.Sel.Name], timePackage, now)
			f.Replace(f.name, f.Offset(r.function.Pos()), f.Offset(r.function.End()), text)
			f.Import(f.name, f.Offset(f.syntax().Name.End()), clockName, virtual.ClockPackage)
			plan.Include(f.Files)
		}
		f.keepTestsForInstants(decl)
	}
}

// reading is a mention of time.Now, time.Since or time.Until, outside the arguments of a print.
type reading struct {
	function   *ast.SelectorExpr
	resolution time.Duration // the unit to which the code truncates the result
	inPrinter  bool          // it is in a function that looks like logging code
	isConsumed bool          // the code only compares the result, or waits for that long
}

// stamper returns the function of package clock for the reading, or "" if it stays as it is.
func (r reading) stamper(mayRecord bool) string {
	switch {
	case r.function.Sel.Name == "Now" && !r.inPrinter:
		return "StampNow" // seeds and IDs must differ too
	case !mayRecord || r.isConsumed:
		return "" // logging would shift the result, and so change the run
	default:
		return "Stamp"
	}
}

// readings returns the readings of the clock in a declaration.
func (p *parsed) readings(decl ast.Decl) []reading {
	var found []reading
	fn, isFunction := decl.(*ast.FuncDecl)
	inPrinter := isFunction && rewrite.IsPrinter(fn)
	compared := map[ast.Expr]bool{}
	waitEnd := token.NoPos         // of the sleep or timer that is being visited
	microsecondsEnd := token.NoPos // of the conversion to microseconds that is being visited
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if isComparison(n) {
				compared[calledFunction(n.X)] = true
				compared[calledFunction(n.Y)] = true
			}
		case *ast.CallExpr:
			if durationWrappers[p.TimeFunction(n)] != "" {
				waitEnd = max(waitEnd, n.End())
			}
			return !rewrite.IsPrint(n)
		case *ast.SelectorExpr:
			if n.Sel.Name == "Microseconds" || n.Sel.Name == "UnixMicro" {
				microsecondsEnd = max(microsecondsEnd, n.End())
			}
			if stampForms[p.TimeName(n)] == "" {
				break
			}
			r := reading{function: n, resolution: time.Nanosecond, inPrinter: inPrinter}
			r.isConsumed = compared[n] || n.Pos() < waitEnd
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
// bundled labs notice that an operation took no time. As a stamp, begun is slightly ahead of the clock.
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
