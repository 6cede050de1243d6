package overlay

import (
	"fmt"
	"go/ast"
	"go/token"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
)

// isHarness reports whether a file is the course's. Its goroutines get no scheduling points,
// because a delay there could fail a correct Raft.
func (p *parsed) isHarness(name string) bool {
	return strings.HasSuffix(name, "_test.go") || slices.Contains(p.harness, name) || slices.Contains([]string{"config.go", "persister.go", "test.go"}, name) ||
		name == "server.go" && (p.Name == "raft" || p.Name == "rsm")
}

// addPoints inserts the scheduling points of a seeded run into one function. A point is named
// by its function and its number there, so adding prints or editing other functions keeps it.
func (p *parsed) addPoints(name string, fn *ast.FuncDecl) {
	count := 0
	point := func(at token.Pos, format string) {
		count++
		place := crc32.ChecksumIEEE(fmt.Append(nil, p.Name, " ", receiverOf(fn), " ", fn.Name.Name, " ", count))
		p.insert(name, p.offset(at), fmt.Sprintf(format, fmt.Sprintf("%s.Point(%d)", clockName, place)))
	}
	if fn.Name.Name == "Kill" && fn.Recv != nil && fn.Body != nil {
		p.insert(name, p.offset(fn.Body.Lbrace+1), "defer "+clockName+".Killed(); ")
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
		return false, !isPrint(s.Call)
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Rhs, receives), false
	case *ast.ExprStmt:
		if call, ok := s.X.(*ast.CallExpr); ok {
			method := calledName(call)
			return method == "Lock" || method == "RLock" || method == "Gosched", method == "Unlock" || method == "RUnlock"
		}
		return receives(s.X), false
	}
	return false, false
}

func calledName(call *ast.CallExpr) string {
	switch fun := call.Fun.(type) {
	case *ast.SelectorExpr:
		return fun.Sel.Name
	case *ast.Ident:
		return fun.Name
	}
	return ""
}

// printName matches the names of functions that print, such as Println, DPrintf and Debug.
var printName = regexp.MustCompile(`^(?:[DdFf]?[Pp]rint(?:f|ln)?|D?[Ll]ogf|(?:[Dd]ebug|Info|Trace|Warn)(?:f|ln)?)$`)

// isPrint reports whether a call prints. Clock readings in its arguments stay as they are, so
// that a print does not shift later readings.
func isPrint(call *ast.CallExpr) bool { return printName.MatchString(calledName(call)) }

// isPrinter reports whether a function formats or prints: a String method, or one that ends in
// a format and its arguments. It gets no scheduling points, and its clock readings stay.
func isPrinter(fn *ast.FuncDecl) bool {
	params := fn.Type.Params.List
	if n := len(params); n >= 2 {
		format, _ := params[n-2].Type.(*ast.Ident)
		if _, variadic := params[n-1].Type.(*ast.Ellipsis); variadic && format != nil && format.Name == "string" && !strings.Contains(strings.ToLower(fn.Name.Name), "call") {
			return true
		}
	}
	return fn.Name.Name == "String" || printName.MatchString(fn.Name.Name)
}
