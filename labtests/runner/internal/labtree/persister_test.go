package labtree

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAPersisterThatVisiblyCopiesIsTrusted(t *testing.T) {
	const source = "package raft\nfunc clone(b []byte) []byte { %s }\nfunc (p *Persister) Save(state, snap []byte) { %s }\n"
	const appends, both = "return append([]byte{}, b...)", "p.state, p.snap = clone(state), clone(snap)"
	for _, c := range []struct {
		clone, save string
		want        bool
	}{
		{appends, both, true},
		{"c := make([]byte, len(b)); copy(c, b); return c", both, true},
		{"return b", both, false},
		{"return append(b[:0], b...)", both, false},
		{appends, "p.state, p.snap = clone(state), snap", false},
		{appends, both + "; p.history = append(p.history, state)", false},
		{appends, "go func() { " + both + " }()", false},
		{appends, "p.write(state, snap)", false},
		{appends, both + "}\nfunc (p *Persister) SaveRaftState(s []byte) { p.state = s", false},
	} {
		tree := &Tree{Raft: t.TempDir()}
		if tree.PersisterCopies() {
			t.Error("a missing persister is trusted")
		}
		err := os.WriteFile(filepath.Join(tree.Raft, "persister.go"), fmt.Appendf(nil, source, c.clone, c.save), 0o666)
		if got := tree.PersisterCopies(); err != nil || got != c.want {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}
