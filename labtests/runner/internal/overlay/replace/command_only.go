package replace

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// span is a range of source code.
type span struct{ from, to token.Pos }

type spans []span

func (s spans) contain(pos token.Pos) bool {
	return slices.ContainsFunc(s, func(in span) bool { return in.from <= pos && pos < in.to })
}

// commandOnly returns the code of a service that runs only for messages with
// CommandValid set. A snapshot message never reaches it.
func (p *parsed) commandOnly() spans {
	var all spans
	var functions []*ast.FuncDecl
	for _, file := range p.Syntax {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				functions = append(functions, n)
			case *ast.IfStmt:
				if p.impliesCommand(n.Cond, true) {
					all = append(all, span{n.Body.Pos(), n.Body.End()})
				}
				if n.Else != nil && p.impliesCommand(n.Cond, false) {
					all = append(all, span{n.Else.Pos(), n.Else.End()})
				}
			case *ast.BlockStmt:
				all = append(all, p.afterGuard(n.List)...)
			case *ast.CommClause:
				all = append(all, p.afterGuard(n.Body)...)
			case *ast.CaseClause:
				all = append(all, p.afterGuard(n.Body)...)
			case *ast.SwitchStmt:
				all = append(all, p.afterCase(n)...)
			}
			return true
		})
	}
	// A function that is used only in such code is such code, too.
	for {
		i := slices.IndexFunc(functions, func(fn *ast.FuncDecl) bool { return p.usedOnlyIn(fn, all) })
		if i < 0 {
			return all
		}
		all = append(all, span{functions[i].Pos(), functions[i].End()})
		functions = slices.Delete(functions, i, i+1)
	}
}

// afterGuard returns the statements that follow one like if !m.CommandValid { continue }.
func (p *parsed) afterGuard(list []ast.Stmt) spans {
	for _, stmt := range list {
		guard, ok := stmt.(*ast.IfStmt)
		if !ok || len(guard.Body.List) == 0 || !p.impliesCommand(guard.Cond, false) {
			continue
		}
		switch last := guard.Body.List[len(guard.Body.List)-1].(type) {
		case *ast.ReturnStmt:
		case *ast.BranchStmt:
			if last.Tok == token.GOTO { // the label may be among the statements that follow
				continue
			}
		default:
			continue
		}
		return spans{{guard.End(), list[len(list)-1].End()}}
	}
	return nil
}

// afterCase returns the cases that follow case !m.CommandValid in a switch without a tag.
func (p *parsed) afterCase(s *ast.SwitchStmt) spans {
	for _, stmt := range s.Body.List {
		if c := stmt.(*ast.CaseClause); s.Tag == nil && len(c.List) == 1 && p.impliesCommand(c.List[0], false) {
			return spans{{c.End(), s.Body.End()}}
		}
	}
	return nil
}

// impliesCommand reports whether a message has CommandValid set if cond has this value.
func (p *parsed) impliesCommand(cond ast.Expr, value bool) bool {
	switch e := ast.Unparen(cond).(type) {
	case *ast.SelectorExpr:
		return value && e.Sel.Name == "CommandValid" && ofRaft(p.Info.TypeOf(e.X), "ApplyMsg")
	case *ast.UnaryExpr:
		return e.Op == token.NOT && p.impliesCommand(e.X, !value)
	case *ast.BinaryExpr:
		switch literal := types.ExprString(e.Y); {
		case e.Op == token.LAND && value, e.Op == token.LOR && !value:
			return p.impliesCommand(e.X, value) || p.impliesCommand(e.Y, value)
		case (e.Op == token.EQL || e.Op == token.NEQ) && (literal == "true" || literal == "false"):
			return p.impliesCommand(e.X, value == ((e.Op == token.EQL) == (literal == "true")))
		}
	}
	return false
}

// usedOnlyIn reports whether fn is used, and only within code.
func (p *parsed) usedOnlyIn(fn *ast.FuncDecl, code spans) bool {
	used := false
	for ident, object := range p.Info.Uses {
		if object.Pos() == fn.Name.Pos() {
			if !code.contain(ident.Pos()) {
				return false
			}
			used = true
		}
	}
	return used
}
