// Counter is a replicated service: POST /NAME increments a counter, and GET /NAME reads it.
//
//	counter DIR HTTP-ADDRESS ADDRESS PEER...
package main

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

// counters is the FSM. The node changes it from one goroutine, while the HTTP handlers read it.
type counters struct {
	mu     sync.Mutex
	values map[string]int
}

// Apply increments the counter that the command names. It first checks for a command that only a later version
// knows, because skipping one would make the servers diverge. Any other bytes are a name, so a later version
// must propose an empty command before it uses a new format.
func (c *counters) Apply(entry raft.Entry) any {
	if len(entry.Command) == 0 {
		log.Panicf("entry %d has an unknown command: upgrade this server", entry.Index)
	}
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
	if len(os.Args) < 5 {
		log.Fatal("usage: counter DIR HTTP-ADDRESS ADDRESS PEER...")
	}
	fsm := &counters{values: map[string]int{}}
	server, err := cluster.Open(cluster.Config{Dir: os.Args[1], Address: os.Args[3], Peers: os.Args[4:], InsecurePlainText: true}, fsm)
	check(err)

	http.HandleFunc("POST /cluster/init", func(w http.ResponseWriter, r *http.Request) {
		reply(w, "initialized", server.Init(r.Context()))
	})
	http.HandleFunc("POST /cluster/remove", func(w http.ResponseWriter, r *http.Request) { // after a lost disk
		reply(w, "removed", server.Remove(r.Context(), r.URL.Query().Get("address")))
	})
	http.HandleFunc("POST /{name}", func(w http.ResponseWriter, r *http.Request) {
		result, err := server.Propose(r.Context(), []byte(r.PathValue("name")))
		reply(w, result.Value, err)
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		err := server.Read(r.Context())
		fsm.mu.Lock()
		value := fsm.values[r.PathValue("name")]
		fsm.mu.Unlock()
		reply(w, value, err)
	})
	handler := http.TimeoutHandler(http.DefaultServeMux, 15*time.Second, "no majority\n") // Read waits for one
	web := &http.Server{Addr: os.Args[2], Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	go func() { check(web.ListenAndServe()) }()

	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	select {
	case <-signals:
	case <-server.Done():
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // less than the grace period after SIGTERM
	defer cancel()
	_ = server.Shutdown(ctx) // Close returns any error that matters
	check(server.Close())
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
