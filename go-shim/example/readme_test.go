//go:build go1.25

//go:debug asynctimerchan=0

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// echo is a state machine that returns each command.
type echo struct{}

func (echo) Apply(entry raft.Entry) any  { return string(entry.Command) }
func (echo) Restore(raft.Snapshot) error { return nil }

// TestDocumentedCodeCommits runs the Go code of README.md and docs/service.md on a one-server cluster.
// TestDocuments in labtests/runner checks that those pages show these lines.
func TestDocumentedCodeCommits(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const id, address = 1, "127.0.0.1:0"
	temp, fsm := t.TempDir(), echo{}
	dir, certificates := filepath.Join(temp, "log"), filepath.Join(temp, "tls")
	members := []raft.Member{{ID: id, Address: address}}
	authority, err := transport.NewAuthority("readme")
	check(err)
	check(authority.WriteServer(certificates, id))

	disk, err := storage.Open(dir)
	check(err)
	tcp, err := transport.Listen(transport.Options{ID: id, Address: address, TLSDir: certificates})
	check(err)
	log, network := disk.Group(1), tcp.Group(1)
	check(raft.Bootstrap(log, members...)) // only at the first start
	node, err := raft.New(raft.Config{ID: id}, fsm, log, network)
	check(err)
	network.Serve(node)
	defer disk.Close()
	defer tcp.Close()
	defer node.Close()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	setActive := func(isLeader bool) {
		if isLeader {
			cancel()
		}
	}
	for event := range node.Subscribe(ctx) { // closed when ctx is done or the node stops
		if event.Kind == raft.LeaderChanged {
			setActive(event.IsLeader)
		}
	}

	ctx = context.Background()
	result, err := node.Propose(ctx, []byte("x = 1")) // at the leader; returns what fsm.Apply returned
	check(err)
	if result.Value != "x = 1" {
		t.Errorf("Propose returned %q, want the command", result.Value)
	}
}

// docs/service.md shows this test.
func TestWordsSurviveAnHourOfFaults(t *testing.T) {
	rafttest.Check(t, rafttest.Spec[*words]{
		New: func(*raft.Node) *words { return &words{} },
		Command: func(random *rand.Rand) []byte {
			word := fmt.Sprint("word", random.IntN(20))
			meaning := []byte{byte(random.Uint32()), byte(random.Uint32())} // not always UTF-8
			return fmt.Appendf(nil, "%q=%q", word, meaning)
		},
	})
}
