package virtual

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestWarningAboutAnUnreadSnapshotIsANote(t *testing.T) {
	const cause = "the service takes snapshots only from applyCh"
	if source, err := os.ReadFile("../../../../go-shim/lab/delivery.go"); err != nil || !strings.Contains(string(source), cause) {
		t.Fatalf("package lab does not print %q: %v", cause, err)
	}
	const warning = "kvraft/server.go:7: " + cause + ", so a restart loses its state"
	if got := notes([]byte("Test: restarts\n    " + warning + "\nPassed\n")); !slices.Equal(got, []string{warning}) {
		t.Errorf("got %q", got)
	}
}
