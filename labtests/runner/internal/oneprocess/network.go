package oneprocess

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
)

// method is a function or method of package labrpc whose parameters all have names.
type method struct {
	*ast.FuncDecl
	file      *file
	self      string // the receiver's name
	signature *types.Signature
}

func (m method) param(i int) string { return m.signature.Params().At(i).Name() }

// withResult inserts a statement that runs when the method returns. It can use the method's
// one result as pontoonresult.
func (m method) withResult(statement string) {
	result := m.Type.Results.List[0]
	name := "pontoonresult"
	if len(result.Names) > 0 {
		name = result.Names[0].Name
	} else {
		m.file.insert(result.Pos(), "("+name+" ")
		m.file.insert(result.End(), ")")
	}
	m.file.prepend(m.Body, "defer func() { "+strings.ReplaceAll(statement, "pontoonresult", name)+" }()")
}

// find returns the first exported method of a type of labrpc that fits. An empty receiver
// finds a function.
func (l *loaded) find(receiver string, fits func(method) bool) (method, bool) {
	labrpc := l.packages[filepath.Join(l.Src, "labrpc")]
	if labrpc == nil {
		return method{}, false
	}
	for _, f := range labrpc.files {
		for _, decl := range f.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Body == nil || !fn.Name.IsExported() || receiverType(fn) != receiver || l.info.Defs[fn.Name] == nil {
				continue
			}
			m := method{FuncDecl: fn, file: f, signature: l.info.Defs[fn.Name].Type().(*types.Signature)}
			variables := slices.Collect(m.signature.Params().Variables())
			if self := m.signature.Recv(); self != nil {
				m.self, variables = self.Name(), append(variables, self)
			}
			if !slices.ContainsFunc(variables, func(v *types.Var) bool { return v.Name() == "" || v.Name() == "_" }) && fits(m) {
				return m, true
			}
		}
	}
	return method{}, false
}

// typeList prints the types of a tuple without their packages, as in "[]byte bool".
func typeList(tuple *types.Tuple) string {
	var all []string
	for v := range tuple.Variables() {
		all = append(all, types.TypeString(v.Type(), func(*types.Package) string { return "" }))
	}
	return strings.Join(all, " ")
}

// encodedReply is the result of every function that handles an encoded request.
const encodedReply = "[]byte bool"

// takesHandler reports whether a method's first parameter handles encoded requests.
func takesHandler(m method) bool {
	if m.signature.Params().Len() == 0 || m.signature.Results().Len() > 0 {
		return false
	}
	handler, ok := m.signature.Params().At(0).Type().Underlying().(*types.Signature)
	return ok && typeList(handler.Results()) == encodedReply
}

// named fits a method that has a name, a parameter, and so many results.
func named(name string, results int) func(method) bool {
	return func(m method) bool {
		return m.Name.Name == name && m.signature.Params().Len() > 0 && m.signature.Results().Len() == results
	}
}

// connectNetwork connects the servers directly to the tester's network. The methods that
// all years have are found by name, and the methods for processes by their signatures.
func (l *loaded) connectNetwork() (err error) {
	need := func(receiver, what string, fits func(method) bool) method {
		m, ok := l.find(receiver, fits)
		if !ok && err == nil {
			err = misfit("package labrpc has no %s", what)
		}
		return m
	}
	call := need("ClientEnd", "method ClientEnd.Call", named("Call", 1))
	makeEnd := need("Network", "method Network.MakeEnd", named("MakeEnd", 1))
	makeService := need("", "function MakeService", named("MakeService", 1))
	addService := need("Server", "method Server.AddService", named("AddService", 0))
	setCall := need("ClientEnd", "method that redirects a ClientEnd, like SetCall", takesHandler)
	setDispatch := need("Server", "method that redirects a Server, like SetDispatch", takesHandler)
	dispatch := need("Server", "method by which a Server handles an encoded request, like Dispatch", func(m method) bool { return dispatchArguments(m) != "" })
	if err != nil {
		return err
	}
	call.file.prepend(call.Body, fmt.Sprintf("%[1]s.Check(); defer %[1]s.Check()", imported))
	makeEnd.file.prepend(makeEnd.Body, fmt.Sprintf("if pontoonend, pontoonok := %s.TestersEnd(%s).(*ClientEnd); pontoonok { return pontoonend }", imported, makeEnd.param(0)))
	makeEnd.withResult(fmt.Sprintf("%s.NewEnd(%s, pontoonresult)", imported, makeEnd.param(0)))
	makeService.withResult(fmt.Sprintf("%s.NewService(pontoonresult, %s, %t)", imported, makeService.param(0), l.Library != ""))
	addService.file.prepend(addService.Body, fmt.Sprintf("defer %s.AddService(%s, func(pontoonmethod string, pontoonargs []byte) ([]byte, bool) { return %s.%s(%s) })",
		imported, addService.param(0), addService.self, dispatch.Name.Name, dispatchArguments(dispatch)))
	setCall.file.prepend(setCall.Body, fmt.Sprintf("if %s.Connected(%s) { return }", imported, setCall.self))
	setDispatch.file.prepend(setDispatch.Body, fmt.Sprintf("%[2]s = %[1]s.Route(%[2]s)", imported, setDispatch.param(0)))
	return nil
}

// dispatchArguments returns the arguments with which m handles pontoonmethod and pontoonargs,
// or "" if it is no such method. Other parameters only label the request, and get zero values.
func dispatchArguments(m method) string {
	if typeList(m.signature.Results()) != encodedReply {
		return ""
	}
	texts := strings.Count(typeList(m.signature.Params()), "string")
	var arguments []string
	for _, field := range m.Type.Params.List {
		for _, name := range field.Names {
			argument := "*new(" + m.file.source(field.Type) + ")"
			switch t := types.ExprString(field.Type); {
			case t == "[]byte":
				argument = "pontoonargs"
			case t == "string" && (texts == 1 || strings.Contains(strings.ToLower(name.Name), "meth")):
				argument = "pontoonmethod"
			}
			arguments = append(arguments, argument)
		}
	}
	all := strings.Join(arguments, ", ")
	if strings.Count(all, "pontoonargs") != 1 || strings.Count(all, "pontoonmethod") != 1 {
		return ""
	}
	return all
}
