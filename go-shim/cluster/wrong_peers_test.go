package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

func TestInitNamesAPeerThatIsAnHTTPPort(t *testing.T) {
	for _, hasTLS := range []bool{false, true} {
		web := httptest.NewServer(http.NotFoundHandler())
		defer web.Close()
		s, peer := &site{T: t}, web.Listener.Addr().String()
		config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", Peers: []string{"127.0.0.1:0", peer}, InsecurePlainText: !hasTLS}
		config.Configure = func(node *raft.Config, _ *transport.Options) {
			node.ElectionTimeoutMin, node.ElectionTimeoutMax = 500*time.Millisecond, time.Second
		}
		if hasTLS {
			authority, err := transport.NewAuthority("test")
			s.must(err)
			config.TLSDir = t.TempDir()
			s.must(authority.WriteHost(config.TLSDir, "127.0.0.1"))
		}
		server := s.openLocal(config, &list{})
		err := server.Init(context.Background())
		s.is(err, raft.ErrConfig, peer+" is not a server's Raft port")
		s.is(err, raft.ErrConfig, `"HTTP/`)
	}
}

func TestOpenRejectsMorePeersThanAClusterCanHave(t *testing.T) {
	config := cluster.Config{Dir: filepath.Join(t.TempDir(), "data"), Address: "127.0.0.1:0", InsecurePlainText: true}
	config.Configure = func(*raft.Config, *transport.Options) { t.Fatal("the list was accepted") } // before any peer is dialed
	for i := range 1025 {
		config.Peers = append(config.Peers, fmt.Sprintf("server-%d.invalid:7001", i))
	}
	_, err := cluster.Open(config, &list{})
	if !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "1025 peers, and a cluster has at most 1024") {
		t.Errorf("Open returns %v", err)
	}
	if _, err := os.Stat(config.Dir); err == nil {
		t.Error("the directory was created")
	}
}
