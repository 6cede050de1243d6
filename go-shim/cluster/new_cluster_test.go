package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
)

var orders = []string{"abc", "acb", "bac", "bca", "cab", "cba"}

// startSlowly starts servers with a pause that exceeds every timeout.
func (s *site) startSlowly(names string) {
	s.Helper()
	for _, host := range hosts(names) {
		s.start(host)
		time.Sleep(20 * time.Second)
	}
}

// restoreOn replaces the cluster of a, b and c by its backup on some hosts, and by empty directories on the others.
func (s *site) restoreOn(names string) {
	s.Helper()
	var backup bytes.Buffer
	_, err := s.servers["a"].Backup(s.ctx(), &backup)
	s.must(err)
	s.crash("abc")
	s.wipe("abc")
	for _, host := range hosts(names) {
		_, err := cluster.Restore(s.dir(host), address(host), bytes.NewReader(backup.Bytes()))
		s.must(err)
	}
}

// expectHeld checks that a server gives a reason for not starting its cluster, and does not serve.
func (s *site) expectHeld(host, reason string) {
	s.Helper()
	health := s.servers[host].Health()
	s.is(health, raft.ErrNoLeader, reason)
	if text := health.Error(); strings.Count(text, "Keep all files") != 1 || strings.Count(text, "See docs/") != 1 {
		s.Fatalf("want the advice once for all peers: %v", health)
	}
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
	defer cancel()
	if _, err := s.servers[host].Propose(ctx, []byte("too early")); err == nil || s.servers[host].State().HasLeader {
		s.Fatalf("%s serves", host)
	}
}

func TestRestoredClusterStartsInEveryOrder(t *testing.T) {
	for _, order := range orders {
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.restoreOn("b")
			s.startSlowly(order)
			s.settle("abc")
		})
	}
}

func TestRestoreOnEveryServerStartsNoCluster(t *testing.T) {
	for _, order := range orders {
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.restoreOn("abc")
			s.startSlowly(order)
			for _, host := range hosts("abc") {
				s.expectHeld(host, address(next(host))+" waits too")
				s.is(s.servers[host].ForceInit(s.ctx()), cluster.ErrInitialized, "waits too")
				_, err := s.servers[host].TakeSnapshot(s.ctx())
				s.is(err, raft.ErrNoLeader, "waits too")
			}
			s.crash("bc")
			s.wipe("bc")
			s.start("bc")
			s.settle("abc")
		})
	}
}

func TestRecoveryBesideAServingMajorityWaits(t *testing.T) {
	for _, peers := range []string{"abc", "c"} { // with the second list, only the leader's invitation shows the cluster
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.crash("c")
			s.must(cluster.Recover(s.dir("c"), address("c")))
			s.peers = peers
			s.startSlowly("c")
			s.expectHeld("c", "which has a leader. Keep all files, because each may have later writes")
			s.write("a")
			s.crash("c")
			s.replaceDisk("c", "a")
			s.settle("abc")
		})
	}
}

// The copy has the server ID of one of its peers.
func TestRecoveredCopyWaitsForItsOriginal(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		s.crash("a")
		s.copyDir("a", "x")
		s.must(cluster.Recover(s.dir("x"), address("x")))
		s.startSlowly("ax")
		s.expectHeld("x", "a:7001 belongs to cluster")
	})
}

func TestRestoredServersWithDifferentPeersStartAtMostOneCluster(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.restoreOn("ab")
		for _, host := range hosts("cab") {
			s.peers = host + "c"
			s.start(host)
		}
		time.Sleep(time.Minute)
		s.expectHeld("a", "b:7001 waits")
		s.expectHeld("b", "a:7001 waits")
		s.is(s.servers["c"].Health(), raft.ErrNotAdmitted, "a new cluster has not started yet")
	})
}

func TestHeldServerLogsOnlyItsReasonAndStopsPromptly(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.restoreOn("a")
		s.start("b")
		var log strings.Builder
		s.configure(func(node *raft.Config) {
			node.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		})
		s.startSlowly("a")
		s.expectHeld("a", "c:7001 does not reply")
		s.expectRescue("a")
		if health := s.servers["a"].Node.Health(); errors.Is(health, raft.ErrDiskHangs) { // the metrics would show a slow disk
			s.Errorf("the node reports %v", health)
		}
		began := time.Now()
		s.must(s.servers["a"].Close())
		if took := time.Since(began); took > 100*time.Millisecond {
			s.Errorf("Close took %v", took)
		}
		hasBoth := strings.Contains(log.String(), "c:7001 does not reply") && strings.Contains(log.String(), "compare this rescue")
		if strings.Count(log.String(), "\n") != 2 || !hasBoth {
			s.Errorf("want one warning about c, and one about the rescue, in:\n%s", &log)
		}
	})
}

// A snapshot would remove the recovery from the log, and with it the sign that the cluster has not started.
func TestHeldServerIsHeldAgainAfterASnapshotAndARestart(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("abc")
		s.must(cluster.Recover(s.dir("a"), address("a")))
		for range 2 {
			s.startSlowly("a")
			_, err := s.servers["a"].Node.TakeSnapshot(s.ctx())
			s.is(err, context.DeadlineExceeded, "")
			s.expectHeld("a", "b:7001 does not reply")
			s.must(s.servers["a"].Close())
		}
		s.wipe("bc")
		s.start("abc")
		s.settle("abc")
	})
}

// The copy of a running server's directory is what a power cut at that moment can leave.
func TestServerIsHeldAfterAPowerCutOnlyIfItHadNotVoted(t *testing.T) {
	const beforeTheVote = -1
	for _, delay := range []time.Duration{beforeTheVote, 0, 10, 20, 40, 520} { // milliseconds after the vote; the others join meanwhile
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.restoreOn("a")
			s.start("abc")
			time.Sleep(2 * time.Second)
			if delay != beforeTheVote {
				for deadline := time.Now().Add(5 * time.Second); !s.servers["a"].State().HasLeader && time.Now().Before(deadline); {
					time.Sleep(time.Millisecond)
				}
				time.Sleep(delay * time.Millisecond)
			}
			s.cutPower("abc")
			s.startSlowly("a")
			if delay == beforeTheVote {
				s.expectHeld("a", "does not reply")
			} else if health := s.servers["a"].Health(); health != nil && strings.Contains(health.Error(), "restored or recovered") {
				s.Fatalf("%d ms after its vote, the server waits again: %v", delay, health)
			}
			s.start("bc")
			s.settle("abc")
		})
	}
}

// cutPower stops servers, and leaves their directories as they were while they ran.
func (s *site) cutPower(names string) {
	synctest.Wait()
	for _, host := range hosts(names) {
		s.copyDir(host, host+".volume")
	}
	s.crash(names)
	for _, host := range hosts(names) {
		s.mount(host)
	}
}

func TestRestoredOnlyServerNeverWaitsAgain(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.restoreOn("a")
		s.peers = "a"
		s.start("a")
		s.settle("a")
		s.crash("a")
		s.peers = "abc" // they do not reply
		s.start("a")
		s.settle("a")
	})
}

func TestOnlyMemberWarnsOfAPeerWithAnOldDirectory(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		s.crash("ab")
		s.must(cluster.Recover(s.dir("a"), address("a")))
		s.peers = "a"
		s.start("a")
		s.settle("a")
		s.crash("a")
		s.peers = "ab"
		s.startSlowly("ab")
		s.is(s.servers["a"].Health(), raft.ErrForeignCluster, "b:7001 belongs to cluster")
	})
}

func TestBackupWithoutALogFailsWhileARescueNamesItsIndex(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		applied := s.servers["c"].State().AppliedIndex
		s.wipe("c")
		time.Sleep(5 * time.Second)
		s.write("a")
		s.crash("ab")
		_, err := s.servers["c"].Backup(s.ctx(), io.Discard)
		s.is(err, raft.ErrStorage, "keep this server running")
		manual.Expect(s, err, "Rescue every running server")
		if info, err := s.servers["c"].Rescue(s.ctx(), io.Discard); err != nil || info.Index != applied {
			s.Errorf("Rescue returns %+v, %v, want index %d", info, err, applied)
		}
	})
}

func TestBackupEndsWhenItsServerLosesItsLog(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("ab")
		time.AfterFunc(5*time.Second, func() { s.wipe("c") })
		began := time.Now()
		_, err := s.servers["c"].Backup(s.ctx(), io.Discard)
		s.is(err, raft.ErrStorage, "rescue this one")
		if took := time.Since(began); took > 10*time.Second {
			s.Errorf("Backup took %v", took)
		}
	})
}

// A timer can fire before Open has paused it, so the hold must not depend on the pause.
func TestHeldServerWhoseTimerRunsStoresNoVote(t *testing.T) {
	run(t, "abc", func(s *site) {
		startUnpaused := func() {
			s.start("a")
			synctest.Wait() // the server has paused its timer
			raft.Internals(s.servers["a"].Node).ResumeTimer()
			time.Sleep(20 * time.Second)
		}
		s.create("abc")
		s.restoreOn("a")
		startUnpaused()
		s.expectHeld("a", "b:7001 does not reply")
		s.cutPower("a")
		startUnpaused()
		s.expectHeld("a", "b:7001 does not reply")
		s.start("bc")
		s.settle("abc")
	})
}
