package pace

import (
	"fmt"
	"go/ast"
	"go/token"
	"hash/crc32"
	"slices"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// addPoints inserts the scheduling points of a seeded run into one function. A point is named
// by its function and its number there, so adding prints or editing other functions keeps it.
func (p *parsed) addPoints(name string, fn *ast.FuncDecl) {
	count := 0
	point := func(at token.Pos, format string) {
		count++
		place := crc32.ChecksumIEEE(fmt.Append(nil, p.Name, " ", rewrite.ReceiverOf(fn), " ", fn.Name.Name, " ", count))
		p.Insert(name, p.Offset(at), fmt.Sprintf(format, fmt.Sprintf("%s.Point(%d)", clockName, place)))
	}
	if fn.Name.Name == "Kill" && fn.Recv != nil && fn.Body != nil {
		p.Insert(name, p.Offset(fn.Body.Lbrace+1), "defer "+clockName+".Killed(); ")
	}
	statements := func(list []ast.Stmt) {
		for _, statement := range list {
			before, after := switchesAround(statement)
			if before {
				point(statement.Pos(), "%s; ")
			}
			if after {
				point(statement.End(), "; %s;")
			}
		}
	}
	ast.Inspect(fn, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			statements(n.List)
		case *ast.CaseClause:
			statements(n.Body)
		case *ast.CommClause:
			statements(n.Body)
		case *ast.GoStmt:
			if literal, ok := n.Call.Fun.(*ast.FuncLit); ok {
				point(literal.Body.Lbrace+1, "%s; ")
			}
		}
		return true
	})
	// Without a point, a handler runs in one piece with its decoding and encoding, whose locks hide its races.
	if isHandler(fn) && !slices.ContainsFunc(fn.Body.List, switchesBefore) {
		point(fn.Body.Lbrace+1, "%s; ")
	}
}

// isHandler reports whether labrpc could call a function: an exported method with arguments, a pointer to the
// reply and no result.
func isHandler(fn *ast.FuncDecl) bool {
	isExportedMethod := fn.Recv != nil && fn.Body != nil && fn.Name.IsExported()
	params := fn.Type.Params
	if !isExportedMethod || params.NumFields() != 2 || fn.Type.Results.NumFields() != 0 {
		return false
	}
	_, isPointer := params.List[len(params.List)-1].Type.(*ast.StarExpr)
	return isPointer
}

func switchesBefore(statement ast.Stmt) bool {
	before, _ := switchesAround(statement)
	return before
}

// switchesAround reports whether other goroutines should get a chance before or after a statement.
func switchesAround(statement ast.Stmt) (before, after bool) {
	receives := func(e ast.Expr) bool {
		unary, ok := e.(*ast.UnaryExpr)
		return ok && unary.Op == token.ARROW
	}
	switch s := statement.(type) {
	case *ast.LabeledStmt:
		return switchesAround(s.Stmt)
	case *ast.SendStmt, *ast.SelectStmt:
		return true, false
	case *ast.GoStmt:
		return false, !rewrite.IsPrint(s.Call)
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Rhs, receives), false
	case *ast.ExprStmt:
		if call, ok := s.X.(*ast.CallExpr); ok {
			method := labtree.CalledName(call)
			return method == "Lock" || method == "RLock" || method == "Gosched", method == "Unlock" || method == "RUnlock"
		}
		return receives(s.X), false
	}
	return false, false
}
