package overlay

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

// Pace edits the tree for virtual time, so that RPCs, loops and the linearizability checker
// take time, and timers and clock readings behave like real ones. The package to test must
// get the entry point too.
func (o *Overlay) Pace() error {
	o.adaptToClock()
	o.markTimeLimits()
	o.traceLines()
	if !o.Tree.OfRaft() {
		o.paceChecker()
	}
	f, err := o.labrpcFiles()
	if err != nil {
		return err
	}
	for _, name := range f.Kept {
		text, err := f.read(name)
		if err != nil {
			return err
		}
		clause, body, method, err := callBody(filepath.Join(f.Dir, name), text)
		if err != nil {
			return err
		}
		if method == "" {
			continue
		}
		call := fmt.Sprintf("%s.Call(%s, %q)", clockName, method, o.raftType())
		if strings.HasPrefix(o.Tree.Name(), "kvsrv") {
			call = clockName + ".CallWithoutRaft()"
		}
		f.importClock(name, clause)
		f.startBlock(name, body, call)
		return nil
	}
	return errors.New("package labrpc in " + f.Dir + " has no method Call of ClientEnd: restore it, it is a part of the lab")
}

// raftType is what the type of the servers' Raft is called, and so its RPCs. Since 2025 that is
// free.
func (o *Overlay) raftType() string {
	if o.raft != nil && o.Tree.Year >= 2025 {
		p := o.raft.parse()
		for _, name := range p.names() {
			for _, decl := range p.files[name].Decls {
				if fn, ok := decl.(*ast.FuncDecl); ok && fn.Name.Name == "PersistBytes" && receiverOf(fn) != "" {
					return receiverOf(fn)
				}
			}
		}
	}
	return "Raft"
}

// labrpcFiles are those of the tree's package labrpc.
func (o *Overlay) labrpcFiles() (*Files, error) {
	if o.labrpc == nil {
		f, err := keepAll(filepath.Join(o.Tree.Src, "labrpc"), "labrpc")
		if err != nil {
			return nil, err
		}
		o.labrpc = f
	}
	return o.labrpc, nil
}

// callBody returns the offsets of the end of the package clause and of the brace that opens
// ClientEnd.Call, and the name of its first parameter. The name is "" if Call is in another file.
func callBody(name string, text []byte) (clause, body int, method string, err error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return 0, 0, "", fmt.Errorf("package labrpc does not compile: %w", err)
	}
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv == nil || fn.Name.Name != "Call" || fn.Body == nil {
			continue
		}
		receiver := fn.Recv.List[0].Type
		if star, ok := receiver.(*ast.StarExpr); ok {
			receiver = star.X
		}
		if ident, ok := receiver.(*ast.Ident); !ok || ident.Name != "ClientEnd" {
			continue
		}
		if params := fn.Type.Params.List; len(params) > 0 && len(params[0].Names) > 0 {
			return set.Position(file.Name.End()).Offset, set.Position(fn.Body.Lbrace).Offset, params[0].Names[0].Name, nil
		}
	}
	return 0, 0, "", nil
}
