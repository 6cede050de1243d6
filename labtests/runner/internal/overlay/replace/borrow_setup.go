package replace

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// withoutSetup names something that code in mayRun uses and whose setup may be left out, or returns "".
// The tests use the names in alwaysUsed unconditionally.
func withoutSetup(lenders []*lender, skipped []initializer, mayRun, alwaysUsed map[string]bool) string {
	uses, all := findVariableUses(lenders), initializers(lenders)
	for _, in := range all {
		uses.addSharedSetup(lenders, in)
	}
	for _, name := range borrowedState(lenders) {
		usesName := func(in initializer) bool { return in.names[name] }
		mayLackSetup := uses.mayLackSetup(name, slices.ContainsFunc(all, usesName), alwaysUsed[name])
		if mayRun[name] && (mayLackSetup || slices.ContainsFunc(skipped, usesName)) {
			return name
		}
	}
	if uses.mayLackDirectory(mayRun) {
		return "a directory"
	}
	return ""
}

// variableUses records, by name, what the student's code does with the borrowed variables.
type variableUses struct {
	variables   map[string]*ast.ValueSpec // whose initial value may need setup
	definitions map[string]ast.Expr       // of the borrowed types
	assigned    map[string]bool           // by copied code, with a value that is not a container
	reassigned  map[string]bool           // by code that is left out
	leftOut     map[string]bool           // named by code that is left out
	acceptsNil  map[string]bool           // types for which a method or function may accept a nil pointer
}

func findVariableUses(lenders []*lender) variableUses {
	u := variableUses{
		variables:   map[string]*ast.ValueSpec{},
		definitions: map[string]ast.Expr{},
		assigned:    map[string]bool{},
		reassigned:  map[string]bool{},
		leftOut:     map[string]bool{},
		acceptsNil:  map[string]bool{},
	}
	for _, l := range lenders {
		copied := map[ast.Node]bool{}
		for _, loan := range l.lent {
			copied[loan.node] = true
			u.addCopied(loan.node)
		}
		ast.Inspect(l.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				u.leftOut[n.Name] = true
			case *ast.AssignStmt:
				addTargets(u.reassigned, n)
			}
			return !copied[n]
		})
	}
	return u
}

func (u variableUses) addCopied(node ast.Node) {
	for _, assignment := range assignments(node) {
		if !slices.ContainsFunc(assignment.Rhs, isContainer) {
			addTargets(u.assigned, assignment)
		}
	}
	switch spec := node.(type) {
	case *ast.FuncDecl:
		u.addGuardedTypes(spec.Recv, spec.Body)
		u.addGuardedTypes(spec.Type.Params, spec.Body)
	case *ast.TypeSpec:
		u.definitions[spec.Name.Name] = spec.Type
	case *ast.ValueSpec:
		if !slices.ContainsFunc(spec.Values, needsNoSetup) {
			for _, name := range spec.Names {
				u.variables[name.Name] = spec
			}
		}
	}
}

// addSharedSetup records the assignments of functions that both an initializer and left-out code call,
// because the initializer's call may be conditional.
func (u variableUses) addSharedSetup(lenders []*lender, in initializer) {
	for _, l := range lenders {
		for _, loan := range l.lent {
			if fn, ok := loan.node.(*ast.FuncDecl); ok && !isInit(fn) && in.names[fn.Name.Name] && u.leftOut[fn.Name.Name] {
				addTargets(u.reassigned, assignments(fn)...)
			}
		}
	}
}

// mayLackSetup decides whether a variable may depend on code that is left out, such as the student's Make.
func (u variableUses) mayLackSetup(name string, isUsedByInit, isAlwaysUsed bool) bool {
	spec, isVariable := u.variables[name]
	switch {
	case !isVariable || !u.leftOut[name] && !u.reassigned[name]:
		return false
	case !isUsedByInit || !u.assigned[name] || u.reassigned[name]:
		return true
	case isAlwaysUsed && u.panicsWithoutInit(spec):
		return false
	}
	return u.mayHaveParts(spec.Type)
}

// mayLackDirectory reports whether code in mayRun writes a file, while only left-out code creates a directory.
func (u variableUses) mayLackDirectory(mayRun map[string]bool) bool {
	createsDirectory := func(names map[string]bool) bool { return names["Mkdir"] || names["MkdirAll"] }
	writesFile := mayRun["Create"] || mayRun["OpenFile"] || mayRun["WriteFile"]
	return writesFile && createsDirectory(u.leftOut) && !createsDirectory(mayRun)
}

// addGuardedTypes records the types of the parameters, or of the receiver, for which body may accept nil.
func (u variableUses) addGuardedTypes(parameters *ast.FieldList, body *ast.BlockStmt) {
	if parameters == nil || body == nil {
		return
	}
	for _, parameter := range parameters.List {
		for _, name := range parameter.Names {
			if branchesBeforeFieldAccess(body, name.Name) {
				u.acceptsNil[types.ExprString(parameter.Type)] = true
			}
		}
	}
}

// branchesBeforeFieldAccess reports whether body may skip its first access to a field of a variable.
func branchesBeforeFieldAccess(body *ast.BlockStmt, variable string) bool {
	isCalled, isConditional := map[ast.Node]bool{}, map[ast.Node]bool{}
	for n := range ast.Preorder(body) {
		if _, isBlock := n.(*ast.BlockStmt); isBlock && n != body || isConditional[n] {
			return true
		}
		switch n := n.(type) {
		case *ast.CallExpr:
			isCalled[n.Fun] = true
		case *ast.BinaryExpr:
			isConditional[n.Y] = n.Op == token.LAND || n.Op == token.LOR
		case *ast.SelectorExpr:
			if types.ExprString(n.X) == variable && !isCalled[n] {
				return false
			}
		}
	}
	return false
}

// panicsWithoutInit reports whether a variable starts as a nil pointer that the copied code does not expect.
func (u variableUses) panicsWithoutInit(spec *ast.ValueSpec) bool {
	_, isPointer := spec.Type.(*ast.StarExpr)
	return isPointer && len(spec.Values) == 0 && !u.acceptsNil[types.ExprString(spec.Type)]
}

// needsNoSetup recognizes an initial value such as 1, true or log.New(…).
func needsNoSetup(value ast.Expr) bool {
	switch value := value.(type) {
	case *ast.BasicLit:
		return true
	case *ast.Ident:
		return value.Name == "true" || value.Name == "false"
	case *ast.CallExpr:
		_, isQualified := value.Fun.(*ast.SelectorExpr)
		return isQualified
	}
	return false
}

// mayHaveParts reports whether the student's code may fill a variable of this type, which is nil if it is inferred.
// Basic types, functions and imported types such as *log.Logger count as complete once they are assigned.
func (u variableUses) mayHaveParts(declared ast.Expr) bool {
	switch declared := declared.(type) {
	case *ast.FuncType, *ast.SelectorExpr:
		return false
	case *ast.StarExpr:
		return u.mayHaveParts(declared.X)
	case *ast.Ident:
		return !isBasicType(declared) && !isBasicType(u.definitions[declared.Name])
	}
	return true
}

func isBasicType(declared ast.Expr) bool {
	ident, ok := declared.(*ast.Ident)
	return ok && ident.Name != "any" && types.Universe.Lookup(ident.Name) != nil
}

// isContainer recognizes a new map, slice or struct, or log.New(nil, …), which other code may still have to fill.
func isContainer(value ast.Expr) bool {
	switch value := value.(type) {
	case *ast.CompositeLit:
		return true
	case *ast.UnaryExpr:
		return isContainer(value.X)
	case *ast.CallExpr:
		function := types.ExprString(value.Fun)
		wrapsNil := len(value.Args) > 0 && types.ExprString(value.Args[0]) == "nil"
		return function == "make" || function == "new" || wrapsNil
	}
	return false
}

func assignments(node ast.Node) []*ast.AssignStmt {
	var found []*ast.AssignStmt
	for n := range ast.Preorder(node) {
		if assignment, ok := n.(*ast.AssignStmt); ok {
			found = append(found, assignment)
		}
	}
	return found
}

// addTargets adds the variables that the statements assign as a whole with =.
func addTargets(names map[string]bool, statements ...*ast.AssignStmt) {
	for _, assignment := range statements {
		for _, target := range assignment.Lhs {
			if ident, ok := target.(*ast.Ident); ok && assignment.Tok == token.ASSIGN {
				names[ident.Name] = true
			}
		}
	}
}
