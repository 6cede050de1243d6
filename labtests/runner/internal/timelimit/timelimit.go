// Package timelimit finds the statements of a test or harness that fail because time ran out.
//
// It reads the control flow, not the message. A failure is a time limit if it depends on a
// comparison of clock readings, on a timer, or on too little having happened after a wait.
// Any other failure, such as a wrong value, is not, even if it follows a wait.
package timelimit

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
)

// Limit is a failure on a time limit.
type Limit struct {
	Body  *ast.BlockStmt // of the innermost function that contains Fail
	Start ast.Stmt       // the statement of Body at which the limited time starts; nil if unknown
	Fail  ast.Stmt       // reports the failure
	// Measured is true if the work finished and took too long. Otherwise the test gave up
	// waiting, and the work may never finish.
	Measured bool
}

// Find returns the limits in each file of a package.
func Find(files []*ast.File) map[*ast.File][]Limit {
	pkg := newPackage(files)
	limits := map[*ast.File][]Limit{}
	for _, file := range files {
		for _, decl := range file.Decls {
			f := pkg.scope(decl)
			ast.PreorderStack(decl, nil, func(n ast.Node, stack []ast.Node) bool {
				if statement, ok := n.(*ast.ExprStmt); ok && fails(statement) {
					if limit, ok := f.limitAt(append(slices.Clone(stack), n)); ok {
						limits[file] = append(limits[file], limit)
					}
				}
				return true
			})
		}
	}
	return limits
}

var failureName = regexp.MustCompile(`^(?i:(fatal|error|panic)(f|ln)?|failf|failnow|exit)$`)

func fails(statement *ast.ExprStmt) bool {
	call, ok := statement.X.(*ast.CallExpr)
	return ok && (failureName.MatchString(nameOf(call.Fun)) || nameOf(call.Fun) == "Fail" && len(call.Args) == 0)
}

// limitAt classifies the statement at the end of a path from its declaration. It walks outwards
// through conditions that mean "not yet", until it finds the clock or a wait.
func (f *scope) limitAt(path []ast.Node) (Limit, bool) {
	top := len(path) - 1
	for top > 0 && !isFunction(path[top-1]) {
		top--
	}
	body, ok := path[top].(*ast.BlockStmt)
	if !ok || !slices.Contains(statements(path[len(path)-2]), path[len(path)-1].(ast.Stmt)) {
		return Limit{}, false
	}
	inTimerFunc := top >= 2 && isCall(path[top-2], "time", "AfterFunc")
	path = path[top:]
	found := func(start token.Pos, measured bool) (Limit, bool) {
		return Limit{Body: body, Start: statementAt(path, start), Fail: path[len(path)-1].(ast.Stmt), Measured: measured}, true
	}
	for i := len(path) - 1; i > 0; i-- {
		child, parent := path[i], path[i-1]
		list := statements(parent)
		for j := slices.IndexFunc(list, func(s ast.Stmt) bool { return s == child }) - 1; j >= 0; j-- {
			if f.waits(list[j]) {
				return found(list[j].Pos(), false)
			}
		}
		var condition ast.Expr
		holds := true
		switch parent := parent.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			return Limit{}, false
		case *ast.IfStmt:
			condition, holds = parent.Cond, child == parent.Body
		case *ast.CaseClause:
			if len(parent.List) != 1 {
				return Limit{}, false
			}
			condition = parent.List[0]
			if s, ok := path[i-3].(*ast.SwitchStmt); ok && s.Tag != nil {
				condition = &ast.BinaryExpr{X: s.Tag, Op: token.EQL, Y: condition}
			}
		case *ast.CommClause:
			if timer := f.timerOf(parent.Comm); timer != nil {
				return found(f.origin(timer, path[i-3].Pos()), false)
			} else if parent.Comm != nil {
				return Limit{}, false
			}
		}
		switch {
		case condition == nil:
		case f.comparesTimes(condition):
			start := f.origin(condition, token.NoPos)
			return found(start, !loopsAfter(path, start))
		case f.timedOut(condition, holds):
			return found(f.origin(condition, parent.Pos()), false)
		case !f.notYet(condition, holds):
			return Limit{}, false
		case f.countedSince(condition).IsValid():
			return found(f.countedSince(condition), false)
		}
	}
	if inTimerFunc {
		return found(token.NoPos, false)
	}
	return Limit{}, false
}

// statementAt returns the statement that contains a position, in the innermost block of the
// path that has one. It returns nil if the position is outside the path's function.
func statementAt(path []ast.Node, at token.Pos) ast.Stmt {
	for _, n := range slices.Backward(path) {
		for _, s := range statements(n) {
			switch s.(type) {
			case *ast.CaseClause, *ast.CommClause:
			default:
				if s.Pos() <= at && at < s.End() {
					return s
				}
			}
		}
	}
	return nil
}

// loopsAfter reports whether a loop of the path starts after a position.
func loopsAfter(path []ast.Node, at token.Pos) bool {
	return slices.ContainsFunc(path, func(n ast.Node) bool { return isLoop(n) && n.Pos() > at })
}

func statements(n ast.Node) []ast.Stmt {
	switch n := n.(type) {
	case *ast.BlockStmt:
		return n.List
	case *ast.CaseClause:
		return n.Body
	case *ast.CommClause:
		return n.Body
	}
	return nil
}

func isFunction(n ast.Node) bool {
	switch n.(type) {
	case *ast.FuncDecl, *ast.FuncLit:
		return true
	}
	return false
}

func isLoop(n ast.Node) bool {
	switch n.(type) {
	case *ast.ForStmt, *ast.RangeStmt:
		return true
	}
	return false
}

// nameOf returns the last name of an identifier or selector, or "".
func nameOf(e ast.Expr) string {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// isCall reports whether n calls one of the named functions of a package.
func isCall(n ast.Node, pkg string, names ...string) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	selector, ok := call.Fun.(*ast.SelectorExpr)
	return ok && nameOf(selector.X) == pkg && slices.Contains(names, selector.Sel.Name)
}

// contains reports whether a node below n, outside function literals, satisfies match.
func contains(n ast.Node, match func(ast.Node) bool) (found bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		_, literal := n.(*ast.FuncLit)
		found = found || n != nil && match(n)
		return !found && !literal
	})
	return found
}
