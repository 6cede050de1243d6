package conformance

import (
	"cmp"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// These are the actions of a random schedule on the servers and their services. None waits for a call into a Raft,
// which an earlier step may have blocked.

func (s *schedule) start() bool {
	leaders := s.leaders()
	if len(leaders) == 0 {
		return false
	}
	s.startOn(oneOf(s, leaders...), s.burst())
	return true
}

// burst returns a number of commands.
func (s *schedule) burst() int {
	if s.chance(2) {
		return 30
	}
	return oneOf(s, 1, 1, 1, 1, 2, 2, 3, 5)
}

// startOn returns the last of n new commands.
func (s *schedule) startOn(leader *rig.Server, n int) (last *rig.Command) {
	if n == 1 {
		s.c.Test("%v, the leader of term %d, is given a command.", leader, leader.Term)
	} else {
		s.c.Test("%v, the leader of term %d, is given %d commands.", leader, leader.Term, n)
	}
	for range n {
		last = s.c.GoStart(leader)
		s.commands = append(s.commands, last)
	}
	return last
}

// pause is a [rig.Pause] of a schedule.
type pause struct {
	*rig.Pause
	server *rig.Server
	nth    int // of Sites; 0 if it holds a send on applyCh
}

// pauseGoroutine begins a pause, or ends the current one.
func (s *schedule) pauseGoroutine() bool {
	if s.pause != nil {
		s.endPause()
		return true
	}
	c, server, atSend := s.c, s.anyServer(), s.chance(30)
	if atSend {
		server = s.target()
	}
	switch nth := 1 + s.rng.IntN(6); {
	case !server.Up():
		return false
	case atSend:
		c.Test("The next goroutine of %v that is about to send on applyCh is held.", server)
		s.pause = &pause{c.PauseAtSend(server), server, 0}
	default:
		c.Test("Goroutines of %v are held when they reach one of its calls of Lock.", server)
		s.pause = &pause{c.PauseAtNthSite(server, nth, s.chance(50)), server, nth}
	}
	return true
}

func (s *schedule) endPause() {
	switch p := s.pause; {
	case p == nil:
		return
	case p.Held == 0:
		s.c.Test("No goroutine of %v has reached that line, and none is held any more.", p.server)
	case p.nth == 0:
		s.c.Test("The goroutine of %v that was held before its send on applyCh continues.", p.server)
	default:
		s.c.Test("The goroutines of %v that were held before Lock at %s continue.", p.server, p.Sites[p.nth-1])
	}
	s.pause.End()
	s.pause = nil
}

func (s *schedule) pauseService() bool {
	switch {
	case s.slow == nil:
		s.slow = s.target()
		s.c.Test("The service of %v stops reading applyCh.", s.slow)
		s.slow.PauseService()
	case s.chance(50):
		s.c.Test("The service of %v reads one message.", s.slow)
		s.slow.ResumeService()
		s.slow.PauseService()
	default:
		s.resumeService()
	}
	return true
}

func (s *schedule) resumeService() {
	if s.slow != nil {
		s.c.Test("The service of %v reads applyCh again.", s.slow)
		s.slow.ResumeService()
		s.slow = nil
	}
}

func (s *schedule) crash() bool {
	c, server := s.c, s.target()
	switch n := s.rng.IntN(100); {
	case !server.Up():
		return false
	case n < 20 && s.cancelCrash == nil:
		nth := s.rng.IntN(2)
		c.Test("%v will crash right after its %s save.", server, []string{"next", "second"}[nth])
		s.cancelCrash = c.CrashAfterSave(server, 1+nth)
	case n < 30 && s.victim < 0:
		c.Test("All servers crash.")
		c.Crash(c.Servers...)
		s.boot()
	default:
		c.Test("%v crashes.", server)
		c.Crash(server)
		if s.chance(40) {
			s.boot()
		}
	}
	return true
}

// boot restarts the servers that are down.
func (s *schedule) boot() bool {
	down := s.serversThat(func(server *rig.Server) bool { return !server.Up() })
	if len(down) == 0 {
		return false
	}
	if slices.Contains(down, s.slow) {
		s.resumeService() // Make may wait for it
	}
	s.cancelPlannedCrash()
	s.c.Sleep(time.Millisecond)
	for _, server := range down {
		s.c.Test("%v restarts.", server)
		s.c.Boot(server)
	}
	return true
}

func (s *schedule) cancelPlannedCrash() {
	if s.cancelCrash != nil {
		s.cancelCrash()
		s.cancelCrash = nil
	}
}

// snapshot has one service or all of them take a snapshot, which may lag behind what they have applied.
func (s *schedule) snapshot() bool {
	able := slices.DeleteFunc(s.byRole(), func(server *rig.Server) bool {
		return !server.Up() || server.Applied <= server.SavedSnapshot()
	})
	if one := s.anyServer(); s.chance(70) && slices.Contains(able, one) {
		able = []*rig.Server{one}
	}
	for _, server := range able {
		index := server.Applied
		if s.chance(30) {
			index -= s.rng.IntN(index - server.SavedSnapshot())
		}
		s.snapshotOn(server, index)
	}
	return len(able) > 0
}

func (s *schedule) snapshotOn(server *rig.Server, index int) {
	s.c.Test("Snapshot(%d) is called on %v.", index, server)
	s.c.GoSnapshot(index, server)
}

func (s *schedule) snapshotRegularly() bool {
	every := oneOf(s, 1, 2, 3, 5)
	s.c.Test("From now on, each service calls Snapshot at intervals of %d in the log.", every)
	for _, server := range s.c.Servers {
		server.SnapshotEvery = every
	}
	return true
}

// outrun commits entries that a follower has not acknowledged, and has it or the leader compact them. Single
// actions rarely do that.
func (s *schedule) outrun() bool {
	c, leader := s.c, leaderOf(s.c.Servers...)
	if leader == nil {
		return false
	}
	follower := s.followerToOutrun(leader)
	link := func(request, reply rig.Action) {
		c.Test("From %v to %v, requests are %s and their replies are %s.", leader, follower, outcomes[request], outcomes[reply])
		s.link([]*rig.Server{leader}, []*rig.Server{follower}, request, reply)
	}
	if action := oneOf(s, rig.Drop, rig.Hold); s.chance(60) {
		link(action, rig.Pass)
	} else {
		link(rig.Pass, action)
	}
	n := 1 + s.rng.IntN(3)
	last := s.startOn(leader, n)
	if !c.Within(heartbeat, func() bool { return leader.Has(last) }) {
		return true
	}
	compacts := leader
	if s.chance(30) && c.Within(heartbeat, func() bool { return follower.Has(last) }) {
		compacts = follower
	}
	c.Sleep(time.Millisecond)
	if compacts.Up() && compacts.Applied >= n {
		s.snapshotOn(compacts, compacts.Applied-s.rng.IntN(n))
		c.Sleep(time.Millisecond)
	}
	link(oneOf(s, rig.Pass, rig.Pass, rig.Hold, rig.Drop), oneOf(s, rig.Pass, rig.Pass, rig.Pass, rig.Hold, rig.Drop))
	c.Sleep(heartbeat / 2)
	return true
}

// followerToOutrun prefers a server that already has a backlog.
func (s *schedule) followerToOutrun(leader *rig.Server) *rig.Server {
	var preferred *rig.Server
	if s.victim >= 0 {
		preferred = s.target()
	}
	if s.pause != nil {
		preferred = cmp.Or(preferred, s.pause.server)
	}
	if preferred = cmp.Or(preferred, s.slow); preferred != nil && preferred != leader {
		return preferred
	}
	return oneOf(s, without(s.byRole(), leader)...)
}
