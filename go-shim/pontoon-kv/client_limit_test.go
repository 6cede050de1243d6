package main

import (
	"bytes"
	"log"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestRejectedClientsAreCountedAndLoggedOnce(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		db := newDatabase()
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, db, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		s := newServer(c.Leader(), db, access{})
		s.clientLimit = 2
		listener, _ := simnet.New(func(_, _ string) simnet.Link { return simnet.Link{} }).Listen("a:1")
		defer time.Sleep(time.Minute) // the connections end
		defer listener.Close()
		go s.accept(listener, nil)
		for range 5 {
			conn, err := listener.Dial(c.Context(), "tcp", "a:1")
			if err != nil {
				c.Fatal(err)
			}
			defer conn.Close()
		}
		time.Sleep(time.Second)
		page := httptest.NewRecorder()
		s.statusHandler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		if !strings.Contains(page.Body.String(), "pontoon_kv_rejected_connections_total 3\n") {
			c.Errorf("the metrics are:\n%s", page.Body)
		}
	})
	if strings.Count(logged.String(), "connection limit") != 1 {
		t.Errorf("the log is:\n%s", &logged)
	}
}
