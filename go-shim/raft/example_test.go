package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// register is a state machine that remembers the last command.
type register struct{ value string }

func (r *register) Apply(entry raft.Entry) any {
	before := r.value
	r.value = string(entry.Command)
	return before
}

func (r *register) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	r.value = string(data)
	return err
}

// Three servers in one process keep a register. A service with one process for each server would use package cluster.
func Example() {
	var network transport.Network
	nodes := map[uint64]*raft.Node{}
	for id := uint64(1); id <= 3; id++ {
		store := &storage.Memory{}
		// Only at the first start: after storage is lost, Bootstrap can start a second cluster.
		if err := raft.Bootstrap(store, raft.Member{ID: 1}, raft.Member{ID: 2}, raft.Member{ID: 3}); err != nil {
			log.Fatal(err)
		}
		node, err := raft.New(raft.Config{ID: id}, &register{}, store, network.Endpoint(id))
		if err != nil {
			log.Fatal(err)
		}
		defer node.Close()
		network.Attach(id, node)
		nodes[id] = node
	}

	// A client asks any server, and goes where that points.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	set := func(value string) (raft.Result, error) {
		server := uint64(1)
		for {
			result, err := nodes[server].Propose(ctx, []byte(value))
			var notLeader *raft.NotLeaderError
			if !errors.As(err, &notLeader) {
				return result, err
			}
			if notLeader.Known {
				server = notLeader.Leader
			} else {
				time.Sleep(10 * time.Millisecond) // an election is under way
			}
		}
	}
	for _, value := range []string{"hello", "world"} {
		result, err := set(value)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("set %q, it was %q\n", value, result.Value)
	}
	// Output:
	// set "hello", it was ""
	// set "world", it was "hello"
}
