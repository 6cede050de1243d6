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

// borrowInits decides about the initializers of a package that has lent declarations, which any of them may
// set up. With keepInit it copies those that will compile. It lists the others.
func (f *sorter) borrowInits(lenders []*lender, harness, candidates []string) {
	if !slices.ContainsFunc(lenders, func(l *lender) bool { return len(l.lent) > 0 }) {
		return
	}
	if !f.keepInit {
		defer f.checkpoint(lenders)()
	}
	for _, l := range lenders {
		for _, initializer := range l.initializers() {
			at := l.set.Position(initializer.node.Pos())
			position := fmt.Sprintf("%s/%s:%d", filepath.Base(f.Dir), at.Filename, at.Line)
			isCopied := f.tryInit(l, initializer, lenders, harness, candidates)
			switch {
			case !isCopied:
				f.Inits.Rejected = append(f.Inits.Rejected, position)
			case !f.keepInit:
				f.Inits.Skipped = append(f.Inits.Skipped, position)
			}
		}
	}
}

// checkpoint returns a function that undoes all later borrowing.
func (f *sorter) checkpoint(lenders []*lender) (undo func()) {
	texts, added := maps.Clone(f.Texts), slices.Clone(f.Added)
	lent := loansOf(lenders)
	return func() {
		f.Texts, f.Added = texts, added
		for l, loans := range lent {
			l.lent = loans
		}
	}
}

func loansOf(lenders []*lender) map[*lender][]loan {
	lent := map[*lender][]loan{}
	for _, l := range lenders {
		lent[l] = l.lent
	}
	return lent
}

var anyError = regexp.MustCompile(``)

// tryInit copies an initializer with the declarations that it needs. If they may not compile, it changes
// nothing and returns false.
func (f *sorter) tryInit(from *lender, initializer loan, lenders []*lender, harness, candidates []string) bool {
	undo, before := f.checkpoint(lenders), loansOf(lenders)
	brokenFiles := len(f.complaints(harness, candidates, anyError))

	from.lent = append(from.lent, initializer)
	f.addCopy(from)
	isComplete := f.borrowMissing(lenders, harness, candidates)
	for isComplete && f.borrowMethods(lenders) {
		isComplete = f.borrowMissing(lenders, harness, candidates)
	}
	usesLower := slices.ContainsFunc(lenders, func(l *lender) bool { return l.usesLowerPackage(l.lent[len(before[l]):]) })
	if isComplete && !usesLower && len(f.complaints(harness, candidates, anyError)) <= brokenFiles {
		return true
	}
	undo()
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

// initializers returns the code that runs at the start although nothing names it: each func init and var _ = f().
func (l *lender) initializers() (all []loan) {
	for _, decl := range l.file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil && decl.Name.Name == "init" {
				all = append(all, loan{"", decl})
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if value, ok := spec.(*ast.ValueSpec); ok && isDiscardedCall(value) {
					all = append(all, loan{decl.Tok.String() + " ", spec})
				}
			}
		}
	}
	return all
}

// isDiscardedCall reports whether spec has the form _ = f(). With a type, it would only assert an interface.
func isDiscardedCall(spec *ast.ValueSpec) bool {
	if len(spec.Names) != 1 || len(spec.Values) != 1 || spec.Type != nil {
		return false
	}
	_, isCall := spec.Values[0].(*ast.CallExpr)
	return isCall && spec.Names[0].Name == "_"
}
