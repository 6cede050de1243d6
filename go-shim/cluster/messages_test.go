package cluster_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

func (s *site) leaderAmong(names string) string {
	for _, host := range hosts(names) {
		if state := s.servers[host].State(); state.HasLeader && state.Leader == state.ID {
			return host
		}
	}
	s.Fatalf("none of %s is the leader", names)
	return ""
}

func TestLogNamesTheAddressOfANewLeader(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("abc")
		log, err := os.Create(filepath.Join(s.root, "log"))
		s.must(err)
		defer log.Close()
		s.edit = func(config *cluster.Config) {
			configure := config.Configure
			config.Configure = func(node *raft.Config, options *transport.Options) {
				configure(node, options)
				node.Logger = slog.New(slog.NewTextHandler(log, nil))
			}
		}
		s.start("abc")
		s.write("a")
		s.settle("abc")
		leader := s.leaderAmong("abc")
		id := s.servers[leader].State().ID
		line := regexp.MustCompile(fmt.Sprintf(`following a new leader.* leader=%d address=%s\n`, id, address(leader)))
		if text, _ := os.ReadFile(log.Name()); len(line.FindAll(text, -1)) < 2 {
			s.Errorf("a follower has not logged %s:\n%s", line, text)
		}
	})
}

func TestAddingAServerUnderAnotherIDSuggestsTheID(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		s.peers = "de" // so that d does not join by itself
		s.start("d")
		wrong := raft.Member{ID: s.servers["d"].State().ID + 1, Address: address("d")}
		s.is(s.servers["a"].AddJoiningServer(s.ctx(), wrong), context.DeadlineExceeded, "check that it runs there, and has that ID")
	})
}
