// Sharedport serves HTTP and Raft on one port. PUT /note replaces a replicated text, and GET /note reads it.
// The servers use mutual TLS among themselves, but the HTTP paths have no authentication.
//
//	sharedport DIR TLS-DIR ADDRESS PEER...
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// note is the FSM. Each command replaces its text.
type note struct{ text atomic.Value }

func (n *note) String() string {
	text, _ := n.text.Load().(string)
	return cmp.Or(text, "no note yet") // Save must write at least one byte
}

func (n *note) Apply(entry raft.Entry) any {
	n.text.Store(string(entry.Command))
	return nil
}

func (n *note) Save() (func(io.Writer) error, error) {
	text := n.String()
	return func(w io.Writer) error { _, err := io.WriteString(w, text); return err }, nil
}

func (n *note) Restore(snapshot raft.Snapshot) error {
	text, err := io.ReadAll(snapshot.State)
	n.text.Store(string(text))
	return err
}

func main() {
	if len(os.Args) < 5 {
		log.Fatal("usage: sharedport DIR TLS-DIR ADDRESS PEER...")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := net.Listen("tcp", os.Args[3])
	if err == nil {
		err = serve(ctx, listener, cluster.Config{Dir: os.Args[1], TLSDir: os.Args[2], Address: os.Args[3], Peers: os.Args[4:]})
	}
	if err != nil {
		log.Fatal(err)
	}
}

// serve runs a server until ctx ends or the server fails.
func serve(ctx context.Context, listener net.Listener, config cluster.Config) error {
	port, mux := newRaftPort(listener.Addr()), http.NewServeMux()
	mux.Handle("GET "+raftPath, port)
	config.Configure = func(_ *raft.Config, network *transport.Options) {
		network.Listener, network.Dialer = port, port
	}
	// The port must be served from before Open until after Close, because both use it.
	web := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go web.Serve(listener)
	defer web.Close()

	fsm := &note{}
	server, err := cluster.Open(config, fsm)
	if err != nil {
		return err
	}
	handle(mux, "POST /cluster/init", func(r *http.Request) (string, error) { return "initialized", server.Init(r.Context()) })
	handle(mux, "POST /cluster/remove", func(r *http.Request) (string, error) {
		return "removed", server.Remove(r.Context(), r.URL.Query().Get("address"))
	})
	handle(mux, "GET /cluster/health", func(*http.Request) (string, error) { return "ok", server.Health() })
	handle(mux, "POST /cluster/snapshot", func(r *http.Request) (string, error) {
		_, err := server.TakeSnapshot(r.Context())
		return "ok", err
	})
	handle(mux, "PUT /note", func(r *http.Request) (string, error) {
		text, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, 1<<20))
		if len(text) == 0 {
			return "", cmp.Or(err, errors.New("the note is empty"))
		}
		if err == nil {
			_, err = server.Propose(r.Context(), text)
		}
		return "ok", err
	})
	handle(mux, "GET /note", func(r *http.Request) (string, error) {
		err := server.Read(r.Context())
		return fsm.String(), err
	})
	select {
	case <-ctx.Done():
	case <-server.Done():
	}
	limited, cancel := context.WithTimeout(context.Background(), 10*time.Second) // less than the grace period after SIGTERM
	defer cancel()
	_ = server.Shutdown(limited) // Close returns any error that matters
	return server.Close()
}

// handle gives each path its own timeout, because http.TimeoutHandler cannot pass a connection on to raftPort.
func handle(mux *http.ServeMux, pattern string, do func(*http.Request) (string, error)) {
	mux.Handle(pattern, http.TimeoutHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, err := do(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8") // otherwise a browser may run the note as HTML
		w.Header().Set("X-Content-Type-Options", "nosniff")
		fmt.Fprintln(w, text)
	}), 15*time.Second, "no majority\n"))
}
