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
// which the other returns, and the virtual clock stands still between the two. So the code that may
// record a history reads the clock through clock.Stamp, whose results are distinct and in order.

// place is a position in a lab tree.
type place struct {
	dir, file string
	offset    int
}

// stamps has the places of the readings that go through clock.Stamp.
type stamps map[place]bool

func (p *parsed) placeOf(name string, n ast.Node) place { return place{p.Dir, name, p.Offset(n.Pos())} }

// stampForms replaces each function of package time that reads the clock. The first argument is the
// file's name for that package, and the second is the present. A function literal also fits where
// the code only passes the function on.
var stampForms = map[string]string{
	"Now":   "func() %[1]s.Time { return %[2]s }",
	"Since": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return %[2]s.Sub(" + timeName + ") }",
	"Until": "func(" + timeName + " %[1]s.Time) %[1]s.Duration { return " + timeName + ".Sub(%[2]s) }",
}

// stampHistories edits the readings of the clock in all code that may record a history.
func stampHistories(plan *rewrite.Plan) stamps {
	stamped := stamps{}
	for _, r := range findRecorders(plan) {
		for _, reading := range r.readings(r.code) {
			timePackage := r.Source(reading.function.X)
			now := fmt.Sprintf("%s.Stamp(%s.Now(), %d)", clockName, timePackage, reading.resolution)
			text := fmt.Sprintf(stampForms[reading.function.Sel.Name], timePackage, now)
			r.Replace(r.name, r.Offset(reading.function.Pos()), r.Offset(reading.function.End()), text)
			r.Import(r.name, r.Offset(r.Syntax[r.name].Name.End()), clockName, virtual.ClockPackage)
			plan.Include(r.Files)
			stamped[r.placeOf(r.name, reading.function)] = true
		}
		r.keepTestsForInstants(r.name, r.code)
	}
	return stamped
}

// reading is a mention of time.Now, time.Since or time.Until.
type reading struct {
	function   *ast.SelectorExpr
	resolution time.Duration // the unit to which the code truncates the result
}

// readings returns the readings whose results may end up in a history. That excludes the ones that
// are printed, slept for or only compared, so that logging has no effect on a run.
func (p *parsed) readings(code ast.Node) []reading {
	var found []reading
	excluded := map[ast.Node]bool{}
	microsecondsEnd := token.NoPos // of the expression that is being converted to microseconds
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return !rewrite.IsPrinter(n)
		case *ast.BinaryExpr:
			if isComparison(n) {
				excluded[n.X] = p.isDuration(n.X)
				excluded[n.Y] = p.isDuration(n.Y)
			}
		case *ast.CallExpr:
			isWait := durationWrappers[p.TimeFunction(n)] != ""
			return !excluded[n] && !isWait && !rewrite.IsPrint(n)
		case *ast.SelectorExpr:
			if n.Sel.Name == "Microseconds" || n.Sel.Name == "UnixMicro" {
				microsecondsEnd = max(microsecondsEnd, n.End())
			}
			if stampForms[p.TimeName(n)] == "" {
				break
			}
			resolution := time.Nanosecond
			if n.Pos() < microsecondsEnd {
				resolution = time.Microsecond
			}
			found = append(found, reading{n, resolution})
		}
		return true
	})
	return found
}

func isComparison(e *ast.BinaryExpr) bool { return e.Op.Precedence() == token.EQL.Precedence() }

// isDuration reports whether an expression is a call of time.Since or time.Until.
func (p *parsed) isDuration(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return ok && (p.TimeFunction(call) == "Since" || p.TimeFunction(call) == "Until")
}

// keepTestsForInstants changes time.Since(begun) == 0 into time.Since(begun) <= 0. With this test, the
// bundled labs notice that an operation took no time. As a stamp, begun can be ahead of the clock.
func (p *parsed) keepTestsForInstants(name string, code ast.Node) {
	ast.Inspect(code, func(n ast.Node) bool {
		test, ok := n.(*ast.BinaryExpr)
		if !ok || test.Op != token.EQL || p.Source(test.Y) != "0" {
			return true
		}
		if call, ok := test.X.(*ast.CallExpr); ok && p.TimeFunction(call) == "Since" {
			p.Replace(name, p.Offset(test.OpPos), p.Offset(test.OpPos)+len("=="), "<=")
		}
		return true
	})
}
