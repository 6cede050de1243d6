package conformance

import (
	"fmt"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

var savesAtomically = &rig.Rule{ID: "saves-atomically", Source: "Figure 2, §7",
	Text: "A server can crash after any save. So each save leaves a term, vote, log and snapshot that belong together."}

var (
	persistenceCrashes = []experiment{
		{"each-save-of-append", savesAtomically, 3, afterEachSave(appending)},
		{"each-save-of-election", savesAtomically, 3, afterEachSave(voting)},
		{"each-save-of-conflict", savesAtomically, 3, afterEachSave(replacingEntries)},
	}
	snapshotCrashes = []experiment{
		{"each-save-of-snapshot", savesAtomically, 3, afterEachSave(compacting)},
		{"each-save-of-install", savesAtomically, 3, afterEachSave(installing)},
		{"each-save-of-restart", savesAtomically, 3, afterEachSave(restarting)},
	}
)

// An operation makes one server save its state.
type operation struct {
	server *rig.Server
	text   string      // what that server does
	begin  func()      // must not wait for that server
	isDone func() bool // apart from saves within an instant
}

// afterEachSave repeats an operation, with a crash after its first save, then after its second, and so on until
// the operation has no further save.
func afterEachSave(prepare func(*rig.Cluster) operation) func(*rig.Cluster) {
	return func(c *rig.Cluster) {
		running(c, c.Servers...)
		for i, nth := range []string{"first", "second", "third", "fourth", "fifth"} {
			c.NextRound()
			c.Sleep(instant)
			leader, _ := currentLeader(c)
			term := leader.Term // every server has replied in it
			c.Require(!slices.ContainsFunc(c.Servers, func(s *rig.Server) bool { return s.Term != term }), leaderChanged)
			op := prepare(c)
			s := op.server
			saved := s.SavedSnapshot()
			c.Test("%v %s, and crashes right after its %s save.", s, op.text, nth)
			cancel := c.CrashAfterSave(s, i+1)
			op.begin()
			c.Within(timerLimit, func() bool { return !s.Up() || op.isDone() })
			c.Sleep(instant)
			cancel()
			if s.Up() {
				return
			}
			c.Expose("%v restarts. All servers are connected, and are given a new command.", s)
			expectSaved(c, saved, s)
			c.Boot(s)
			c.Expect(s.Term >= term, "GetState on %v returned term %d before the crash, and term %d after it.", s, term, s.Term)
			expectAgreement(c, c.Servers...)
		}
	}
}

func appending(c *rig.Cluster) operation {
	leader, followers := currentLeader(c)
	s := followers[0]
	var cmd *rig.Command
	return operation{
		server: s, text: "receives a command",
		begin:  func() { cmd = start(c, leader, 1)[0] },
		isDone: func() bool { return s.Has(cmd) },
	}
}

func voting(c *rig.Cluster) operation {
	_, followers := currentLeader(c)
	return operation{
		server: followers[0], text: "takes part in an election",
		begin:  func() { c.Connect(followers...) },
		isDone: func() bool { return leaderOf(followers...) != nil },
	}
}

func replacingEntries(c *rig.Cluster) operation {
	first, _ := currentLeader(c)
	f := forkFrom(c, first, 2, 1)
	return operation{
		server: first, text: "receives the entries that replace its own",
		begin:  func() { c.Link(f.leader, first, rig.Pass, rig.Pass) },
		isDone: func() bool { return first.Applied >= f.leader.Applied },
	}
}

func compacting(c *rig.Cluster) operation {
	leader, followers := currentLeader(c)
	s := followers[0]
	c.Step("All servers apply two more commands.")
	index := commit(c, leader, 2, c.Servers...) - 1
	c.Sleep(instant)
	return operation{
		server: s, text: fmt.Sprintf("is given a call of Snapshot(%d)", index),
		begin:  func() { c.GoSnapshot(index, s) },
		isDone: func() bool { return s.SavedSnapshot() == index },
	}
}

func installing(c *rig.Cluster) operation {
	leader, followers := currentLeader(c)
	s, other := followers[0], followers[1]
	c.Step("%v is down while the others commit two commands.", s)
	c.Crash(s)
	index := commit(c, leader, 2, leader, other)
	snapshot(c, index, leader, other)
	c.Connect(leader, other)
	c.Boot(s)
	return operation{
		server: s, text: "receives the snapshot",
		begin:  func() { c.Connect(c.Servers...) },
		isDone: func() bool { return s.Applied >= index },
	}
}

func restarting(c *rig.Cluster) operation {
	leader, followers := currentLeader(c)
	s := followers[0]
	durableSnapshot(c, s.Applied, s)
	c.Connect(leader, followers[1])
	c.Crash(s)
	c.Sleep(time.Millisecond)
	return operation{server: s, text: "restarts in isolation", begin: func() { c.Boot(s) }, isDone: s.Up}
}
