// Package pace edits a lab tree for virtual time. RPCs, loops and the linearizability checker take time,
// timers and clock readings behave like real ones, the times of a history are distinct, and the student's
// code gets scheduling points.
package pace

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// Apply makes the edits. The package to test must also get the entry point of package virtual.
func Apply(plan *rewrite.Plan) error {
	stamped := stampHistories(plan)
	adaptToClock(plan, stamped)
	markTimeLimits(plan)
	if !plan.Tree.OfRaft() {
		paceChecker(plan)
	}
	f, err := plan.Labrpc()
	if err != nil {
		return err
	}
	for _, name := range f.Kept {
		text, err := f.Read(name)
		if err != nil {
			return err
		}
		clause, body, end, method, err := callBody(filepath.Join(f.Dir, name), text)
		if err != nil {
			return err
		}
		if method == "" {
			continue
		}
		call := fmt.Sprintf("%s.CallFrom(%s, %s, %q)", clockName, end, method, raftType(plan))
		if strings.HasPrefix(plan.Tree.Name(), "kvsrv") {
			call = clockName + ".CallWithoutRaft()"
		}
		f.Import(name, clause, clockName, virtual.ClockPackage)
		startBlock(f, name, body, call)
		return nil
	}
	return errors.New("package labrpc in " + f.Dir + " has no method Call of ClientEnd: restore it, it is a part of the lab")
}

// parsed adds this package's edits to a parsed package.
type parsed struct{ *rewrite.Parsed }

func parse(f *rewrite.Files) *parsed { return &parsed{f.Parse()} }

// raftType is what the type of the servers' Raft is called, and so its RPCs. Since 2025 that is
// free.
func raftType(plan *rewrite.Plan) string {
	if plan.RaftFiles != nil && plan.Tree.Year >= 2025 {
		p := parse(plan.RaftFiles)
		for _, name := range p.Names() {
			for _, decl := range p.Syntax[name].Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok && fn.Name.Name == "PersistBytes" && rewrite.ReceiverOf(fn) != "" {
					return rewrite.ReceiverOf(fn)
				}
			}
		}
	}
	return "Raft"
}

// callBody returns the offsets of the end of the package clause and of the brace that opens
// ClientEnd.Call, and the names of its receiver and first parameter. They are "" if Call is in another file.
func callBody(name string, text []byte) (clause, body int, end, method string, err error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return 0, 0, "", "", fmt.Errorf("package labrpc does not compile: %w", err)
	}
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || rewrite.ReceiverOf(fn) != "ClientEnd" || fn.Name.Name != "Call" || fn.Body == nil {
			continue
		}
		if params := fn.Type.Params.List; len(params) > 0 && len(params[0].Names) > 0 && len(fn.Recv.List[0].Names) > 0 {
			return set.Position(file.Name.End()).Offset, set.Position(fn.Body.Lbrace).Offset, fn.Recv.List[0].Names[0].Name, params[0].Names[0].Name, nil
		}
	}
	return 0, 0, "", "", nil
}
