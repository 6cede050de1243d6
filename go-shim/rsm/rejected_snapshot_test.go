package rsm

import (
	"log/slog"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// rejectingLog is full, and takes no snapshot.
type rejectingLog struct {
	Log
	err error
}

func (rejectingLog) State() raft.State               { return raft.State{StateBytes: 1000} }
func (rejectingLog) Identity() raft.Identity         { return raft.Identity{} }
func (l rejectingLog) Snapshot(uint64, []byte) error { return l.err }

func TestRejectedSnapshotIsLogged(t *testing.T) {
	for cause, isFault := range map[error]bool{raft.ErrConfig: true, raft.ErrTooLarge: true, raft.ErrOutOfRange: false, raft.ErrClosed: false} {
		var logged strings.Builder
		config := Config{Machine: &journal{}, MaxStateBytes: 8, Raft: raft.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))}}
		r, err := New(rejectingLog{err: cause}, config)
		if err != nil {
			t.Fatal(err)
		}
		r.Apply(raft.Entry{Index: 1, Command: command{kind: plain, body: []byte("a")}.encode()})
		if strings.Contains(logged.String(), cause.Error()) != isFault {
			t.Errorf("after %q the log has %q", cause, &logged)
		}
	}
}
