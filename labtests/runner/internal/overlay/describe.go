package overlay

import (
	"go/ast"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Describe says in one clause what becomes of the tree's files.
func (o *Overlay) Describe() string {
	who := o.Raft.Label()
	switch {
	case o.Raft.Own():
		return "all files are the checkout's own"
	case o.Tree.OfRaft():
		text := who + " replaces " + strings.Join(o.plan.Tested.Replaced(), " and ")
		if len(o.plan.Tested.Hidden) > 0 {
			text += ", left out: " + strings.Join(o.plan.Tested.Hidden, " ")
		}
		return text
	}
	standing := map[string][]string{} // by who stands in
	var kept strings.Builder
	for _, f := range o.plan.TestedAndBelow() {
		by := "Pontoon"
		if f == o.plan.RaftFiles {
			by = who
		}
		if f.Own {
			kept.WriteString(", package " + f.Name + " is the checkout's own")
		} else {
			standing[by] = append(standing[by], strings.Join(f.Replaced(), " and ")+" of package "+f.Name)
		}
	}
	var clauses []string
	for _, by := range slices.Sorted(maps.Keys(standing)) {
		clauses = append(clauses, by+" replaces "+strings.Join(standing[by], ", "))
	}
	return strings.TrimPrefix(strings.Join(clauses, ", ")+kept.String(), ", ")
}

// With is how a package is compiled: with Pontoon in it, or as it is.
func (o *Overlay) With() string {
	if o.Raft.Own() {
		return "as it is"
	}
	return "with " + o.Raft.Label() + " in it"
}

// RaftMentions reports whether an identifier occurs in the Raft under test.
func (o *Overlay) RaftMentions(name string) bool {
	if o.plan.RaftFiles == nil {
		return false
	}
	found := false
	for _, file := range o.plan.RaftFiles.Parse().Syntax {
		ast.Inspect(file, func(n ast.Node) bool {
			ident, ok := n.(*ast.Ident)
			found = found || ok && ident.Name == name
			return !found
		})
	}
	return found
}

// IgnoresRaftFile reports whether Pontoon's adapter replaces a raft.go with other contents.
func (o *Overlay) IgnoresRaftFile() bool {
	return o.plan.RaftFiles != nil && replace.IgnoresRaftFile(o.plan.RaftFiles)
}

// Inits returns the student's init functions that are left out although helpers of their package stay.
func (o *Overlay) Inits() rewrite.Inits { return o.plan.Inits() }
