package cluster_test

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// configure adds to the settings of the servers that start next.
func (s *site) configure(more func(*raft.Config)) {
	s.edit = func(c *cluster.Config) {
		configure := c.Configure
		c.Configure = func(node *raft.Config, options *transport.Options) {
			configure(node, options)
			more(node)
		}
	}
}

func TestDiscardedEndIsLoggedToTheConfiguredLoggerOnce(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		_, err := s.servers["a"].Propose(s.ctx(), []byte("the last command"))
		s.must(err)
		synctest.Wait()
		s.copyDir("a", "x") // the log is not closed, as after a power failure
		s.crash("a")
		s.copyDir("x", "a")
		segment := filepath.Join(s.dir("a"), "log", "log-1")
		content, err := os.ReadFile(segment)
		s.must(err)
		copy(content[bytes.Index(content, []byte("the last command")):], bytes.Repeat([]byte("bad!"), 1024))
		s.must(os.WriteFile(segment, content, 0o600))

		var logged strings.Builder
		s.configure(func(node *raft.Config) { node.Logger = slog.New(slog.NewTextHandler(&logged, nil)) })
		for range 2 {
			s.start("a")
			s.crash("a")
		}
		if count := strings.Count(logged.String(), "log-1 is unreadable from byte"); count != 1 {
			s.Errorf("%d warnings in\n%s", count, &logged)
		}
	})
}

func TestNewClusterStartsWhereNoMachineReachesItsOwnAddress(t *testing.T) {
	for _, how := range []string{"recover", "restore"} {
		run(t, "abc", func(s *site) {
			s.edit = func(c *cluster.Config) { c.Listen = ":7001" }
			for _, host := range hosts("abc") {
				s.down.Store(host+host, true)
			}
			s.create("abc")
			var backup bytes.Buffer
			_, err := s.servers["a"].Backup(s.ctx(), &backup)
			s.must(err)
			s.crash("abc")
			s.wipe("bc")
			if how == "recover" {
				err = cluster.Recover(s.dir("a"), address("a"))
			} else {
				s.wipe("a")
				_, err = cluster.Restore(s.dir("a"), address("a"), &backup)
			}
			s.must(err)

			s.start("a")
			time.Sleep(time.Minute)
			s.start("bc")
			s.settle("abc")
		})
	}
}
