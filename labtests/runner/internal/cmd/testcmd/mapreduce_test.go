package testcmd

import (
	"context"
	"path/filepath"
	"testing"
	"time"
)

// Two at once would take each other's workers.
func TestMapReduceRunsAloneForAUser(t *testing.T) {
	lock := filepath.Join(t.TempDir(), "lock")
	release, err := alone(t.Context(), lock)
	if err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := alone(short, lock); err == nil {
		t.Error("a second one did not wait")
	}
	release()
	if release, err = alone(t.Context(), lock); err != nil {
		t.Fatal(err)
	}
	release()
}
