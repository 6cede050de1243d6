package oneprocess

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// access is what one use of a variable may do to it.
type access int

const (
	reads   access = iota
	locks          // locks a mutex in it
	shares         // uses a lock or a closure that it refers to, which a shallow copy does not separate
	writes         // changes its own memory, which a shallow copy separates
	mutates        // changes what it refers to, or lets other code do so
)

// readOnlyMethod matches the methods of other packages' types that change nothing that a server
// could observe: those of loggers, files, times, errors, regular expressions and pools.
var readOnlyMethod = regexp.MustCompile(`^(Load|Len|Range|String|Error|Is.*|Find.*|Match.*|Replace.*|Split|Sub|Before|After|Equal|Compare|Unix.*|Format|.*[sS]econds|` +
	`(Print|Fatal|Panic|Debug|Info|Warn|Error|Trace|Log|With).*|Output|Enabled|Set(Flags|Prefix|Output|Level)|Sync|Name|Kind|Elem)$`)

var lockMethod = regexp.MustCompile(`^(Try)?R?(Lock|Unlock)$`)

// stateless matches the types and constructors of values that hold no state of a server.
var stateless = regexp.MustCompile(`^(log|log/slog|regexp|errors|fmt|reflect|io|os|.*/zap|.*/logrus|.*/zerolog)\.|^sync\.Pool$|^time\.(Time|Duration|Now|Unix|Date|.*[sS]econd|Minute)$`)

// accessOf classifies a use. The path leads from its declaration to the expression that names
// the variable. foreign is the name of its type or constructor, if that is not the lab's.
func (v *variables) accessOf(path []ast.Node, foreign string) access {
	expr := path[len(path)-1].(ast.Expr)
	change := writes // becomes mutates once the expression has followed a reference
	if foreign != "" && !strings.HasPrefix(foreign, "sync") && !stateless.MatchString(foreign) {
		change = mutates
	}
	follow := func() {
		if t := v.info.TypeOf(expr); isKnown(t) && isReference(t) {
			change = mutates
		}
	}
	for i := len(path) - 2; i >= 0; i-- {
		switch parent := path[i].(type) {
		case *ast.ParenExpr:
		case *ast.StarExpr:
			change = mutates
		case *ast.SliceExpr:
			if parent.X != expr {
				return reads
			}
			follow()
		case *ast.IndexExpr:
			if parent.X != expr {
				return reads
			}
			follow()
		case *ast.SelectorExpr:
			follow()
			if call, ok := path[max(i-1, 0)].(*ast.CallExpr); ok && call.Fun == parent {
				return v.methodAccess(parent, change, foreign)
			}
		case *ast.AssignStmt:
			if slices.Contains(parent.Lhs, expr) {
				return change
			}
			return v.escape(expr, foreign)
		case *ast.IncDecStmt:
			return change
		case *ast.RangeStmt:
			if parent.X != expr {
				return change
			}
			if t := v.info.TypeOf(expr); isKnown(t) && is[*types.Chan](t) {
				return mutates
			}
			if t := v.info.TypeOf(parent.Value); isKnown(t) && is[*types.Pointer](t) {
				return mutates
			}
			return reads
		case *ast.UnaryExpr:
			switch parent.Op {
			case token.AND:
				return change
			case token.ARROW:
				return mutates
			}
			return reads
		case *ast.CallExpr:
			return v.argumentAccess(parent, expr, foreign)
		case *ast.BinaryExpr:
			return reads
		default:
			return v.escape(expr, foreign)
		}
		expr = path[i].(ast.Expr)
	}
	return reads
}

// methodAccess classifies a call of a method of a variable, or of a part of it.
func (v *variables) methodAccess(selector *ast.SelectorExpr, change access, foreign string) access {
	switch called := v.info.Uses[selector.Sel].(type) {
	case *types.Var: // a field that holds a function
		return reads
	case *types.Func:
		if d := v.declared[called.Origin()]; d != nil {
			return v.receiverAccess(d.node.(*ast.FuncDecl))
		}
	}
	switch name := selector.Sel.Name; {
	case lockMethod.MatchString(name) || name == "Do" && foreign == "sync.Once":
		if change == mutates {
			return shares
		}
		return locks
	case stateless.MatchString(foreign) || readOnlyMethod.MatchString(name):
		return reads
	case strings.HasPrefix(foreign, "sync/atomic."):
		return change
	}
	return mutates
}

// receiverAccess returns the most that one of the lab's methods does to its receiver.
func (v *variables) receiverAccess(fn *ast.FuncDecl) access {
	most, seen := v.methods[fn]
	if names := fn.Recv.List[0].Names; !seen && len(names) > 0 {
		v.methods[fn] = reads // ends recursion
		walk(fn, func(path []ast.Node) {
			if ident, ok := path[len(path)-1].(*ast.Ident); ok && v.info.Uses[ident] != nil && v.info.Uses[ident] == v.info.Defs[names[0]] {
				most = max(most, v.accessOf(path, ""))
			}
		})
		v.methods[fn] = most
	}
	if most == writes { // of a receiver that is a copy
		return reads
	}
	return most
}

func (v *variables) argumentAccess(call *ast.CallExpr, argument ast.Expr, foreign string) access {
	name := labtree.CalledName(call)
	_, builtin := v.info.Uses[identOf(call.Fun)].(*types.Builtin)
	switch from, _ := v.foreign(call.Fun); {
	case call.Fun == argument:
		return reads
	case builtin && slices.Contains([]string{"delete", "clear", "copy", "close"}, name) && call.Args[0] == argument:
		return mutates
	case builtin, printName.MatchString(name), from != "" && from != "sort" && !mutatingFunction.MatchString(name):
		return reads
	}
	return v.escape(argument, foreign)
}

// mutatingFunction matches functions of the standard library that change an argument.
var mutatingFunction = regexp.MustCompile(`^(Sort|Reverse|Copy|Delete|Insert|Compact|Read|Put|Push|Pop|Add|Store|Swap|CompareAndSwap|Unmarshal)`)

// escape classifies a use that copies a value. Through a copy of a reference, other code
// can change what the variable refers to.
func (v *variables) escape(expr ast.Expr, foreign string) access {
	t := v.info.TypeOf(expr)
	switch {
	case stateless.MatchString(foreign):
		return reads
	case !isKnown(t) && foreign != "" && identOf(expr) != nil, isKnown(t) && isReference(t):
		return mutates
	}
	return reads
}

func is[T types.Type](t types.Type) bool {
	if t == nil {
		return false
	}
	_, ok := t.Underlying().(T)
	return ok
}

func isReference(t types.Type) bool {
	return is[*types.Pointer](t) || is[*types.Map](t) || is[*types.Slice](t) || is[*types.Chan](t)
}

func identOf(expr ast.Expr) *ast.Ident {
	ident, _ := expr.(*ast.Ident)
	return ident
}

// walk visits each node below root with the path that leads to it.
func walk(root ast.Node, visit func(path []ast.Node)) {
	var path []ast.Node
	ast.Inspect(root, func(n ast.Node) bool {
		if n == nil {
			path = path[:len(path)-1]
			return false
		}
		path = append(path, n)
		visit(path)
		return true
	})
}
