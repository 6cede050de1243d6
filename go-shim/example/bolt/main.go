// Bolt is a replicated service whose state is on disk, in bbolt. POST /NAME increments a counter,
// GET /NAME reads it, and GET / lists all counters. GET /members lists the servers with their HTTP
// addresses, GET /health reports readiness, and GET /backup streams a backup.
//
// Start all servers with the same peers, and create the cluster once:
//
//	peers=localhost:7001,localhost:7002,localhost:7003
//	for n in 1 2 3; do bolt -dir bolt-$n -raft localhost:700$n -http localhost:800$n -peers $peers & done
//	sleep 1 && curl -X POST localhost:8001/cluster/init
//	curl -X POST localhost:8003/visits
//
// After a lost disk, remove the member that the empty server's /health names:
//
//	curl -X POST 'localhost:8001/cluster/remove?address=ID'
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

func main() {
	var config cluster.Config
	flag.StringVar(&config.Dir, "dir", "", "data directory (required)")
	flag.StringVar(&config.Address, "raft", "localhost:7001", "address for other servers")
	flag.StringVar(&config.ClientAddress, "http", "localhost:8001", "address for clients")
	peers := flag.String("peers", "", "comma-separated -raft addresses of all servers (required)")
	flag.Parse()
	if config.Dir == "" || *peers == "" {
		fmt.Fprintln(os.Stderr, "-dir and -peers are needed")
		flag.Usage()
		os.Exit(2)
	}
	config.Peers = strings.Split(*peers, ",")
	clients, err := net.Listen("tcp", config.ClientAddress)
	check(err)
	run(config, clients, func(c *counters) raft.Saver { return c })
}

// run serves until the node fails or a signal arrives. The test uses wrap to kill the process inside the FSM.
func run(config cluster.Config, clients net.Listener, wrap func(*counters) raft.Saver) {
	check(os.MkdirAll(config.Dir, 0o700))
	state := &counters{path: config.Dir + "/state.db"}
	check(state.open())
	config.InsecurePlainText = true
	server, err := cluster.Open(config, wrap(state))
	check(err)

	http.HandleFunc("POST /cluster/init", func(w http.ResponseWriter, r *http.Request) {
		reply(w, "initialized", server.Init(r.Context()))
	})
	http.HandleFunc("POST /cluster/remove", func(w http.ResponseWriter, r *http.Request) { // after a lost disk
		reply(w, "removed", server.Remove(r.Context(), r.URL.Query().Get("address")))
	})
	http.HandleFunc("POST /{name}", func(w http.ResponseWriter, r *http.Request) {
		result, err := server.Propose(r.Context(), []byte(r.PathValue("name")))
		if invalid, ok := result.Value.(error); ok {
			http.Error(w, invalid.Error(), http.StatusBadRequest)
			return
		}
		reply(w, result.Value, err)
	})
	http.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		var values map[string]uint64
		err := server.Read(r.Context())
		if err == nil {
			values, err = state.all()
		}
		reply(w, values, err)
	})
	http.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		var value uint64
		err := server.Read(r.Context())
		if err == nil {
			value, err = state.get(r.PathValue("name"))
		}
		reply(w, value, err)
	})
	http.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, server.State().Role.String(), server.Health())
	})
	http.HandleFunc("GET /backup", func(w http.ResponseWriter, r *http.Request) {
		if _, err := server.Backup(r.Context(), w); err != nil {
			reply(w, nil, err) // if the backup has begun, Restore rejects it
		}
	})
	http.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		members, err := server.Members()
		for i, m := range members { // Data is the HTTP address
			members[i].Address, members[i].Data, _ = strings.Cut(m.Address, ",")
		}
		reply(w, members, err)
	})
	web := &http.Server{ReadHeaderTimeout: 10 * time.Second}
	go func() { check(web.Serve(clients)) }()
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
	json.NewEncoder(w).Encode(value)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
