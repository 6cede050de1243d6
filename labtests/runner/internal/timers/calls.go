// Package timers finds the code of a student that can behave differently on the course's Go.
//
// Up to Go 1.26, a go.mod below 1.23 selects the old channels of timers and tickers, in which a tick
// survives Reset and Stop. Go 1.27 has only the new ones, so labrun cannot test with the old.
package timers

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// Call is a use of Reset or Stop on a timer or a ticker that has a channel.
type Call struct {
	File   string
	Line   int
	Method string // such as Timer.Reset

	isDeferred bool
}

// rank is lowest for the calls that most often meet an old tick.
func (c Call) rank() int {
	switch {
	case c.Method == "Timer.Reset", c.Method == "Ticker.Reset":
		return 0
	case !c.isDeferred:
		return 1
	}
	return 2
}

// Find returns the call in the student's code that most probably matters, or nil if there is none.
func Find(code *Code) *Call {
	l := newLoader(code)
	files := l.studentFiles()
	if !slices.ContainsFunc(files, (*file).mentionsMethod) {
		return nil // this spares most students the type checker
	}
	for _, f := range files {
		l.check(f.pkg)
	}
	u := readUses(l.info, files)
	var calls []Call
	for _, f := range files {
		ast.PreorderStack(f.File, nil, func(n ast.Node, stack []ast.Node) bool {
			selector, ok := n.(*ast.SelectorExpr)
			if !ok || !isMethodName(selector.Sel.Name) {
				return true
			}
			method := u.timerMethod(selector)
			if method == "" {
				return true
			}
			if at, isStudents := l.origin(f, selector.Sel.Pos()); isStudents {
				_, isDeferred := stack[len(stack)-2].(*ast.DeferStmt)
				calls = append(calls, Call{at.Filename, at.Line, method, isDeferred})
			}
			return true
		})
	}
	if calls == nil {
		return nil
	}
	return new(slices.MinFunc(calls, func(a, b Call) int { return cmp.Compare(a.rank(), b.rank()) }))
}

func isMethodName(name string) bool { return name == "Reset" || name == "Stop" }

func (f *file) mentionsMethod() bool {
	for n := range ast.Preorder(f.File) {
		if selector, ok := n.(*ast.SelectorExpr); ok && isMethodName(selector.Sel.Name) {
			return true
		}
	}
	return false
}

// uses is what the student's code does with timers. A timer of time.AfterFunc has no channel, and is the same in every Go.
type uses struct {
	*types.Info
	hasChannelTimer bool                  // the code calls time.NewTimer, or uses the field C of a timer
	holdsFunc       map[types.Object]bool // the variables and fields that get a result of time.AfterFunc
	holdsOther      map[types.Object]bool // those that get another value, or whose channel is used
	valueTypes      []types.Type          // of all expressions, without duplicates
}

func readUses(info *types.Info, files []*file) *uses {
	u := &uses{Info: info, holdsFunc: map[types.Object]bool{}, holdsOther: map[types.Object]bool{}}
	seen := map[types.Type]bool{}
	for _, f := range files {
		for n := range ast.Preorder(f.File) {
			u.read(n)
			expr, _ := n.(ast.Expr)
			if t := u.Types[expr]; t.IsValue() && !seen[t.Type] {
				seen[t.Type] = true
				u.valueTypes = append(u.valueTypes, t.Type)
			}
		}
	}
	return u
}

func (u *uses) read(n ast.Node) {
	switch n := n.(type) {
	case *ast.Ident:
		u.hasChannelTimer = u.hasChannelTimer || isOfTime(u.Uses[n], "NewTimer")
	case *ast.SelectorExpr:
		if field := u.Uses[n.Sel]; isOfTime(field, "C") {
			timer := field.Pkg().Scope().Lookup("Timer")
			ofTimer, _, _ := types.LookupFieldOrMethod(timer.Type(), true, nil, "C")
			u.hasChannelTimer = u.hasChannelTimer || field == ofTimer
			u.holdsOther[u.holder(n.X)] = true
		}
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			u.assign(target, n.Rhs[min(i, len(n.Rhs)-1)])
		}
	case *ast.ValueSpec:
		for i, value := range n.Values {
			u.assign(n.Names[min(i, len(n.Names)-1)], value)
		}
	case *ast.KeyValueExpr:
		u.assign(n.Key, n.Value)
	case *ast.CompositeLit:
		u.assignByPosition(n)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			u.holdsOther[u.holder(n.X)] = true // any timer can be stored through the pointer
		}
	}
}

// assignByPosition reads the literal of a struct that does not name its fields.
func (u *uses) assignByPosition(literal *ast.CompositeLit) {
	t := u.TypeOf(literal)
	if t == nil {
		return
	}
	if pointer, ok := t.Underlying().(*types.Pointer); ok { // an element that omits &T
		t = pointer.Elem()
	}
	fields, ok := t.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for i, value := range literal.Elts[:min(len(literal.Elts), fields.NumFields())] {
		if _, isNamed := value.(*ast.KeyValueExpr); !isNamed {
			u.store(fields.Field(i), value)
		}
	}
}

func (u *uses) assign(target, value ast.Expr) { u.store(u.holder(target), value) }

func (u *uses) store(holder types.Object, value ast.Expr) {
	var callee types.Object
	if call, ok := ast.Unparen(value).(*ast.CallExpr); ok {
		callee = u.holder(call.Fun)
	}
	literal, isLiteral := value.(*ast.CompositeLit)
	switch {
	case isOfTime(callee, "AfterFunc"):
		u.holdsFunc[holder] = true
	case u.Types[value].IsNil(), callee == types.Universe.Lookup("make"), isLiteral && len(literal.Elts) == 0:
	default:
		u.holdsOther[holder] = true
	}
}

// holder returns the variable or the field that an expression names or is an element of, or the function that it names.
// It returns nil for other expressions.
func (u *uses) holder(expr ast.Expr) types.Object {
	switch expr := ast.Unparen(expr).(type) {
	case *ast.Ident:
		return u.ObjectOf(expr)
	case *ast.SelectorExpr:
		return u.Uses[expr.Sel]
	case *ast.IndexExpr:
		return u.holder(expr.X)
	}
	return nil
}

// timerMethod returns a name such as Timer.Reset if the selector's receiver may have a timer's channel, and otherwise "".
func (u *uses) timerMethod(selector *ast.SelectorExpr) string {
	selection := u.Selections[selector]
	if selection == nil {
		return ""
	}
	if holder := u.holder(selector.X); holder != nil && u.holdsFunc[holder] && !u.holdsOther[holder] {
		return ""
	}
	methods := []types.Object{selection.Obj()}
	if abstract := interfaceOf(selection); abstract != nil {
		methods = u.implementations(abstract, selector.Sel.Name)
	}
	for _, method := range methods {
		if name := receiverInTime(method); name == "Ticker" || (name == "Timer" && u.hasChannelTimer) {
			return name + "." + method.Name()
		}
	}
	return ""
}

// interfaceOf returns the interface or the constraint through which a method is selected, or nil.
func interfaceOf(selection *types.Selection) *types.Interface {
	if direct, ok := selection.Recv().Underlying().(*types.Interface); ok {
		return direct
	}
	method, ok := selection.Obj().(*types.Func)
	if !ok || method.Signature().Recv() == nil {
		return nil
	}
	embedded, _ := method.Signature().Recv().Type().Underlying().(*types.Interface)
	return embedded
}

// implementations returns the method of each type in the student's code that implements an interface.
func (u *uses) implementations(abstract *types.Interface, name string) (methods []types.Object) {
	for _, t := range u.valueTypes {
		if method, _, _ := types.LookupFieldOrMethod(t, true, nil, name); method != nil && types.Satisfies(t, abstract) {
			methods = append(methods, method)
		}
	}
	return methods
}

// receiverInTime returns the name of the type of package time that declares a method, or "".
func receiverInTime(object types.Object) string {
	method, ok := object.(*types.Func)
	if !ok || !isOfTime(method, method.Name()) {
		return ""
	}
	pointer, ok := method.Signature().Recv().Type().(*types.Pointer)
	if !ok {
		return ""
	}
	return pointer.Elem().(*types.Named).Obj().Name()
}

func isOfTime(object types.Object, name string) bool {
	return object != nil && object.Name() == name && object.Pkg() != nil && object.Pkg().Path() == "time"
}
