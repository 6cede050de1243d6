// Locks is a replicated service of locks that expire.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"pontoon.dev/go-shim/cluster"
)

func main() {
	if len(os.Args) < 6 {
		log.Fatal("usage: locks DIR TLS-DIR HTTP-ADDRESS ADDRESS PEER...")
	}
	stop, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	fsm := &locks{held: map[string]lock{}}
	config := cluster.Config{Dir: os.Args[1], TLSDir: os.Args[2], Address: os.Args[4], Peers: os.Args[5:]}
	server, err := cluster.Open(config, fsm)
	check(err)

	a := api{node: server.Node, fsm: fsm, now: time.Now}
	handle("POST /locks/{name}", a.acquire)
	handle("DELETE /locks/{name}", a.release)
	handle("GET /locks/{name}", a.get)
	handle("GET /health", func(*http.Request) (any, error) { return "healthy", server.Health() })
	handle("POST /cluster/init", func(r *http.Request) (any, error) { return "initialized", server.Init(r.Context()) })
	handle("POST /cluster/remove", func(r *http.Request) (any, error) {
		return "removed", server.Remove(r.Context(), r.FormValue("address"))
	})
	web := &http.Server{Addr: os.Args[3], ReadHeaderTimeout: 10 * time.Second}
	go func() { check(web.ListenAndServe()) }()

	select {
	case <-stop.Done():
	case <-server.Done(): // a fatal error, such as a failed write
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second) // less than the grace period after SIGTERM
	defer cancel()
	_ = server.Shutdown(ctx) // Close returns any error that matters
	check(server.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
