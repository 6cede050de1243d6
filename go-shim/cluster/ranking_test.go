package cluster_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
)

var lastEntry = regexp.MustCompile(`(?m)^Server .* last (entry \d+ of term \d+)\.(.*)$`)

// check returns the position that pontoon-kv check prints for a directory, and the rest of that line.
func (s *site) check(host string) (position, note string) {
	s.Helper()
	report, err := datadir.Dir(s.dir(host)).Verify()
	s.must(err)
	match := lastEntry.FindStringSubmatch(report)
	return match[1], match[2]
}

func (s *site) expectRecoveredAt(host, want string) {
	s.Helper()
	if got, note := s.check(host); got != want || !strings.Contains(note, "recovered at "+want+" and has no later write") {
		s.Fatalf("%s has last %s, want %s:%s", host, got, want, note)
	}
}

// loseMajority leaves a stopped cluster in which a has lost its disk, and c lacks writes that b has.
func (s *site) loseMajority() {
	s.configure(func(node *raft.Config) { node.SnapshotBytes = 0 })
	s.create("abc")
	s.crash("c")
	s.write("a")
	s.crash("ab")
	s.wipe("a")
}

func TestRecoveredDirectoryKeepsItsPositionUntilAClientWrites(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.loseMajority()
		stale, note := s.check("c")
		if strings.Contains(note, "recovered") {
			s.Errorf("check says of an ordinary directory:%s", note)
		}
		for _, at := range []string{"", address("c"), ""} {
			_, err := datadir.Dir(s.dir("c")).Recover(0, at)
			s.must(err)
			s.expectRecoveredAt("c", stale)
			s.start("c")
			time.Sleep(5 * time.Second)
			s.crash("c")
			s.expectRecoveredAt("c", stale)
		}
		s.peers, s.written = "ac", s.written[:len(s.written)-1] // the new cluster starts without b
		for range 2 {
			s.start("ac")
			s.settle("ac")
			s.crash("ac")
			s.expectRecoveredAt("a", stale)
			s.expectRecoveredAt("c", stale)
		}
		s.start("ac")
		s.write("a")
		s.crash("ac")
		if got, note := s.check("c"); got == stale || !strings.Contains(note, "recovered at "+stale+" and has later writes") {
			s.Errorf("after a write, c has last %s:%s", got, note)
		}
	})
}

func TestRescueAndItsRestoreHaveThePositionBeforeARecovery(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.loseMajority()
		stale, _ := s.check("c")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.start("c")
		var backup bytes.Buffer
		info, note, err := raft.Internals(s.servers["c"]).Rescue(s.ctx(), &backup)
		s.must(err)
		if got := fmt.Sprintf("entry %d of term %d", info.Index, info.Term); got != stale || !strings.Contains(note, "recovered at "+stale) {
			s.Errorf("the rescue has %s, want %s: %s", got, stale, note)
		}
		_, err = cluster.Restore(s.dir("a"), address("a"), &backup)
		s.must(err)
		s.expectRecoveredAt("a", stale)
	})
}

func TestRescueReportsEntriesThatAreNotApplied(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		leader := raft.Internals(s.servers["a"])
		if _, note, err := leader.Rescue(s.ctx(), new(bytes.Buffer)); err != nil || note != "" {
			s.Errorf("with every entry applied: %q, %v", note, err)
		}
		s.crash("bc")
		_, _, err := s.servers["a"].Start([]byte("uncommitted"))
		s.must(err)
		info, note, err := leader.Rescue(s.ctx(), new(bytes.Buffer))
		if want := fmt.Sprintf("ends later, at entry %d of term %d", info.Index+1, info.Term); err != nil || !strings.Contains(note, want) {
			s.Errorf("got %q, %v, want %q", note, err, want)
		}
	})
}

func TestWaitingServerShowsThatAPeerHasLaterWrites(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.loseMajority()
		later, _ := s.check("b")
		stale, _ := s.check("c")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.start("abc")
		time.Sleep(10 * time.Second)
		s.is(s.servers["c"].Health(), raft.ErrNoLeader, "recovered at "+stale)
		s.is(s.servers["c"].Health(), raft.ErrNoLeader, "ends at "+later+". Keep all files")
		s.crash("abc")
		s.must(cluster.Recover(s.dir("b"), address("b")))
		s.start("abc")
		time.Sleep(10 * time.Second)
		s.is(s.servers["b"].Health(), raft.ErrNoLeader, "waits too, at "+stale)
		s.is(s.servers["c"].Health(), raft.ErrNoLeader, "waits too, at "+later)
		s.crash("c")
		s.wipe("c")
		s.start("c")
		s.settle("abc")
	})
}

func TestTwoEqualRecoveredDirectoriesShowTheSameEntry(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		s.crash("ab")
		last, _ := s.check("a")
		if !strings.Contains(fmt.Sprint(s.check("b")), last) {
			s.Fatalf("only a ends at %s", last)
		}
		for _, host := range hosts("ab") {
			s.must(cluster.Recover(s.dir(host), address(host)))
		}
		s.start("ab")
		time.Sleep(10 * time.Second)
		s.is(s.servers["a"].Health(), raft.ErrNoLeader, "waits too, at "+last)
		s.is(s.servers["b"].Health(), raft.ErrNoLeader, "waits too, at "+last)
	})
}

func TestWaitingServerComparesNoEntryOfAnotherCluster(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.loseMajority()
		old, err := datadir.Dir(s.dir("b")).Inspect()
		s.must(err)
		s.must(cluster.Recover(s.dir("c"), address("c")))
		if _, note := s.check("c"); !strings.Contains(note, fmt.Sprint(old.ID)) {
			s.Errorf("check does not name server %d:%s", old.ID, note)
		}
		s.peers, s.written = "ac", s.written[:len(s.written)-1] // the new cluster starts without b
		s.start("ac")
		s.settle("ac")
		s.write("c")
		s.crash("ac")
		s.wipe("a")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		if _, note := s.check("c"); strings.Contains(note, fmt.Sprint(old.ID)) {
			s.Errorf("check compares the second recovery with server %d:%s", old.ID, note)
		}
		s.peers = "abc"
		s.start("abc")
		time.Sleep(10 * time.Second)
		s.is(s.servers["c"].Health(), raft.ErrNoLeader, "Keep all files")
		manual.Expect(s, s.servers["c"].Health(), "If they cannot be compared, check the data of each")
	})
}

func TestWaitingServerGivesUpNoWriteForAClusterWithoutALeader(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("abc")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.peers = "c"
		s.start("c")
		s.settle("c")
		s.write("c") // the old cluster lacks this write, and still has a majority of its disks
		s.crash("c")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.peers = "abc"
		s.start("ac")
		time.Sleep(10 * time.Second)
		health := s.servers["c"].Health()
		s.is(health, raft.ErrNoLeader, "has no leader")
		manual.Expect(s, health, "has no leader", "start those servers", "aside")
		if strings.Contains(health.Error(), "aside") {
			s.Errorf("the advice discards the only copy of a write: %v", health)
		}
		s.start("b")
		time.Sleep(10 * time.Second)
		s.is(s.servers["c"].Health(), raft.ErrNoLeader, "which has a leader. Keep all files")
		manual.Expect(s, s.servers["c"].Health(), "Unless the waiting directory's last write was in that cluster, each may have writes")
	})
}

func TestWaitingCopyDoesNotRankItsOriginal(t *testing.T) {
	run(t, "abcd", func(s *site) {
		s.peers = "abc"
		s.create("abc")
		s.crash("abc")
		s.copyDir("c", "d")
		s.must(cluster.Recover(s.dir("d"), address("d")))
		s.peers = "d"
		s.start("d")
		s.settle("d")
		s.write("d")
		s.crash("d")
		s.must(cluster.Recover(s.dir("d"), address("d")))
		s.peers = "cd"
		for _, host := range hosts("dc") { // first the original is stopped, and then it runs
			s.start(host)
			time.Sleep(10 * time.Second)
			s.is(s.servers["d"].Health(), raft.ErrNoLeader, "Keep all files")
			manual.Expect(s, s.servers["d"].Health(), "If they cannot be compared, check the data of each")
		}
	})
}

func TestCheckDoesNotListTheOldServersAfterASnapshotHasHiddenARecovery(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.loseMajority()
		old, err := datadir.Dir(s.dir("b")).Inspect()
		s.must(err)
		if _, note := s.check("c"); !strings.Contains(note, fmt.Sprint(old.ID)) {
			s.Errorf("check does not list server %d:%s", old.ID, note)
		}
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.peers, s.written = "ac", s.written[:len(s.written)-1] // the new cluster starts without b
		s.start("ac")
		s.settle("ac")
		_, err = s.servers["c"].TakeSnapshot(s.ctx())
		s.must(err)
		s.crash("ac")
		if _, note := s.check("c"); strings.Contains(note, fmt.Sprint(old.ID)) || !strings.Contains(note, "Members") {
			s.Errorf("check lists server %d, or no members:%s", old.ID, note)
		}
	})
}
