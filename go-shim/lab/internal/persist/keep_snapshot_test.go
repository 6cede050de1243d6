package persist

import (
	"bytes"
	"strings"
	"testing"
)

func TestShortSnapshotsAreKeptInTheState(t *testing.T) {
	for name, c := range map[string]struct {
		snapshot string
		kept     bool
	}{
		"none":     {"", false},
		"short":    {"S", true},
		"longest":  {strings.Repeat("S", keptBytesMax), true},
		"too long": {strings.Repeat("S", keptBytesMax+1), false},
	} {
		p := &year2018{}
		save, err := NewSave(p, false)
		if err != nil {
			t.Fatal(err)
		}
		KeepSnapshot(save)([]byte("state"), []byte(c.snapshot), c.snapshot != "")
		if state, snapshot := resolveKept(p.state, p.snapshot); string(state) != "state" || string(snapshot) != c.snapshot {
			t.Errorf("%s: %q and %q", name, state, snapshot)
		}
		_, snapshot := resolveKept(p.state, nil)
		if got := string(snapshot) == c.snapshot; got != (c.kept || c.snapshot == "") {
			t.Errorf("%s: without the slot there is %q", name, snapshot)
		}
		// The slot goes first: it is never older than the copy.
		if _, snapshot := resolveKept(p.state, []byte("other")); string(snapshot) != "other" {
			t.Errorf("%s: %q instead of the slot's", name, snapshot)
		}
	}
	p := &year2018{}
	KeepSnapshot(func(state, _ []byte, _ bool) { p.state = state })(nil, []byte("snapshot"), true)
	for n := range p.state {
		if state, _ := resolveKept(p.state[:n], nil); !bytes.Equal(state, p.state[:n]) {
			t.Errorf("%d bytes of a record give %q", n, state)
		}
	}
}
