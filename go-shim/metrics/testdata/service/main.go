// Command service is the program that make test-install builds outside the checkout. For each directory
// in its arguments, it starts a one-server cluster, writes to it, and prints the names of its metrics.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
)

// echo is a state machine without a state.
type echo struct{}

func (echo) Apply(entry raft.Entry) any { return "applied " + string(entry.Command) }

func (echo) Restore(snapshot raft.Snapshot) error {
	_, err := io.Copy(io.Discard, snapshot.State)
	return err
}

func (echo) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error { _, err := io.WriteString(w, "no state"); return err }, nil
}

func main() {
	for _, dir := range os.Args[1:] {
		serve(dir)
	}
}

func serve(dir string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	server, err := cluster.Open(cluster.Config{Dir: dir, Address: "127.0.0.1:0", InsecurePlainText: true}, echo{})
	check(err)
	check(server.Init(ctx))
	result, err := server.Propose(ctx, []byte("a write"))
	check(err)
	fmt.Println(result.Value)

	registry := prometheus.NewRegistry()
	check(registry.Register(metrics.NewWithHealth(server.Node, server.Health, nil)))
	families, err := registry.Gather()
	check(err)
	for _, family := range families {
		fmt.Println(family.GetName())
	}
	check(server.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
