//go:build go1.25

//go:debug asynctimerchan=0

package main

import (
	"context"
	"errors"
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

func checker(t *testing.T) func(error) {
	return func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestDocumentedCodeCommits runs the Go code of README.md on a one-server cluster, at its first and
// second start. TestDocumentsShowTestedCode in labtests/runner checks that the pages show these lines.
func TestDocumentedCodeCommits(t *testing.T) {
	check, temp := checker(t), t.TempDir()
	dir, certificates := filepath.Join(temp, "log"), filepath.Join(temp, "tls")
	authority, err := transport.NewAuthority("readme")
	check(err)
	check(authority.WriteServer(certificates, 1))
	for range 2 {
		runDocumentedServer(t, dir, certificates)
	}
}

func runDocumentedServer(t *testing.T, dir, certificates string) {
	const id, address = 1, "127.0.0.1:0"
	check, fsm := checker(t), echo{}
	members := []raft.Member{{ID: id, Address: address}}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	disk, err := storage.Open(dir)
	check(err)
	tcp, err := transport.Listen(transport.Options{ID: id, Address: address, TLSDir: certificates})
	check(err)
	log, network := disk.Group(1), tcp.Group(1)
	if err := raft.Bootstrap(log, members...); !errors.Is(err, raft.ErrNotEmpty) { // only the first start writes
		check(err)
	}
	node, err := raft.New(raft.Config{ID: id, ForwardProposals: true}, fsm, log, network)
	check(err)
	network.Serve(node)
	result, err := node.Propose(ctx, []byte("x = 1")) // waits for a leader; returns fsm.Apply's result

	defer disk.Close()
	defer tcp.Close()
	defer node.Close()
	check(err)
	if result.Value != "x = 1" {
		t.Errorf("Propose returned %q, want the command", result.Value)
	}

	// docs/service.md shows this loop.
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
}

// docs/service.md shows the lines that join.
func TestDocumentedServerJoins(t *testing.T) {
	check, fsm, ctx := checker(t), echo{}, t.Context()
	listen := func(id uint64) (raft.Member, raft.Storage, *transport.Group) {
		tcp, err := transport.Listen(transport.Options{ID: id, Address: "127.0.0.1:0", InsecurePlainText: true})
		check(err)
		t.Cleanup(func() { tcp.Close() })
		return raft.Member{ID: id, Address: tcp.Address()}, &storage.Memory{}, tcp.Group(1)
	}
	member, store, network := listen(1)
	check(raft.Bootstrap(store, member))
	first, err := raft.New(raft.Config{ID: member.ID, AcceptJoins: true}, fsm, store, network)
	check(err)
	defer first.Close()
	network.Serve(first)
	self, store, network := listen(2)

	node, err := raft.New(raft.Config{ID: self.ID, Join: true}, fsm, store, network)
	check(err)
	network.Serve(node) // before Join
	check(node.Join(ctx, self, member))

	defer node.Close()
	check(node.Read(ctx)) // only a member gets the log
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
