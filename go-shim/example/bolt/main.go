// Bolt is a replicated service whose state is on disk, in bbolt. POST /NAME increments a counter,
// GET /NAME reads it, and GET / lists all counters. GET /members lists the servers with their HTTP
// addresses, GET /health reports readiness, and GET /backup streams a backup.
//
// The first server starts the cluster, and each further one joins through any member:
//
//	bolt -id 1 -raft localhost:7001 -http localhost:8001 &
//	bolt -id 2 -raft localhost:7002 -http localhost:8002 -join 1=localhost:7001 &
//	bolt -id 3 -raft localhost:7003 -http localhost:8003 -join 2=localhost:7002 &
//	curl -X POST localhost:8003/visits
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// server is the setup of one process.
type server struct {
	dir            string
	config         raft.Config
	self           raft.Member   // its Data is the HTTP address
	via            []raft.Member // empty for the first server
	peers, clients net.Listener
}

func main() {
	var s server
	flag.Uint64Var(&s.self.ID, "id", 1, "server ID; the data is in the directory bolt-ID")
	flag.StringVar(&s.self.Address, "raft", "localhost:7001", "address for other servers")
	flag.StringVar(&s.self.Data, "http", "localhost:8001", "address for clients")
	flag.Func("join", "ID=ADDRESS of a member; omit it only on the first server", func(text string) error {
		var m raft.Member
		_, err := fmt.Sscanf(text, "%d=%s", &m.ID, &m.Address)
		s.via = append(s.via, m)
		return err
	})
	flag.Parse()
	var err error
	s.peers, err = net.Listen("tcp", s.self.Address)
	check(err)
	s.clients, err = net.Listen("tcp", s.self.Data)
	check(err)
	s.dir = fmt.Sprint("bolt-", s.self.ID)
	s.run(func(c *counters) raft.FSM { return c })
}

// run serves until the node fails or a signal arrives. The test uses wrap to kill the process inside the FSM.
func (s *server) run(wrap func(*counters) raft.FSM) {
	disk, err := storage.Open(s.dir + "/log")
	check(err)
	state := &counters{path: s.dir + "/state.db"}
	check(state.open())
	tcp, err := transport.Listen(transport.Options{ID: s.self.ID, Listener: s.peers, InsecurePlainText: true})
	check(err)
	store, network := disk.Group(1), tcp.Group(1)
	if len(s.via) == 0 {
		if err := raft.Bootstrap(store, s.self); !errors.Is(err, raft.ErrNotEmpty) {
			check(err)
		}
	}
	s.config.ID, s.config.Join, s.config.SnapshotDir = s.self.ID, len(s.via) > 0, s.dir+"/snapshots"
	s.config.ForwardProposals, s.config.AcceptJoins = true, true
	node, err := raft.New(s.config, wrap(state), store, network)
	check(err)
	network.Serve(node)
	if len(s.via) > 0 {
		go func() { check(node.Join(context.Background(), s.self, s.via...)) }()
	}

	http.HandleFunc("POST /{name}", func(w http.ResponseWriter, r *http.Request) {
		result, err := node.Propose(r.Context(), []byte(r.PathValue("name")))
		if invalid, ok := result.Value.(error); ok {
			http.Error(w, invalid.Error(), http.StatusBadRequest)
			return
		}
		reply(w, result.Value, err)
	})
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		var values map[string]uint64
		err := node.Read(r.Context())
		if err == nil {
			values, err = state.all()
		}
		reply(w, values, err)
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		var value uint64
		err := node.Read(r.Context())
		if err == nil {
			value, err = state.get(r.PathValue("name"))
		}
		reply(w, value, err)
	})
	http.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, node.State().Role.String(), node.Health())
	})
	http.HandleFunc("GET /backup", func(w http.ResponseWriter, r *http.Request) {
		if _, err := node.Backup(r.Context(), w); err != nil {
			reply(w, nil, err) // if the backup has begun, Restore rejects it
		}
	})
	http.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		members, err := node.Members()
		reply(w, members, err)
	})
	go func() { check(http.Serve(s.clients, nil)) }()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	select {
	case <-signals:
	case <-node.Done():
	}
	if err := node.Shutdown(context.Background()); !errors.Is(err, raft.ErrNotTransferred) {
		check(err)
	}
}

func reply(w http.ResponseWriter, value any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	json.NewEncoder(w).Encode(value)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
