package etcd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// What one Raft has stored, the other goes on with, again and again.
func TestStorageIsInterchangeable(t *testing.T) {
	w := &world{T: t, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
	var want []string
	for i := range 6 {
		w.newRaft = newPontoon
		if i%2 == 1 {
			w.newRaft = newOwn
		}
		p := w.start(1, true)
		if i == 0 {
			w.must(p.Bootstrap([]Peer{{ID: 1}}))
		}
		w.settle()
		w.must(p.Campaign())
		w.settle()
		command := fmt.Sprint("command ", i)
		w.must(p.Propose([]byte(command)))
		w.settle()
		want = append(want, fmt.Sprintf("%d/%d EntryNormal %x", i+2, 2*i+3, command))
		got := slices.DeleteFunc(slices.Clone(p.log[1:]), func(line string) bool { return strings.HasSuffix(line, " ") })
		if !slices.Equal(got, want) {
			t.Fatalf("run %d applied %q, not %q", i, got, want)
		}
	}
}
