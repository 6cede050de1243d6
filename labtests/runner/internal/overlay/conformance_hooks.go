package overlay

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// entryName is the name of conformancePackage in the edited files.
const entryName = rewrite.Prefix + "entry"

// reportSavesAndLocks lets the scenarios crash a server after a save, and hold its goroutines before a lock.
func reportSavesAndLocks(files *rewrite.Files, persisterType string) {
	p := files.Parse()
	insert := func(file string, offset int, format, argument string) {
		p.Import(file, p.Offset(p.Syntax[file].Name.End()), entryName, conformancePackage)
		p.Insert(file, offset, fmt.Sprintf(format, entryName, argument))
	}
	p.EachFunction(func(file string, fn *ast.FuncDecl) {
		if persister := savingPersister(fn, persisterType); persister != "" {
			// The first deferred call runs last, when the persister is unlocked.
			insert(file, p.Offset(fn.Body.Lbrace)+1, " defer %s.Saved(%s);", persister)
		}
		ast.Inspect(fn, func(n ast.Node) bool {
			for _, statement := range statementsOf(n) {
				if raft := lockedRaft(p, statement); raft != "" {
					insert(file, p.Offset(statement.Pos()), "%s.Locking(%s); ", raft)
				}
			}
			return true
		})
	})
}

// savingPersister returns the name of the receiver if fn is a method that saves to the lab's persister.
func savingPersister(fn *ast.FuncDecl, persisterType string) string {
	if rewrite.ReceiverOf(fn) != persisterType || !strings.HasPrefix(fn.Name.Name, "Save") {
		return ""
	}
	if names := fn.Recv.List[0].Names; len(names) == 1 && names[0].Name != "_" {
		return names[0].Name
	}
	return ""
}

func statementsOf(n ast.Node) []ast.Stmt {
	switch n := n.(type) {
	case *ast.BlockStmt:
		return n.List
	case *ast.CaseClause:
		return n.Body
	case *ast.CommClause:
		return n.Body
	}
	return nil
}

// lockedRaft returns "rf" for a statement such as rf.mu.Lock(), and "" if it takes no lock within a Raft.
func lockedRaft(p *rewrite.Parsed, statement ast.Stmt) (raft string) {
	s, ok := statement.(*ast.ExprStmt)
	if !ok {
		return ""
	}
	call, ok := s.X.(*ast.CallExpr)
	if !ok || !slices.Contains([]string{"Lock", "RLock"}, labtree.CalledName(call)) {
		return ""
	}
	x := call.Fun
	for selector, ok := x.(*ast.SelectorExpr); ok; selector, ok = x.(*ast.SelectorExpr) {
		x = selector.X
		if isRaft(p.Info.TypeOf(x)) {
			raft = p.Source(x)
		}
	}
	// Only the fields of a local variable can be evaluated once more. A simulated process renames the others.
	root, _ := x.(*ast.Ident)
	if v, ok := p.Info.Uses[root].(*types.Var); !ok || v.Parent() == p.Pkg.Scope() {
		return ""
	}
	return raft
}

func isRaft(t types.Type) bool {
	pointer, ok := t.(*types.Pointer)
	return ok && types.NewMethodSet(pointer).Lookup(nil, "GetState") != nil
}
