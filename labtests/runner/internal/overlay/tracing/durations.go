package tracing

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"strings"
)

// durationUses says what the functions of package time do with their first argument.
var durationUses = map[string]string{
	"Sleep": "sleeps for", "After": "waits for", "AfterFunc": setsTimer, "NewTimer": setsTimer, "Tick": setsTimer, "NewTicker": setsTimer,
}

const setsTimer = "sets a timer to"

// hasUnit matches an expression that names a unit, or is the difference of two times.
var hasUnit = regexp.MustCompile(`time\.(\w*[Ss]econd|Minute|Until|Since)\b|\.Sub\(`)

// timerNames returns the names of the struct fields that are always of a timer type of package time.
func (p *parsed) timerNames() map[string]bool {
	names := map[string]bool{}
	for _, file := range p.Syntax {
		ast.Inspect(file, func(n ast.Node) bool {
			if field, ok := n.(*ast.Field); ok {
				for _, name := range field.Names {
					typ := strings.TrimPrefix(p.Source(field.Type), "*")
					before, seen := names[name.Name]
					names[name.Name] = (before || !seen) && (typ == "time.Timer" || typ == "time.Ticker")
				}
			}
			return true
		})
	}
	return names
}

// wrapDurations lets the durations of sleeps, timers and comparisons with time.Since be checked for a unit.
func (e *lineEditor) wrapDurations(body *ast.BlockStmt) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			use := durationUses[e.TimeFunction(n)]
			if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Reset" {
				if timer, ok := method.X.(*ast.SelectorExpr); ok && e.timers[timer.Sel.Name] {
					use = setsTimer
				}
			}
			if use != "" && len(n.Args) > 0 && (len(n.Args) == 2) == (e.TimeFunction(n) == "AfterFunc") {
				e.wrapDuration(n.Args[0], use)
			}
		case *ast.BinaryExpr:
			if since, ok := n.X.(*ast.CallExpr); ok && e.TimeFunction(since) == "Since" && n.Op.Precedence() == token.LSS.Precedence() {
				e.wrapDuration(n.Y, "compares the elapsed time with")
			}
		}
		return true
	})
}

// wrapDuration leaves out an expression that reads the clock, whose edits would not nest with this one.
func (e *lineEditor) wrapDuration(d ast.Expr, use string) {
	if text := e.Source(d); text != "" && !hasUnit.MatchString(text) && !strings.Contains(text, "Now()") {
		place := fmt.Sprintf("%s:%d", e.shownName(), e.Set.Position(d.Pos()).Line)
		e.put(d.Pos(), "%s.Duration(%q, ", linesName, place+" "+use)
		e.put(d.End(), ")")
	}
}
