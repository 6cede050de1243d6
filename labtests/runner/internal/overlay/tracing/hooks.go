// Package tracing edits a lab tree so that its tests record a trace.
package tracing

import (
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// HookPackage records what the copies of the tree's files tell it. No cgo comes
// with it.
const HookPackage = "pontoon.dev/inject/hook"

// hooked is its name in the edited files. Added code uses no other package-level names
// than those that start with "pontoon", and no predeclared ones, which a package may
// redeclare. It must compile with any go line, so it uses no generics.
const hooked = "pontoonhook"

// Options describe the run that is traced.
type Options struct {
	Label      string // names the Raft
	IsPontoon  bool   // the Raft records its own events
	OneProcess bool   // servers that are processes run in the process of the tests
}

// AddHooks makes the tree's files record what the harness does to the servers and receives from them,
// and what happens to each message. It returns a message for each kind of event whose place it cannot find.
func AddHooks(plan *rewrite.Plan, o Options) (untraced []string, err error) {
	labrpc, err := plan.Labrpc()
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{"tester1", "kvtest1"} {
		f, err := rewrite.KeepAll(filepath.Join(plan.Tree.Src, plan.Tree.Directory(dir)), "")
		if err == nil && len(f.Kept) > 0 {
			f.Name = strings.TrimSuffix(rewrite.PackageOf(filepath.Join(f.Dir, f.Kept[0])), "_test")
			plan.Include(f)
		}
	}
	if plan.RaftFiles != nil && !parse(plan.RaftFiles, plan.Tree).traceRaft(o) {
		untraced = append(untraced, "no rule of Raft will be checked, because package raft has no constructor that takes the peers, the server's ID and applyCh, as the lab's Make does")
	}
	untraced = append(untraced, parse(labrpc, plan.Tree).traceNetwork(plan.Tree.Processes(), o.OneProcess)...)
	traceClerk(plan)
	for _, f := range plan.Packages() {
		p := parse(f, plan.Tree)
		if f != labrpc {
			p.traceHarness(o.Label)
		}
		p.ImportWhereUsed(hooked, HookPackage)
	}
	return untraced, nil
}

// parsed adds this package's edits to a parsed package.
type parsed struct {
	*rewrite.Parsed
	tree *labtree.Tree
}

func parse(f *rewrite.Files, tree *labtree.Tree) *parsed { return &parsed{f.Parse(), tree} }
