package tracing

import (
	"go/ast"
	"go/token"
	"go/types"
	"strconv"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// markApplier passes the service's struct to package lines after a statement that receives from applyCh.
func (e *lineEditor) markApplier(s ast.Stmt, at token.Pos, format string) {
	var channel ast.Expr
	switch s := s.(type) {
	case *ast.RangeStmt:
		channel = s.X
	case *ast.AssignStmt:
		if arrow, ok := s.Rhs[0].(*ast.UnaryExpr); ok && arrow.Op == token.ARROW {
			channel = arrow.X
		}
	}
	if e.raft || channel == nil || !e.isApplyCh(channel) {
		return
	}
	if service := e.serviceAt(at); service != "" {
		e.put(at, format, linesCall("Applier", service))
	}
}

// serviceAt returns the receiver, or else the first variable of the function that points to a struct of the
// package, if it is visible at a position.
func (e *lineEditor) serviceAt(at token.Pos) string {
	var first *types.Var
	scope := e.Info.Scopes[e.function.Type]
	if scope == nil || scope.Innermost(at) == nil {
		return ""
	}
	for _, name := range scope.Names() {
		v, ok := scope.Lookup(name).(*types.Var)
		if _, visible := scope.Innermost(at).LookupParent(name, at); !ok || visible != v {
			continue
		}
		if _, pointer := v.Type().(*types.Pointer); pointer && e.structName(v.Type()) != "" && (first == nil || v.Pos() < first.Pos()) {
			first = v
		}
	}
	if first == nil {
		return ""
	}
	return first.Name()
}

// structName returns the name of the package's struct type that t is or points to, or "".
func (e *lineEditor) structName(t types.Type) string {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Pkg() == e.Pkg {
		if _, ok := named.Underlying().(*types.Struct); ok {
			return named.Obj().Name()
		}
	}
	return ""
}

// markWrite reports the field that a statement writes, unless it is that of a local copy or of an RPC's message.
func (e *lineEditor) markWrite(s ast.Stmt, target ast.Expr) {
	root, ok := e.Info.Uses[rootOf(target)].(*types.Var)
	if !ok {
		return
	}
	_, pointer := root.Type().(*types.Pointer)
	if params := e.function.Type.Params; !pointer || isEntry(e.function) && params.Pos() <= root.Pos() && root.Pos() < params.End() {
		return
	}
	// A field of an imported type counts for the field of the package's struct that holds it.
	for {
		switch x := ast.Unparen(target).(type) {
		case *ast.IndexExpr:
			target = x.X
		case *ast.StarExpr:
			target = x.X
		case *ast.SelectorExpr:
			if owner := e.structName(e.Info.TypeOf(x.X)); owner != "" {
				e.put(s.Pos(), "%s; ", linesCall("Write", strconv.Quote(owner+"."+x.Sel.Name)))
				return
			}
			target = x.X
		default:
			return
		}
	}
}

// markRange reports a loop that may be over a map. A statement can be inserted at before.
func (e *lineEditor) markRange(before token.Pos, loop *ast.RangeStmt) {
	if e.raft || !e.isOperand(loop.X) {
		return
	}
	if t := e.Info.TypeOf(loop.X); t != nil && t != types.Typ[types.Invalid] {
		if _, isMap := t.Underlying().(*types.Map); !isMap {
			return
		}
	}
	e.put(before, "%s; ", linesCall("Range", strconv.Quote(e.Source(loop.X)), e.Source(loop.X)))
}

// wrapQuery passes the results of the shard controller's clerk to package lines.
func (e *lineEditor) wrapQuery(fn *ast.FuncDecl) {
	if (e.Name == "shardctrler" || e.Name == "shardmaster") && rewrite.ReceiverOf(fn) == "Clerk" && fn.Name.Name == "Query" {
		e.Wrap(e.name, fn, 1, 1, "pontoonKnown := "+linesCall("Querying")+"; ", linesCall("Queried", "pontoonKnown", "p0", "r0")+"; ")
	}
}
