// Counter is a replicated service: POST /NAME increments a counter, and GET /NAME reads it.
//
//	counter ID HTTP-ADDRESS RAFT-ADDRESS-1 RAFT-ADDRESS-2 ...
package main

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// counters is the FSM. The node changes it from one goroutine, while the HTTP handlers read it.
type counters struct {
	mu     sync.Mutex
	values map[string]int
}

func (c *counters) Apply(entry raft.Entry) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values[string(entry.Command)]++
	return c.values[string(entry.Command)]
}

func (c *counters) Save() (func(io.Writer) error, error) {
	values := maps.Clone(c.values) // Apply continues while the snapshot is written
	return func(w io.Writer) error { return gob.NewEncoder(w).Encode(values) }, nil
}

func (c *counters) Restore(snapshot raft.Snapshot) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.values)
	return gob.NewDecoder(snapshot.State).Decode(&c.values)
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: counter ID HTTP-ADDRESS RAFT-ADDRESS-1 RAFT-ADDRESS-2 ...")
	}
	var members []raft.Member
	for i, address := range os.Args[3:] {
		members = append(members, raft.Member{ID: uint64(i + 1), Address: address})
	}
	id, err := strconv.ParseUint(os.Args[1], 10, 64)
	if err != nil || id < 1 || id > uint64(len(members)) {
		log.Fatalf("the ID must be a number from 1 to %d", len(members))
	}
	dir, fsm := fmt.Sprint("counter-", id), &counters{values: map[string]int{}}

	disk, err := storage.Open(dir + "/log")
	check(err)
	tcp, err := transport.Listen(transport.Options{ID: id, Address: members[id-1].Address, InsecurePlainText: true})
	check(err)
	store, network := disk.Group(1), tcp.Group(1)
	if err := raft.Bootstrap(store, members...); !errors.Is(err, raft.ErrNotEmpty) { // only the first start writes
		check(err)
	}
	node, err := raft.New(raft.Config{ID: id, SnapshotDir: dir + "/snapshots", ForwardProposals: true}, fsm, store, network)
	check(err)
	network.Serve(node)

	http.HandleFunc("POST /{name}", func(w http.ResponseWriter, r *http.Request) {
		result, err := node.Propose(r.Context(), []byte(r.PathValue("name")))
		reply(w, result.Value, err)
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		err := node.Read(r.Context())
		fsm.mu.Lock()
		value := fsm.values[r.PathValue("name")]
		fsm.mu.Unlock()
		reply(w, value, err)
	})
	handler := http.TimeoutHandler(http.DefaultServeMux, 10*time.Second, "no majority\n") // Read waits for one
	go func() { check(http.ListenAndServe(os.Args[2], handler)) }()
	<-node.Done()
	log.Fatal(node.Err())
}

func reply(w http.ResponseWriter, value any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, value)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
