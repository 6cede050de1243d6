package tracing

import (
	"go/ast"
	"go/types"
	"regexp"
	"strconv"
	"strings"
)

// markOverwrite records a statement of Raft that overwrites log entries in place. That may change neither the log's
// length nor its last entry, which are all that is compared after a write.
func (e *lineEditor) markOverwrite(s ast.Stmt) {
	slice, target := overwritten(s)
	if part, ok := slice.(*ast.SliceExpr); ok {
		slice = part.X
	}
	root := rootOf(slice)
	if root == nil || root.Name != e.receiver {
		return
	}
	if holdsEntries(e.Info.TypeOf(slice)) && e.Source(target) != "" {
		e.put(s.Pos(), "%s; ", linesCall("Assign", strconv.Quote(e.Source(target))))
	}
}

// overwritten returns the slice whose elements a statement assigns to or copies into, and the whole target.
func overwritten(s ast.Stmt) (slice, target ast.Expr) {
	switch s := s.(type) {
	case *ast.ExprStmt:
		target = copyTarget(s.X)
	case *ast.AssignStmt:
		if element, ok := s.Lhs[0].(*ast.IndexExpr); ok {
			return element.X, element
		}
		target = copyTarget(s.Rhs[0])
	}
	return target, target
}

// copyTarget returns the destination if x is a call of copy, and otherwise nil.
func copyTarget(x ast.Expr) ast.Expr {
	call, ok := x.(*ast.CallExpr)
	if !ok || len(call.Args) != 2 {
		return nil
	}
	if name, ok := call.Fun.(*ast.Ident); ok && name.Name == "copy" {
		return call.Args[0]
	}
	return nil
}

// inPlace matches the functions of Go's library that change the elements of their first argument.
var inPlace = regexp.MustCompile(`^(clear|sort\.(Ints|Sort|Stable|Slice|SliceStable|IntSlice)|` +
	`slices\.(Sort|SortStable|Reverse|Delete|Insert|Replace|Compact)(Func)?)$`)

// rearranged returns the slice that a call sorts or otherwise changes in place, or nil.
func rearranged(call *ast.CallExpr) ast.Expr {
	if len(call.Args) == 0 || !inPlace.MatchString(types.ExprString(call.Fun)) {
		return nil
	}
	return call.Args[0]
}

// holdsEntries reports whether t is a slice of structs that have a term, or of pointers to them.
func holdsEntries(t types.Type) bool {
	if t == nil {
		return false
	}
	slice, ok := t.Underlying().(*types.Slice)
	if !ok {
		return false
	}
	element := slice.Elem().Underlying()
	if pointer, ok := element.(*types.Pointer); ok {
		element = pointer.Elem().Underlying()
	}
	entry, ok := element.(*types.Struct)
	if !ok {
		return false
	}
	for field := range entry.Fields() {
		if strings.Contains(strings.ToLower(field.Name()), "term") {
			return true
		}
	}
	return false
}
