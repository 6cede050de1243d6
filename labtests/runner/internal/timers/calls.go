// Package timers finds the code of a student that can behave differently on the course's Go.
//
// Up to Go 1.26, a go.mod below 1.23 selects the old channels of timers and tickers, in which a tick
// survives Reset and Stop, and len counts it. Go 1.27 has only the new ones, so labrun cannot test with the old.
package timers

import (
	"cmp"
	"go/ast"
	"slices"
)

// Call is a use of Reset or Stop, or of len on a channel named C.
type Call struct {
	File   string
	Line   int
	Method string // Reset, Stop or len

	receiver   string // the variable or the field, which may hold a timer
	isDeferred bool
}

// Find returns nil unless the student's code makes a timer or a ticker and also has a Call. It then returns
// the call that most probably matters. It goes by names alone, so the call's receiver may not be a timer.
func Find(code *Code) *Call {
	l := newLoader(code)
	var calls []Call
	makesTimer, hasChannel := false, map[string]bool{}
	for _, f := range l.studentFiles() {
		ast.PreorderStack(f.File, nil, func(n ast.Node, stack []ast.Node) bool {
			if selector := channelOf(n); selector != nil {
				hasChannel[nameOf(selector.X)] = true
			}
			call, isCall := callAt(n, stack)
			if !isCall && !isConstructor(n) {
				return true
			}
			switch at, isStudents := l.origin(f, n.Pos()); {
			case isStudents && isCall:
				call.File, call.Line = at.Filename, at.Line
				calls = append(calls, call)
			case isStudents:
				makesTimer = true
			}
			return true
		})
	}
	if !makesTimer || calls == nil {
		return nil
	}
	if ofTimers := slices.DeleteFunc(slices.Clone(calls), func(c Call) bool { return !hasChannel[c.receiver] }); len(ofTimers) > 0 {
		calls = ofTimers
	}
	return new(slices.MinFunc(calls, func(a, b Call) int { return cmp.Compare(a.rank(), b.rank()) }))
}

// rank is lowest for the calls that most often meet an old tick.
func (c Call) rank() int {
	switch {
	case c.Method != "Stop":
		return 0
	case !c.isDeferred:
		return 1
	}
	return 2
}

// isConstructor leaves out time.AfterFunc, whose timer has no channel and is the same in every Go.
func isConstructor(n ast.Node) bool {
	ident, ok := n.(*ast.Ident)
	return ok && (ident.Name == "NewTimer" || ident.Name == "NewTicker")
}

// callAt returns the Call that a node is, without its position.
func callAt(n ast.Node, stack []ast.Node) (Call, bool) {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		_, isDeferred := stack[len(stack)-2].(*ast.DeferStmt)
		return Call{Method: n.Sel.Name, receiver: nameOf(n.X), isDeferred: isDeferred}, n.Sel.Name == "Reset" || n.Sel.Name == "Stop"
	case *ast.CallExpr:
		if nameOf(n.Fun) != "len" || len(n.Args) != 1 {
			break
		}
		if channel := channelOf(ast.Unparen(n.Args[0])); channel != nil {
			return Call{Method: "len", receiver: nameOf(channel.X)}, true
		}
	}
	return Call{}, false
}

// channelOf returns the node if it has the form x.C, and otherwise nil.
func channelOf(n ast.Node) *ast.SelectorExpr {
	if selector, ok := n.(*ast.SelectorExpr); ok && selector.Sel.Name == "C" {
		return selector
	}
	return nil
}

// nameOf returns the variable or the field that an expression names or is an element of, or "".
func nameOf(expr ast.Expr) string {
	switch expr := ast.Unparen(expr).(type) {
	case *ast.Ident:
		return expr.Name
	case *ast.SelectorExpr:
		return expr.Sel.Name
	case *ast.IndexExpr:
		return nameOf(expr.X)
	}
	return ""
}
