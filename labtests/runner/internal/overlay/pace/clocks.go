package pace

import (
	"go/ast"
	"go/token"
	"slices"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// The names that the edits for virtual time use: of package clock, and of local variables.
const (
	clockName = rewrite.Prefix + "clock"
	loopName  = rewrite.Prefix + "loop"
	timeName  = rewrite.Prefix + "time"
)

// startBlock inserts a statement at the start of the block whose brace is at an offset. It
// replaces the brace, so that the statement precedes other edits' insertions after it.
func startBlock(f *rewrite.Files, name string, brace int, statement string) {
	f.Replace(name, brace, brace+1, "{ "+statement+";")
}

// adaptToClock routes the loops, clock readings and timers of the packages under test
// through package clock, and adds scheduling points. It leaves out the readings that are stamped.
func adaptToClock(plan *rewrite.Plan, stamped stamps) {
	for _, f := range plan.TestedAndBelow() {
		p := parse(f)
		for _, name := range p.Names() {
			if slices.Contains(f.Added, name) {
				continue
			}
			p.adaptFile(name, stamped)
			if plan.Tree.Year >= 2018 { // earlier labs have no limit of two minutes, so no stall is hopeless
				p.markCalls(name, f == plan.Tested)
			}
		}
		p.ImportWhereUsed(clockName, virtual.ClockPackage)
	}
}

func (p *parsed) adaptFile(name string, stamped stamps) {
	micro := map[ast.Expr]bool{} // receivers of UnixMicro
	printEnd := token.NoPos      // end of the print call or printer function that is being visited
	ast.Inspect(p.Syntax[name], func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			p.adaptLoops(name, n.Body)
			if rewrite.IsPrinter(n) {
				printEnd = n.End()
			} else if !p.IsHarness(name) { // a delay in the harness could fail a correct Raft
				p.addPoints(name, n)
			}
		case *ast.FuncLit:
			p.adaptLoops(name, n.Body)
		case *ast.SelectorExpr:
			micro[n.X] = n.Sel.Name == "UnixMicro"
		case *ast.CallExpr:
			if rewrite.IsPrint(n) {
				printEnd = max(printEnd, n.End())
			}
			keepsReading := n.Pos() < printEnd || stamped[p.placeOf(name, n)]
			if !keepsReading || p.TimeFunction(n) != "Now" {
				p.adaptCall(name, n, micro[n])
			}
		}
		return true
	})
}

// adaptCall wraps time.Now() and the duration of a sleep, timer or ticker.
func (p *parsed) adaptCall(name string, call *ast.CallExpr, micro bool) {
	wrap := func(function string, from, to token.Pos) {
		p.Insert(name, p.Offset(from), clockName+"."+function+"(")
		p.Insert(name, p.Offset(to), ")")
	}
	switch function := p.TimeFunction(call); {
	case function == "Now" && micro:
		wrap("NowMicro", call.Pos(), call.Rparen)
	case function == "Now":
		wrap("Now", call.Pos(), call.Rparen)
	case function == "AfterFunc" && len(call.Args) == 2:
		wrap("Timer", call.Lparen+1, call.Args[0].End())
	case durationWrappers[function] != "" && len(call.Args) == 1:
		wrap(durationWrappers[function], call.Lparen+1, call.Args[0].End())
	}
}

// durationWrappers maps functions of package time to the functions of package clock that wrap
// their only argument.
var durationWrappers = map[string]string{"Sleep": "Sleep", "After": "Timer", "NewTimer": "Timer", "Tick": "Ticker", "NewTicker": "Ticker"}

// adaptLoops lets the loops of one function pause. Function literals in it are left out:
// they have their own state, because they may run on another goroutine.
func (p *parsed) adaptLoops(name string, body *ast.BlockStmt) {
	if body == nil {
		return
	}
	const turn, step = loopName + ".Turn()", clockName + ".Step()"
	openEnded := false
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.RangeStmt:
			startBlock(p.Files, name, p.Offset(n.Body.Lbrace), step)
		case *ast.ForStmt:
			statement := step
			if n.Cond == nil || n.Post == nil {
				statement, openEnded = turn, true
			}
			startBlock(p.Files, name, p.Offset(n.Body.Lbrace), statement)
		case *ast.BranchStmt:
			if n.Tok == token.GOTO {
				p.Insert(name, p.Offset(n.Pos()), turn+"; ")
				openEnded = true
			}
		}
		return true
	})
	if openEnded {
		startBlock(p.Files, name, p.Offset(body.Lbrace), "var "+loopName+" "+clockName+".Loop")
	}
}
