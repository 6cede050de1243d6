package tracing

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	commitField = regexp.MustCompile(`(?i)^(last|highest|max)?_?commit+(ed)?_?(log)?(index|idx|id)?$`)
	// routine matches the conditions that only tell the kinds of messages on applyCh apart, or a killed server.
	routine = regexp.MustCompile(`^!?\w+\.(CommandValid|SnapshotValid|UseSnapshot)$|^!?\w+\.killed\(\)`)
	decides = regexp.MustCompile(`\b(return|goto|true|false)\b`)
)

// maxOperands limits the operands of one condition that are recorded.
const maxOperands = 6

// wrapGuards records the conditions of a service's function. In Raft it records those that decide whether a
// function changes commitIndex, and those that decide the reply of an RPC handler.
func (e *lineEditor) wrapGuards(fn *ast.FuncDecl) {
	commit := lastCommit(fn.Body)
	ast.Inspect(fn.Body, func(n ast.Node) bool {
		s, ok := n.(*ast.IfStmt)
		if !ok {
			return true
		}
		commits := s.Pos() <= commit && (s.End() >= commit || slices.ContainsFunc(s.Body.List, leaves) || lastCommit(s) != token.NoPos)
		replies := isEntry(fn) && fn.Type.Results == nil && decides.Match(e.text[e.Offset(s.Pos()):e.Offset(s.End())])
		if e.raft && (!commits && !replies || len(headerTargets(s.Cond, s.Init)) > 0) {
			return true
		}
		source, operands := strings.Join(strings.Fields(string(e.text[e.Offset(s.Cond.Pos()):e.Offset(s.Cond.End())])), " "), e.operands(s.Cond)
		// As in editCondition, the call begins at the space before the condition.
		if routine.MatchString(source) || len(operands) == 0 || e.text[e.Offset(s.Cond.Pos())-1] != ' ' {
			return true
		}
		e.put(s.Cond.Pos()-1, " %s.Guard((", linesName)
		e.put(s.Cond.End(), ") == (0 == 0), %s, func(pontoonSee func(interface{})) { pontoonSee(%s) })",
			strconv.Quote(source+"\n"+strings.Join(operands, "\n")), strings.Join(operands, "); pontoonSee("))
		return true
	})
}

// lastCommit returns the position of the last assignment to commitIndex in n, if there is one.
func lastCommit(n ast.Node) (at token.Pos) {
	ast.Inspect(n, func(n ast.Node) bool {
		var targets []ast.Expr
		switch s := n.(type) {
		case *ast.AssignStmt:
			targets = s.Lhs
		case *ast.IncDecStmt:
			targets = []ast.Expr{s.X}
		}
		for _, x := range targets {
			if field, ok := x.(*ast.SelectorExpr); ok && commitField.MatchString(field.Sel.Name) {
				at = n.Pos()
			}
		}
		return true
	})
	return at
}

// leaves reports whether a statement is a return, a break or the like.
func leaves(s ast.Stmt) bool {
	switch s.(type) {
	case *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

// operands returns the parts of a condition that can be evaluated again without an effect.
func (e *lineEditor) operands(x ast.Expr) (all []string) {
	var visit func(x ast.Expr)
	visit = func(x ast.Expr) {
		if source := e.Source(x); source != "" && e.isOperand(x) && !slices.Contains(all, source) && len(all) < maxOperands {
			all = append(all, source)
			return
		}
		switch x := x.(type) {
		case *ast.ParenExpr:
			visit(x.X)
		case *ast.UnaryExpr:
			visit(x.X)
		case *ast.BinaryExpr:
			visit(x.X)
			visit(x.Y)
		case *ast.CallExpr:
			for _, argument := range x.Args {
				visit(argument)
			}
		}
	}
	visit(x)
	return all
}

// isOperand reports whether x is a local variable, a field or an element of one, or the length of these.
func (e *lineEditor) isOperand(x ast.Expr) bool {
	if call, ok := x.(*ast.CallExpr); ok && len(call.Args) == 1 {
		name, _ := call.Fun.(*ast.Ident)
		_, builtin := e.Info.Uses[name].(*types.Builtin)
		return builtin && name.Name == "len" && e.isOperand(call.Args[0])
	}
	_, variable := e.Info.Uses[rootOf(x)].(*types.Var)
	return variable && e.repeatable(x)
}
