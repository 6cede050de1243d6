package cluster_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/hook"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

func TestEmptyServersWaitForInit(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.start("abc")
		time.Sleep(10 * time.Second)
		s.is(s.servers["a"].Health(), raft.ErrNotAdmitted, "run init once")
		s.must(s.servers["b"].Init(s.ctx()))
		if got := s.voters("b"); got != "abc" {
			s.Errorf("Init returned with the members %q", got)
		}
		s.write("c")
		s.settle("abc")
		for _, server := range s.servers {
			s.is(server.ForceInit(s.ctx()), cluster.ErrInitialized, "belongs to a cluster")
		}
	})
}

func TestInitNeedsEveryPeerUnlessForced(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.start("abd")
		s.is(s.servers["a"].Init(s.ctx()), cluster.ErrSilentPeer, "c:7001 does not reply")
		s.start("c")
		s.is(s.servers["d"].Init(s.ctx()), raft.ErrConfig, "do not include d:7001")
		s.crash("cd")
		s.must(s.servers["a"].ForceInit(s.ctx()))
		s.start("c")
		s.settle("abc")
	})
}

func TestInitWaitsBrieflyForAPeerThatIsStarting(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.start("a")
		time.Sleep(10 * time.Second)
		result, server, ctx := make(chan error), s.servers["a"], s.ctx()
		go func() { result <- server.Init(ctx) }()
		time.Sleep(time.Second)
		s.start("b")
		s.must(<-result)
		s.settle("ab")
	})
}

// slowStorage takes a minute to store the first entry.
type slowStorage struct{ raft.Storage }

func (s slowStorage) Save(change *raft.Change) error {
	if change.Term == 1 && change.EntriesFrom == 1 {
		time.Sleep(time.Minute)
	}
	return s.Storage.Save(change)
}

func TestInitOnAStalledDiskReturnsAndBlocksOtherInits(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.start("b")
		wrap := hook.WrapStorage
		hook.WrapStorage = func(_ string, storage raft.Storage) raft.Storage { return slowStorage{storage} }
		s.start("a")
		hook.WrapStorage = wrap
		s.is(s.servers["a"].Init(s.ctx()), context.DeadlineExceeded, "")
		s.is(s.servers["b"].Init(s.ctx()), cluster.ErrInitialized, "in progress")
		time.Sleep(time.Minute)
		s.settle("ab")
	})
}

func TestExactlyOneConcurrentInitSucceeds(t *testing.T) {
	for name, lists := range map[string][3]string{"same lists": {"abc", "abc", "abc"}, "one shared peer": {"ab", "b", "bc"}} {
		for _, offset := range []time.Duration{0, time.Millisecond, 3 * time.Millisecond, -time.Millisecond} {
			t.Run(name+offset.String(), func(t *testing.T) {
				run(t, "", func(s *site) {
					for i, host := range hosts("abc") {
						s.peers = lists[i]
						s.start(host)
					}
					var calls sync.WaitGroup
					var results [2]error
					for i, host := range hosts("ac") {
						ctx := s.ctx()
						calls.Go(func() {
							time.Sleep(4*time.Second + time.Duration(i)*offset)
							results[i] = s.servers[host].Init(ctx)
						})
					}
					calls.Wait()
					if (results[0] == nil) == (results[1] == nil) || !errors.Is(errors.Join(results[:]...), cluster.ErrInitialized) {
						s.Fatalf("the results are %v", results)
					}
					s.settle("abc")
				})
			})
		}
	}
}

func TestCrashDuringInitLeavesOneClusterOrNone(t *testing.T) {
	for _, after := range []time.Duration{time.Millisecond, 6 * time.Millisecond, 300 * time.Millisecond, 520 * time.Millisecond} {
		run(t, "abc", func(s *site) {
			s.start("abc")
			time.Sleep(4 * time.Second)
			go s.servers["a"].Init(s.ctx())
			time.Sleep(after)
			s.crash("a")
			if err := s.servers["b"].Init(s.ctx()); err == nil {
				s.Fatal("Init ignored the crashed server")
			}
			s.start("a")
			if err := s.servers["b"].Init(s.ctx()); err != nil {
				s.is(err, cluster.ErrInitialized, "belongs to")
			}
			s.settle("abc")
		})
	}
}

// The list names only the server that loses its directory, and a script repeats the init at every start.
func TestMembersReachAnEmptyServerBeforeItsInit(t *testing.T) {
	for _, others := range []string{"b", "bc"} {
		run(t, "a", func(s *site) {
			s.create("a" + others)
			s.crash("a")
			s.wipe("a")
			s.start("a")
			s.is(s.servers["a"].Init(s.ctx()), cluster.ErrInitialized, "belongs to")
			if others == "bc" {
				s.must(s.servers["b"].Remove(s.ctx(), address("a")))
				s.settle("abc")
			}
		})
	}
}

func TestOpenRejectsInvalidAddresses(t *testing.T) {
	for _, bad := range []string{"", ":7001", "0.0.0.0:7001", "[::]:7001", "a", ":0", "a:70000", "a:7001,b:7001", "http://a:7001"} {
		for _, config := range []cluster.Config{{Address: bad}, {Address: "a:7001", Peers: []string{bad}}} {
			config.Dir, config.InsecurePlainText = t.TempDir(), true
			if _, err := cluster.Open(config, &list{}); !errors.Is(err, raft.ErrConfig) {
				t.Errorf("%q: got %v, want ErrConfig", bad, err)
			}
		}
	}
}

func TestFirstStartIsQuietAndQuick(t *testing.T) {
	for _, before := range []time.Duration{0, 5 * time.Second} {
		run(t, "abc", func(s *site) {
			var warnings strings.Builder
			logger := slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
			s.edit = func(c *cluster.Config) {
				configure := c.Configure
				c.Configure = func(node *raft.Config, options *transport.Options) {
					configure(node, options)
					node.Logger = logger
				}
			}
			s.start("abc")
			began := time.Now()
			time.Sleep(before)
			s.must(s.servers["a"].Init(s.ctx()))
			if took := time.Since(began) - max(before, 3*time.Second); took > 300*time.Millisecond || s.voters("a") != "abc" {
				s.Errorf("Init took %v beyond its wait for a cluster, and the members are %q", took, s.voters("a"))
			}
			time.Sleep(5 * time.Second)
			s.crash("abc")
			if warnings.Len() > 0 {
				s.Error(warnings.String())
			}
		})
	}
}

func TestOpenRejectsAConfigureThatChangesAFixedField(t *testing.T) {
	for field, configure := range map[string]func(*raft.Config, *transport.Options){
		"ID":          func(node *raft.Config, _ *transport.Options) { node.ID = 1 },
		"Voters":      func(node *raft.Config, _ *transport.Options) { node.Voters = []uint64{0} },
		"Join":        func(node *raft.Config, _ *transport.Options) { node.Join = false },
		"Profile":     func(node *raft.Config, _ *transport.Options) { node.Profile = raft.ProfileLab },
		"SnapshotDir": func(node *raft.Config, _ *transport.Options) { node.SnapshotDir = t.TempDir() },
		"Host":        func(_ *raft.Config, network *transport.Options) { network.Host = "" },
	} {
		config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true, Configure: configure}
		server, err := cluster.Open(config, &list{})
		if err == nil {
			server.Close()
		}
		if !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "Configure has changed "+field) {
			t.Errorf("%s: got %v", field, err)
		}
	}
}
