package oneprocess

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// Each real process has its own package-level variables, and a restart resets them. In one
// process, a variable is therefore one of three kinds:
//
//   - shared, if it does not change after initialization, or if no server uses it;
//   - copied for each process, if it is the harness's, a lock, or a setting of a logger;
//   - a reason to use real processes, if it holds the state of a server.

// variables finds out how the lab uses its package-level variables.
type variables struct {
	*loaded
	declared map[types.Object]*declaration
	methods  map[*ast.FuncDecl]access // see receiverAccess
	all      []*variable              // in the order of their first uses
}

type variable struct {
	*types.Var
	*declaration
	value   ast.Expr // its initializer, or nil
	foreign string   // its type or constructor if that is another module's, such as sync.Mutex
	pointer bool     // it is declared as a pointer, also if its type is unknown
	uses    []use
}

type use struct {
	access
	expr    ast.Expr // names the variable, with its package if it is another's
	in      *declaration
	printed bool     // the use only serves a print
	call    string   // the function of another module that gets its address, such as flag.IntVar
	value   ast.Expr // what an assignment stores in it, or nil
}

// running reports whether the use can happen after initialization.
func (u use) running() bool { return u.in.inServer || u.in.inTester }

// separateVariables gives each process its own copy of the variables that need one.
func (l *loaded) separateVariables() error {
	v := l.findVariables()
	for _, x := range v.all {
		var own bool
		var err error
		if x.file.pkg.harness {
			own, err = v.ofHarness(x)
		} else {
			own, err = v.ofSolution(x)
		}
		if err != nil {
			return err
		}
		for _, u := range x.uses {
			switch name := u.in.file.source(u.expr); {
			case !own:
			case x.isFlag():
				u.in.file.replace(u.expr, imported+".Own("+name+")")
			default:
				u.in.file.replace(u.expr, "(*"+imported+".Own(&"+name+"))")
			}
		}
	}
	return nil
}

// isFlag reports whether the variable points to the value of a flag, as flag.Int returns.
func (x *variable) isFlag() bool { return x.value != nil && strings.HasPrefix(x.foreign, "flag.") }

// ofHarness reports whether a variable of the harness needs copies. What such a variable
// refers to stays shared: the annotations, and labgob's list of the types that it has checked.
func (v *variables) ofHarness(x *variable) (bool, error) {
	if filepath.Base(x.file.pkg.dir) == "labgob" {
		return false, nil
	}
	own := x.isFlag()
	for _, u := range x.uses {
		flag := strings.HasPrefix(u.call, "flag.")
		if flag && is[*types.Struct](x.Type()) {
			return false, misfit("the harness keeps a flag in a field of %s at %s", x.Name(), v.place(u.expr.Pos()))
		}
		own = own || flag || u.access == writes && u.running()
	}
	return own, nil
}

// ofSolution reports whether a variable of the student's needs copies.
func (v *variables) ofSolution(x *variable) (bool, error) {
	if !slices.ContainsFunc(x.uses, func(u use) bool { return u.in.inServer }) {
		return false, nil
	}
	logging := x.forLogging()
	own := false
	initialized := x.value != nil || slices.ContainsFunc(x.uses, func(u use) bool { return u.access >= writes && !u.running() })
	for _, u := range x.uses {
		switch {
		case !u.running():
			if !logging && v.varies(u.value) {
				return false, misfit("each server gives the package-level variable %s its own value at %s", x.Name(), v.place(u.expr.Pos()))
			}
		case u.access == reads, u.access == shares && logging: // no goroutine stops in the middle of a print
		case u.access == shares:
			return false, misfit("the servers would share the lock or closure that the package-level variable %s leads to at %s", x.Name(), v.place(u.expr.Pos()))
		case u.access == locks, u.access == writes && (logging || !u.in.inServer), logging && !initialized:
			own = true
		default:
			return false, misfit("the package-level variable %s is written at %s, and each server needs its own", x.Name(), v.place(u.expr.Pos()))
		}
	}
	if !logging && v.varies(x.value) {
		return false, misfit("each server gives the package-level variable %s its own value at %s", x.Name(), v.place(x.Pos()))
	}
	return own, nil
}

var (
	// printName matches the names of functions that print, such as Println, DPrintf and Debug.
	printName = regexp.MustCompile(`(?i)^(d?[fs]?print.*|d?logf?|(debug|info|trace|warn|error|fatal|panic)(f|ln)?)$`)
	// loggingName matches the names of a logger's settings. "log" alone may be Raft's.
	loggingName = regexp.MustCompile(`(?i)debug|verbos|logger|logging|log_?(file|level|start|init|out|writer|enable|dir)`)
)

// forLogging reports whether only prints depend on the variable.
func (x *variable) forLogging() bool {
	return loggingName.MatchString(x.Name()) || loggingName.MatchString(x.file.name) || strings.HasPrefix(x.foreign, "log") ||
		!slices.ContainsFunc(x.uses, func(u use) bool { return !u.printed && u.value == nil })
}

// varies reports whether an initial value differs from process to process. It follows the
// calls of the lab's functions, except prints.
func (v *variables) varies(value ast.Expr) (varies bool) {
	if value == nil {
		return false
	}
	seen := map[*declaration]bool{}
	var visit func(n ast.Node) bool
	visit = func(n ast.Node) bool {
		path, name := v.foreign(n)
		varies = varies || strings.Contains(path, "/rand") || strings.HasSuffix(path, "uuid") || name == "Getpid" || path == "time" && name == "Now"
		switch n := n.(type) {
		case *ast.FuncLit:
			return false // it runs later, unless it is called here
		case *ast.CallExpr:
			if literal, ok := ast.Unparen(n.Fun).(*ast.FuncLit); ok {
				ast.Inspect(literal.Body, visit)
			}
		case *ast.Ident:
			if fn, ok := v.info.Uses[n].(*types.Func); ok && !printName.MatchString(n.Name) {
				if d := v.declared[fn.Origin()]; d != nil && !seen[d] {
					seen[d] = true
					ast.Inspect(d.node, visit)
				}
			}
		}
		return true
	}
	ast.Inspect(value, visit)
	return varies
}

func (l *loaded) findVariables() *variables {
	declarations, declared := l.declarations()
	v := &variables{loaded: l, declared: declared, methods: map[*ast.FuncDecl]access{}}
	found := map[*types.Var]*variable{}
	for _, d := range declarations {
		walk(d.node, func(path []ast.Node) {
			ident, _ := path[len(path)-1].(*ast.Ident)
			object, _ := l.info.Uses[ident].(*types.Var)
			if object == nil || declared[object] == nil {
				return
			}
			if selector, ok := path[len(path)-2].(*ast.SelectorExpr); ok && selector.Sel == ident {
				path = path[:len(path)-1]
			}
			if found[object] == nil {
				found[object] = v.newVariable(object)
				v.all = append(v.all, found[object])
			}
			x := found[object]
			x.uses = append(x.uses, v.newUse(x, d, path))
		})
	}
	return v
}

func (v *variables) newVariable(object *types.Var) *variable {
	x := &variable{Var: object, declaration: v.declared[object]}
	spec := x.node.(*ast.ValueSpec)
	if i := slices.IndexFunc(spec.Names, func(name *ast.Ident) bool { return name.Pos() == object.Pos() }); len(spec.Values) > 0 {
		x.value = spec.Values[min(i, len(spec.Values)-1)]
	}
	expr := spec.Type
	if expr == nil {
		expr = x.value
	}
	for expr != nil && x.foreign == "" {
		x.foreign = v.qualified(expr)
		switch e := expr.(type) {
		case *ast.StarExpr:
			expr, x.pointer = e.X, true
		case *ast.UnaryExpr:
			expr, x.pointer = e.X, e.Op == token.AND
		case *ast.IndexExpr:
			expr = e.X
		case *ast.BinaryExpr:
			expr = e.Y
		case *ast.SelectorExpr:
			expr = e.X
		case *ast.CompositeLit:
			expr = e.Type
		case *ast.CallExpr:
			if expr = e.Fun; labtree.CalledName(e) == "new" && len(e.Args) == 1 {
				expr, x.pointer = e.Args[0], true
			}
		default:
			expr = nil
		}
	}
	return x
}

func (v *variables) newUse(x *variable, in *declaration, path []ast.Node) use {
	u := use{access: v.accessOf(path, x.foreign), expr: path[len(path)-1].(ast.Expr), in: in}
	for i, n := range path {
		switch n := n.(type) {
		case *ast.FuncDecl:
			u.printed = printName.MatchString(n.Name.Name) || loggingName.MatchString(n.Name.Name)
		case *ast.AssignStmt:
			if at := slices.Index(n.Lhs, u.expr); at >= 0 {
				u.value = n.Rhs[min(at, len(n.Rhs)-1)]
			}
		case *ast.IfStmt:
			u.printed = u.printed || path[i+1] == n.Cond && n.Else == nil && !slices.ContainsFunc(n.Body.List, isNoPrint)
		case *ast.CallExpr:
			u.printed = u.printed || printName.MatchString(labtree.CalledName(n)) && !strings.HasPrefix(labtree.CalledName(n), "S")
			if address, ok := path[i+1].(*ast.UnaryExpr); ok && address.Op == token.AND {
				u.call = v.qualified(n.Fun)
			}
		}
	}
	if strings.HasPrefix(u.call, "sync/atomic.Load") {
		u.access = reads
	}
	call, _ := path[len(path)-2].(*ast.CallExpr)
	_, computed := x.value.(*ast.CallExpr)
	if u.access == locks && x.pointer || computed && call != nil && call.Fun == u.expr {
		u.access = shares
	}
	return u
}

func isNoPrint(statement ast.Stmt) bool {
	if s, ok := statement.(*ast.ExprStmt); ok {
		call, ok := s.X.(*ast.CallExpr)
		return !ok || !printName.MatchString(labtree.CalledName(call))
	}
	return true
}
