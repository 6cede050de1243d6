package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// The node of a replacement that has no vote yet is healthy, and its server is not.
func TestHealthyMetricAgreesWithHealthPath(t *testing.T) {
	c, log, db := &cluster{T: t}, &storage.Memory{}, newDatabase()
	c.must(raft.Bootstrap(log, raft.Member{ID: 1}))
	node, err := raft.New(raft.Config{ID: 1, SnapshotDir: t.TempDir()}, db, log, new(transport.Network).Endpoint(1))
	c.must(err)
	defer node.Close()
	c.until("the node is healthy", func() bool { return node.Health() == nil })
	for _, state := range []struct {
		health    error
		isLocated bool
		want      bool
	}{{nil, true, true}, {raft.ErrForeignCluster, true, true}, {raft.ErrNotAdmitted, true, false}, {nil, false, false}} {
		s := &server{node: node, db: db, health: func() error { return state.health }, located: make(chan struct{})}
		if state.isLocated {
			close(s.located)
		}
		get := func(path string) *httptest.ResponseRecorder {
			response := httptest.NewRecorder()
			s.statusHandler().ServeHTTP(response, httptest.NewRequest("GET", path, nil))
			return response
		}
		path, metric := get("/health").Code == http.StatusOK, strings.Contains(get("/metrics").Body.String(), "\npontoon_raft_healthy 1\n")
		if path != state.want || metric != state.want {
			t.Errorf("%+v: /health says %v, and the metric %v", state, path, metric)
		}
		if !strings.Contains(get("/metrics").Body.String(), "\npontoon_raft_save_duration_seconds_bucket{le=\"8.192\"} ") {
			t.Errorf("%+v: /metrics lacks the histogram of the saves", state)
		}
	}
}
