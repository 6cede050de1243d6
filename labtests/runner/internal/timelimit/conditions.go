package timelimit

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// pkg holds the functions of a package that pass a time or a timeout on to their callers.
// Names stand for functions and variables, because the package's imports are not type-checked.
type pkg struct {
	clocks  map[string]bool // return a clock reading, a duration derived from one, or their comparison
	pollers map[string]bool // return false or an error on a time limit
}

func newPackage(files []*ast.File) *pkg {
	p := &pkg{clocks: map[string]bool{}, pollers: map[string]bool{}}
	for _, file := range files {
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil {
				p.scope(fn).classify(fn.Name.Name, fn)
			}
		}
	}
	return p
}

// scope is one top-level declaration.
type scope struct {
	*pkg
	values   map[string][]ast.Expr // all that is assigned to a variable or sent on a channel
	counters map[string][]ast.Node // variables that are incremented, and the nodes around that place
}

func (p *pkg) scope(decl ast.Decl) *scope {
	f := &scope{p, map[string][]ast.Expr{}, map[string][]ast.Node{}}
	assign := func(to ast.Expr, values []ast.Expr, i int) {
		if ident, ok := to.(*ast.Ident); ok && len(values) > 0 && ident.Name != "_" {
			value := values[min(i, len(values)-1)]
			f.values[ident.Name] = append(f.values[ident.Name], value)
			if literal, ok := value.(*ast.FuncLit); ok {
				f.classify(ident.Name, literal)
			}
		}
	}
	ast.PreorderStack(decl, nil, func(n ast.Node, stack []ast.Node) bool {
		switch n := n.(type) {
		case *ast.SendStmt:
			assign(n.Chan, []ast.Expr{n.Value}, 0)
		case *ast.AssignStmt:
			for i, to := range n.Lhs {
				assign(to, n.Rhs, i)
				if n.Tok == token.ADD_ASSIGN && isNumber(n.Rhs[0]) {
					f.counters[nameOf(to)] = slices.Clone(stack)
				}
			}
		case *ast.ValueSpec:
			for i, to := range n.Names {
				assign(to, n.Values, i)
			}
		case *ast.IncDecStmt:
			f.counters[nameOf(n.X)] = slices.Clone(stack)
		}
		return true
	})
	return f
}

// classify adds a function to the clocks if it returns a time, and to the pollers if it returns
// false or an error only on a time limit.
func (f *scope) classify(name string, fn ast.Node) {
	limits, others := 0, 0
	ast.PreorderStack(fn, nil, func(n ast.Node, stack []ast.Node) bool {
		if s, ok := n.(*ast.ReturnStmt); ok && len(s.Results) > 0 {
			last := s.Results[len(s.Results)-1]
			if len(s.Results) == 1 && (f.isTime(last) || f.comparesTimes(last)) {
				f.clocks[name] = true
			}
			if nameOf(last) == "false" || isCall(last, "errors", "New") || isCall(last, "fmt", "Errorf") {
				if _, ok := f.limitAt(append(slices.Clone(stack), n)); ok {
					limits++
				} else {
					others++
				}
			}
		}
		return n == fn || !isFunction(n)
	})
	f.pollers[name] = limits > 0 && others == 0
}

// follow reports whether an expression, or a value of the variable that it names, satisfies
// match. It does not enter a variable again while it is inside it.
func (f *scope) follow(e ast.Expr, match func(ast.Expr) bool) bool {
	ident, ok := ast.Unparen(e).(*ast.Ident)
	if !ok {
		return match(ast.Unparen(e))
	}
	values := f.values[ident.Name]
	delete(f.values, ident.Name)
	defer func() { f.values[ident.Name] = values }()
	return slices.ContainsFunc(values, func(value ast.Expr) bool { return f.follow(value, match) })
}

var conversions = []string{"Duration", "float64", "int", "int64", "max", "min"}

// isTime reports whether a value is computed from a clock reading.
func (f *scope) isTime(e ast.Expr) bool {
	return f.follow(e, func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.BinaryExpr:
			return e.Op != token.REM && e.Op.Precedence() > token.EQL.Precedence() && (f.isTime(e.X) || f.isTime(e.Y))
		case *ast.CallExpr:
			method, isMethod := e.Fun.(*ast.SelectorExpr)
			return isCall(e, "time", "Now", "Since", "Until") || f.clocks[nameOf(e.Fun)] || isMethod && f.isTime(method.X) ||
				slices.Contains(conversions, nameOf(e.Fun)) && slices.ContainsFunc(e.Args, f.isTime)
		}
		return false
	})
}

// comparesTimes reports whether a condition depends on how much time has passed.
func (f *scope) comparesTimes(e ast.Expr) bool {
	return f.follow(e, func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.UnaryExpr:
			return e.Op == token.NOT && f.comparesTimes(e.X)
		case *ast.BinaryExpr:
			switch e.Op {
			case token.LAND, token.LOR:
				return f.comparesTimes(e.X) || f.comparesTimes(e.Y)
			case token.LSS, token.LEQ, token.GTR, token.GEQ:
				return f.isTime(e.X) || f.isTime(e.Y)
			}
		case *ast.CallExpr:
			name := nameOf(e.Fun)
			return f.clocks[name] || (name == "After" || name == "Before") && (f.isTime(e) || slices.ContainsFunc(e.Args, f.isTime))
		}
		return false
	})
}

// origin returns the position of the first clock reading, timer or call of a poller from which
// the variables of an expression get their values, or otherwise.
func (f *scope) origin(e ast.Expr, otherwise token.Pos) token.Pos {
	first := token.NoPos
	var visit func(ast.Expr) bool
	visit = func(value ast.Expr) bool {
		return contains(value, func(n ast.Node) bool {
			if ident, ok := n.(*ast.Ident); ok {
				f.follow(ident, visit)
			} else if f.startsTime(n) && n.Pos() < e.Pos() && (!first.IsValid() || n.Pos() < first) {
				first = n.Pos()
			}
			return false
		})
	}
	if visit(e); !first.IsValid() {
		return otherwise
	}
	return first
}

func (f *scope) startsTime(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	return ok && (isCall(n, "time", "Now", "After", "NewTimer") || isCall(n, "context", "WithTimeout", "WithDeadline") ||
		f.pollers[nameOf(call.Fun)] || hasTimeout(call))
}

// hasTimeout reports whether a function outside package time is called with a duration.
func hasTimeout(call *ast.CallExpr) bool {
	return slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		return contains(arg, func(n ast.Node) bool {
			e, _ := n.(ast.Expr)
			name := strings.ToLower(nameOf(e))
			return strings.HasSuffix(name, "second") || name == "minute" || strings.HasSuffix(name, "timeout")
		})
	}) && !isCall(call, "time", nameOf(call.Fun))
}

// timerOf returns the channel of a timer or context that a statement receives from, or nil.
func (f *scope) timerOf(s ast.Stmt) (timer ast.Expr) {
	isTimer := func(e ast.Expr) bool {
		call, ok := e.(*ast.CallExpr)
		return isCall(e, "time", "After") || nameOf(e) == "C" || ok && nameOf(call.Fun) == "Done"
	}
	if s != nil {
		contains(s, func(n ast.Node) bool {
			if receive, ok := n.(*ast.UnaryExpr); ok && receive.Op == token.ARROW && f.follow(receive.X, isTimer) {
				timer = receive.X
			}
			return timer != nil
		})
	}
	return timer
}

// waits reports whether a statement lets time pass: it sleeps, waits for a timer, or is a loop
// that does so or that watches the clock.
func (f *scope) waits(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.LabeledStmt:
		return f.waits(s.Stmt)
	case *ast.ExprStmt, *ast.SelectStmt, *ast.ForStmt, *ast.RangeStmt:
		return f.timerOf(s) != nil || contains(s, func(n ast.Node) bool {
			loop, ok := n.(*ast.ForStmt)
			return isCall(n, "time", "Sleep") || ok && loop.Cond != nil && f.comparesTimes(loop.Cond)
		})
	}
	return false
}

// timedOut reports whether a condition, or its negation if holds is false, means that a called
// function gave up: a poller, a context, or the linearizability checker with its result Unknown.
func (f *scope) timedOut(e ast.Expr, holds bool) bool {
	result, test := ast.Unparen(e), ""
	if not, ok := result.(*ast.UnaryExpr); ok && not.Op == token.NOT {
		return f.timedOut(not.X, !holds)
	}
	if b, ok := result.(*ast.BinaryExpr); ok && (b.Op == token.EQL || b.Op == token.NEQ) {
		result, test, holds = b.X, nameOf(b.Y), holds == (b.Op == token.EQL)
	}
	if test == "Unknown" || test == "DeadlineExceeded" {
		return holds
	}
	// A variable may hold the results of several calls. All must be a poller's.
	is := func(want bool) func(ast.Expr) bool {
		return func(e ast.Expr) bool {
			call, ok := e.(*ast.CallExpr)
			return want == (ok && f.pollers[nameOf(call.Fun)])
		}
	}
	return holds == (test == "false") && f.follow(result, is(true)) && !f.follow(result, is(false))
}

// notYet reports whether a condition, or its negation if holds is false, means that too little
// has happened: a number is too small, a counter is not at its target, or a flag is not set.
func (f *scope) notYet(e ast.Expr, holds bool) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		return e.Op == token.NOT && f.notYet(e.X, !holds)
	case *ast.BinaryExpr:
		switch e.Op {
		case token.LAND, token.LOR:
			if (e.Op == token.LAND) == holds {
				return f.notYet(e.X, holds) || f.notYet(e.Y, holds)
			}
			return f.notYet(e.X, holds) && f.notYet(e.Y, holds)
		case token.LSS, token.LEQ:
			return holds != isNumber(e.X)
		case token.GTR, token.GEQ:
			return holds == isNumber(e.X)
		case token.EQL, token.NEQ:
			equal := holds == (e.Op == token.EQL)
			if name := nameOf(e.Y); name == "true" || name == "false" {
				return f.notYet(e.X, equal == (name == "true"))
			}
			if isUnset(e.Y) {
				return equal
			}
			return !equal && (f.counters[nameOf(e.X)] != nil || isLoad(e.X))
		}
		return false
	}
	// The result of a call with arguments is usually a check of values, not a flag.
	return !holds && !f.follow(e, func(e ast.Expr) bool {
		call, ok := e.(*ast.CallExpr)
		return ok && len(call.Args) > 0 && !isLoad(e)
	})
}

// countedSince returns the position of a loop that runs for a fixed time and increments a counter
// from which a condition gets a value, or NoPos.
func (f *scope) countedSince(condition ast.Expr) (at token.Pos) {
	seen := map[string]bool{}
	var visit func(ast.Node) bool
	visit = func(n ast.Node) bool {
		ident, ok := n.(*ast.Ident)
		if !ok || seen[ident.Name] {
			_, call := n.(*ast.CallExpr)
			return !call
		}
		seen[ident.Name] = true
		for _, around := range f.counters[ident.Name] {
			if loop, ok := around.(*ast.ForStmt); ok && loop.Cond != nil && loop.End() < condition.Pos() && f.comparesTimes(loop.Cond) {
				at = loop.Pos()
			}
		}
		for _, value := range f.values[ident.Name] {
			ast.Inspect(value, visit)
		}
		return false
	}
	ast.Inspect(condition, visit)
	return at
}

func isNumber(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Kind == token.INT
}

// isUnset reports whether an expression is nil, 0 or negative.
func isUnset(e ast.Expr) bool {
	if minus, ok := e.(*ast.UnaryExpr); ok {
		return minus.Op == token.SUB && isNumber(minus.X)
	}
	return nameOf(e) == "nil" || isNumber(e) && e.(*ast.BasicLit).Value == "0"
}

// isLoad reports whether an expression reads an atomic variable.
func isLoad(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return ok && strings.HasPrefix(nameOf(call.Fun), "Load")
}
