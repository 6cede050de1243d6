package replace

import (
	"fmt"
	"go/ast"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// initializer is code that runs at the start although nothing names it: a func init, or var _ = f().
type initializer struct {
	loan
	from  *lender
	names map[string]bool // that it uses, also through the student's functions
}

// position returns the initializer's directory, file and line, such as raft/util.go:30.
func (in initializer) position(dir string) string {
	at := in.from.set.Position(in.node.Pos())
	return fmt.Sprintf("%s/%s:%d", filepath.Base(dir), at.Filename, at.Line)
}

// borrowInits finds each initializer that uses a borrowed variable or type, which it may set or register.
// With keepInit it copies those that will compile. It lists the others in SkippedInits.
func (f *sorter) borrowInits(lenders []*lender, harness, candidates []string) {
	waiting := initializers(lenders)
	for {
		borrowed := borrowedState(lenders) // a copied initializer can add to it
		i := slices.IndexFunc(waiting, func(in initializer) bool {
			return slices.ContainsFunc(borrowed, func(name string) bool { return in.names[name] })
		})
		if i < 0 {
			return
		}
		next := waiting[i]
		waiting = slices.Delete(waiting, i, i+1)
		isCopied := f.keepInit && f.tryInit(next, lenders, harness, candidates)
		if !isCopied {
			f.SkippedInits = append(f.SkippedInits, next.position(f.Dir))
		}
	}
}

// InitNotice explains why the init functions at these positions are left out by a command of labrun.
func InitNotice(positions []string, keepInit bool, command string) string {
	skipped := "your init code at " + strings.Join(positions, ", ") + " is left out with the code that is replaced"
	if keepInit {
		return skipped + ", because it may not compile there: set up your helpers in an init function of their own"
	}
	return skipped + ": to run it, use labrun " + command + " -keep-init"
}

var anyError = regexp.MustCompile(``)

// tryInit copies an initializer with the declarations that it needs. If they may not compile, it changes
// nothing and returns false.
func (f *sorter) tryInit(in initializer, lenders []*lender, harness, candidates []string) bool {
	texts, added := maps.Clone(f.Texts), slices.Clone(f.Added)
	lent := map[*lender][]loan{}
	for _, l := range lenders {
		lent[l] = l.lent
	}
	brokenFiles := len(f.complaints(harness, candidates, anyError))

	in.from.lent = append(in.from.lent, in.loan)
	f.addCopy(in.from)
	isComplete := f.borrowMissing(lenders, harness, candidates)
	for isComplete && f.borrowMethods(lenders) {
		isComplete = f.borrowMissing(lenders, harness, candidates)
	}
	usesLower := slices.ContainsFunc(lenders, func(l *lender) bool { return l.usesLowerPackage(l.lent[len(lent[l]):]) })
	if isComplete && !usesLower && len(f.complaints(harness, candidates, anyError)) <= brokenFiles {
		return true
	}
	f.Texts, f.Added = texts, added
	for l, loans := range lent {
		l.lent = loans
	}
	return false
}

// borrowMethods adds the methods that borrowed types have in other files, and reports whether there were any.
// An imported package may need them, which the type check cannot see.
func (f *sorter) borrowMethods(lenders []*lender) (added bool) {
	for _, name := range borrowedState(lenders) {
		for _, l := range lenders {
			if methods := l.methods(name); len(methods) > 0 && !slices.Contains(l.lent, methods[0]) {
				l.lent = append(l.lent, methods...)
				f.addCopy(l)
				added = true
			}
		}
	}
	return added
}

// usesLowerPackage reports whether declarations use a package that Pontoon may replace too, without the name they need.
func (l *lender) usesLowerPackage(loans []loan) bool {
	used := map[string]bool{}
	for _, loan := range loans {
		loan.addQualifiers(used)
	}
	lower := []string{"raft", "rsm", "kvraft", "kvsrv", "shardmaster", "shardctrler", "shardgrp"}
	for _, spec := range l.file.Imports {
		if spec.Name != nil && used[spec.Name.Name] {
			dir := path.Base(strings.Trim(spec.Path.Value, `"`))
			used[strings.TrimSuffix(dir, "1")] = true // raft1 has package raft
		}
	}
	return slices.ContainsFunc(lower, func(name string) bool { return used[name] })
}

// borrowedState returns the names of the variables and types that were lent.
func borrowedState(lenders []*lender) []string {
	var names []string
	for _, l := range lenders {
		for _, loan := range l.lent {
			switch spec := loan.node.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// initializers returns the lenders' initializers, in the order of the source.
func initializers(lenders []*lender) []initializer {
	var all []initializer
	functions := map[string][]ast.Node{} // and methods, by name
	for _, l := range lenders {
		for _, decl := range l.file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && !isInit(fn) {
				functions[fn.Name.Name] = append(functions[fn.Name.Name], fn)
			}
			for _, loan := range initsIn(decl) {
				all = append(all, initializer{loan, l, map[string]bool{}})
			}
		}
	}
	for _, in := range all {
		addUsedNames(in.names, in.node, functions)
	}
	return all
}

func isInit(fn *ast.FuncDecl) bool { return fn.Recv == nil && fn.Name.Name == "init" }

func initsIn(decl ast.Decl) (inits []loan) {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if isInit(decl) {
			inits = append(inits, loan{"", decl})
		}
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			if value, ok := spec.(*ast.ValueSpec); ok && isDiscardedCall(value) {
				inits = append(inits, loan{decl.Tok.String() + " ", spec})
			}
		}
	}
	return inits
}

// isDiscardedCall reports whether spec has the form _ = f(). With a type, it would only assert an interface.
func isDiscardedCall(spec *ast.ValueSpec) bool {
	if len(spec.Names) != 1 || len(spec.Values) != 1 || spec.Type != nil {
		return false
	}
	_, isCall := spec.Values[0].(*ast.CallExpr)
	return isCall && spec.Names[0].Name == "_"
}

// addUsedNames adds the identifiers in node, and in the functions that it names.
func addUsedNames(names map[string]bool, node ast.Node, functions map[string][]ast.Node) {
	for n := range ast.Preorder(node) {
		if ident, ok := n.(*ast.Ident); ok && !names[ident.Name] {
			names[ident.Name] = true
			for _, fn := range functions[ident.Name] {
				addUsedNames(names, fn, functions)
			}
		}
	}
}
