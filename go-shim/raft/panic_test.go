package raft_test

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

type panicking struct{}

func (panicking) Apply(raft.Entry) any        { panic("a bug of the service") }
func (panicking) Restore(raft.Snapshot) error { return nil }

// The panic ends the process, so the test runs itself in another one.
func TestPanicInApplySurfacesAsItself(t *testing.T) {
	if os.Getenv("PONTOON_TEST_PANIC") != "" {
		config := raft.Config{ID: 1, Voters: []uint64{1}, HeartbeatInterval: time.Millisecond,
			ElectionTimeoutMin: 2 * time.Millisecond, ElectionTimeoutMax: 4 * time.Millisecond,
			Logger: slog.New(slog.NewTextHandler(io.Discard, nil))}
		node, err := raft.New(config, panicking{}, &storage.Memory{}, new(transport.Network).Endpoint(1))
		if err == nil {
			err = node.Read(context.Background()) // returns when the server leads
		}
		if err == nil {
			_, err = node.Propose(context.Background(), nil)
		}
		t.Fatalf("no panic: %v", err)
	}
	command := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
	command.Env = append(os.Environ(), "PONTOON_TEST_PANIC=1")
	output, err := command.CombinedOutput()
	if err == nil || !strings.HasPrefix(string(output), "panic: a bug of the service") || strings.Contains(string(output), "fatal error") {
		t.Errorf("%v:\n%s", err, output)
	}
}
