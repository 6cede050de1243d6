package main

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"net"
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

// listenAsOldRelease returns the address of a server whose first reply names the protocol version 0.
func (c *cluster) listenAsOldRelease() string {
	listener, err := net.Listen("tcp", free(c.T))
	c.must(err)
	c.Cleanup(func() { listener.Close() })
	firstReply := []byte{20: 4} // a frame without a body, and with the check of that length
	binary.LittleEndian.PutUint32(firstReply[8:], crc32.Checksum(firstReply, crc32.MakeTable(crc32.Castagnoli)))
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write(firstReply)
			_, _ = io.Copy(io.Discard, conn)
			conn.Close()
		}
	}()
	return listener.Addr().String()
}

// The other voters are a majority, so no fault gives the upgrade step.
func TestLeaderWarnsOfAMemberWithAnOldRelease(t *testing.T) {
	c, log, db := &cluster{T: t}, &storage.Memory{}, newDatabase()
	own, old := free(t), c.listenAsOldRelease()
	c.must(raft.Bootstrap(log, raft.Member{ID: 1, Address: own}, raft.Member{ID: 2, Address: old, Learner: true}))
	tcp, err := transport.Listen(transport.Options{ID: 1, Address: own, InsecurePlainText: true})
	c.must(err)
	defer tcp.Close()
	node, err := raft.New(raft.Config{ID: 1, SnapshotDir: t.TempDir()}, db, log, tcp.Group(1))
	c.must(err)
	defer node.Close()
	s := &server{node: node, db: db, health: node.Health, located: make(chan struct{})}
	close(s.located)
	c.until("/health gives the step in a warning", func() bool {
		response := httptest.NewRecorder()
		s.statusHandler().ServeHTTP(response, httptest.NewRequest("GET", "/health", nil))
		body := response.Body.String()
		return response.Code == http.StatusOK && strings.HasPrefix(body, "warning: no reply from server 2 at "+old) &&
			strings.Contains(body, "versions 0 to 0, and this one 1 to 1): stop all servers, upgrade them")
	})
}
