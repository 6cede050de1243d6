package passes

import (
	"strings"
	"testing"
)

func TestHarnessGoroutinesAreListedLast(t *testing.T) {
	var all []goroutine
	for _, place := range []string{"demux/demux.go:40", "demux/demux.go:40", "tester1/group.go:9", "tester1/group.go:9", "raft1/server.go:7", "raft1/server.go:7", "raft1/raft.go:5"} {
		all = append(all, goroutine{state: "sleep", frames: []frame{{"f", place}}})
	}
	if lines := groups(all); !strings.Contains(lines[0], "raft1/raft.go:5") {
		t.Errorf("got %q", lines)
	}
}
