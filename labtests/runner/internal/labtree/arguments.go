package labtree

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/format"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// Argument is an argument of Make, for the commands that start a Raft without its harness.
type Argument struct {
	Role Role
	// New is the source of a func(me int) interface{} in package raft that returns a persister or an additional
	// argument. If it is empty, the argument is a zero value, or for a persister a pointer to one.
	New     string
	Imports []string // the import declarations that New needs
	Unknown string   // the harness's expression, if it depends on the harness's variables
}

// readArguments reads what the harness passes to Make. It needs t.Make.
func (t *Tree) readArguments(h *harness) {
	t.Arguments = nil
	file, call := h.callOfMake()
	if at := indexOf(t.Make, ApplyCh); call != nil && at < len(call.Args) {
		t.ReadsEarly = file.acceptsSendsBefore(call, call.Args[at])
	}
	for i, p := range t.Make {
		isVariadic := strings.HasPrefix(p.Type, "...")
		switch {
		case p.Role == Storage:
			t.Arguments = append(t.Arguments, t.newPersister(h))
		case p.Role != Other:
			t.Arguments = append(t.Arguments, Argument{Role: p.Role})
		case call == nil || i >= len(call.Args):
			if !isVariadic {
				t.Arguments = append(t.Arguments, Argument{Role: Other, Unknown: p.Name})
			}
		case !isVariadic:
			t.Arguments = append(t.Arguments, t.additional(file, call, call.Args[i], false))
		case !call.Ellipsis.IsValid():
			for _, value := range call.Args[i:] {
				if optional := t.additional(file, call, value, true); optional.New != "" {
					t.Arguments = append(t.Arguments, optional)
				}
			}
		}
	}
}

// acceptsSendsBefore reports whether a channel variable has a buffer, or a goroutine that uses it, before a call.
func (f sourceFile) acceptsSendsBefore(call *ast.CallExpr, channel ast.Expr) bool {
	variable, ok := channel.(*ast.Ident)
	if !ok || variable.Obj == nil {
		return false
	}
	if declaration, ok := variable.Obj.Decl.(*ast.AssignStmt); ok {
		if made, ok := declaration.Rhs[0].(*ast.CallExpr); ok && CalledName(made) == "make" && len(made.Args) == 2 {
			return true
		}
	}
	for node := range ast.Preorder(f.File) {
		if start, ok := node.(*ast.GoStmt); ok && start.End() < call.Pos() {
			for inner := range ast.Preorder(start) {
				if ident, ok := inner.(*ast.Ident); ok && ident.Obj == variable.Obj {
					return true
				}
			}
		}
	}
	return false
}

// additional repeats an argument of the harness's call, unless it uses a local variable other than the server's index.
// Make works without an optional one, so that must not use the package's declarations either, which may need a set-up.
func (t *Tree) additional(f sourceFile, call *ast.CallExpr, value ast.Expr, isOptional bool) Argument {
	unknown := Argument{Role: Other, Unknown: types.ExprString(value)}
	argument, me := Argument{Role: Other}, "_"
	index := call.Args[indexOf(t.Make, Me)]
	isInt := t.Make[indexOf(t.Make, Me)].Type == "int"
	if conversion, ok := index.(*ast.CallExpr); ok && len(conversion.Args) == 1 && t.isInteger(types.ExprString(conversion.Fun)) {
		index, isInt = conversion.Args[0], true
	}
	if ident, ok := index.(*ast.Ident); ok && isInt {
		me = ident.Name
	}
	for node := range ast.Preorder(value) {
		ident, ok := node.(*ast.Ident)
		if !ok || ident.Name == me {
			continue
		}
		isUnresolved := slices.Contains(f.Unresolved, ident)
		if imported := f.importNamed(ident.Name); isUnresolved && imported != "" {
			if f.isExternal() && path.Base(imported) == path.Base(t.Raft) {
				return unknown // the package cannot import itself
			}
			argument.Imports = append(argument.Imports, fmt.Sprintf("%s %q", ident.Name, imported))
			continue
		}
		isGlobal := ident.Obj != nil && f.Scope.Lookup(ident.Name) == ident.Obj
		isLocal := ident.Obj != nil && !isGlobal && (ident.Obj.Pos() < value.Pos() || ident.Obj.Pos() >= value.End())
		isOfPackage := (isGlobal || isUnresolved) && types.Universe.Lookup(ident.Name) == nil
		if isLocal || (isOfPackage && (isOptional || f.isExternal())) {
			return unknown
		}
	}
	var text strings.Builder
	if err := format.Node(&text, token.NewFileSet(), value); err != nil {
		return unknown
	}
	argument.New = fmt.Sprintf("func(%s int) interface{} { return %s }", me, &text)
	return argument
}

func (t *Tree) isInteger(typ string) bool { return integer.MatchString(cmp.Or(t.underlying[typ], typ)) }

// newPersister finds the function without parameters that creates a persister: MakePersister, or else one of its type.
func (t *Tree) newPersister(h *harness) Argument {
	const form = "func(int) interface{} { return %s() }"
	dir := t.Directory("tester1")
	imported := t.parseLibrary(dir)
	for _, isWanted := range []func(*ast.FuncDecl) bool{
		func(fn *ast.FuncDecl) bool { return fn.Name.Name == "MakePersister" },
		func(fn *ast.FuncDecl) bool {
			return slices.Contains(t.persisters, baseName(Variables(fn.Type.Results)[0].Type))
		},
	} {
		if name := creatorIn(h.files, isWanted); name != "" {
			return Argument{Role: Storage, New: fmt.Sprintf(form, name)}
		}
		if name := creatorIn(imported, isWanted); ast.IsExported(name) && slices.Contains(t.labImports(t.Raft), dir) {
			spec := fmt.Sprintf("persisterpkg %q", path.Join(t.Import, dir))
			return Argument{Role: Storage, New: fmt.Sprintf(form, "persisterpkg."+name), Imports: []string{spec}}
		}
	}
	return Argument{Role: Storage}
}

// creatorIn returns the name of the first wanted function that has no parameter and one result, or "".
func creatorIn(files []sourceFile, isWanted func(*ast.FuncDecl) bool) string {
	for _, f := range files {
		for _, fn := range f.functions("") {
			if !f.isExternal() && fn.Type.Params.NumFields() == 0 && fn.Type.Results.NumFields() == 1 && isWanted(fn) {
				return fn.Name.Name
			}
		}
	}
	return ""
}

// ArgumentsSource returns the import declarations and the elements of a Go literal with t.Arguments. Its element
// type has the fields Role and New.
func (t *Tree) ArgumentsSource() (imports []string, elements string) {
	for _, a := range t.Arguments {
		imports = append(imports, a.Imports...)
		if a.New == "" {
			elements += fmt.Sprintf("{Role: %q}, ", a.Role)
		} else {
			elements += fmt.Sprintf("{Role: %q, New: %s}, ", a.Role, a.New)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(imports))), elements
}

// UnknownArguments returns a sentence for each argument of Make that only the harness can compute.
func (t *Tree) UnknownArguments() (notices []string) {
	for _, a := range t.Arguments {
		if a.Unknown != "" {
			notices = append(notices, fmt.Sprintf("Make gets a zero value in place of %s, which only the harness can compute", a.Unknown))
		}
	}
	return notices
}
