package conformance

import (
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// After its faults, a random schedule has a finding only if the cluster never applies a new command. A follower that
// needs an election or a further command to catch up is advice, because the paper allows both.

var needsNoElection = &rig.Rule{ID: "needs-no-election", Source: "§5.2, §5.3", Guide: "backing-up", Advice: true,
	Text: "A leader keeps sending to a follower that is behind. " +
		"Otherwise that follower times out, and catches up only under the next leader."}

// recoveryLimit is the time in which the servers get new commands. The lab's tests allow 10 s, with retries.
const recoveryLimit = 15 * time.Second

// recover ends all faults, and expects a majority and then all servers to catch up.
func (s *schedule) recover() {
	c := s.c
	s.cancelPlannedCrash()
	s.boot()
	connected := c.Servers
	if s.victim < 0 && s.chance(30) {
		connected = s.majority(s.byRole())
	}
	c.Test("No further message between %s is lost or delayed.", names(connected...))
	s.connect(connected...)
	c.Latency = time.Millisecond
	if s.chance(50) && (s.pause != nil || len(s.held()) > 0) { // what was held is then older than all else
		c.Sleep(heartbeat)
	}
	s.endPause()
	s.resumeService()
	if held := s.held(); len(held) > 0 {
		s.deliver(held)
	}
	c.Sleep(instant)
	s.expectRecovery(connected)
	if s.isPartitioned {
		c.Test("All servers are connected.")
		s.connect(c.Servers...)
		c.Sleep(instant)
		s.expectRecovery(c.Servers)
	}
}

// expectRecovery lets each leader bring the servers up to date, and then gives it a command for all of them to apply.
func (s *schedule) expectRecovery(servers []*rig.Server) {
	c, begin := s.c, time.Now()
	limit := recoveryLimit + s.backUpTime(servers)
	for time.Since(begin) < limit && elects(c, servers...) {
		l := leadership{leaderOf(servers...), leaderOf(servers...).Term, servers}
		s.catchUp(l, s.lastAccepted(l.term))
		if l.isOver() {
			continue
		}
		c.Test("%v, the leader of term %d, is given a new command.", l.leader, l.term)
		cmd := c.Start(l.leader)
		s.commands = append(s.commands, cmd)
		if !cmd.Accepted {
			c.Sleep(heartbeat)
		} else if s.catchUp(l, cmd.Index) && cmd.AppliedBy != nil {
			return
		}
	}
	c.ExpectProgress(false, "%s did not all apply a new command within %v without faults.",
		names(servers...), time.Since(begin).Round(time.Second))
}

// backUpTime is enough for a leader that backs up by one entry with each heartbeat.
func (s *schedule) backUpTime(servers []*rig.Server) time.Duration {
	return time.Duration(max(0, len(s.commands)-furthestBehind(servers...).Applied)) * heartbeat
}

// furthestBehind returns the first server that has applied the least.
func furthestBehind(servers ...*rig.Server) *rig.Server {
	return slices.MinFunc(servers, func(a, b *rig.Server) int { return a.Applied - b.Applied })
}

// lastAccepted returns the index up to which a leader must make all servers apply without a further command. Entries
// of earlier terms do not count even if it has applied them, because many Rafts let commitIndex fall.
func (s *schedule) lastAccepted(term int) (index int) {
	for _, cmd := range s.commands {
		if cmd.Accepted && cmd.Term == term {
			index = max(index, cmd.Index)
		}
	}
	return index
}

// leadership is the term of a leader among connected servers.
type leadership struct {
	leader  *rig.Server
	term    int
	servers []*rig.Server
}

func (l leadership) isOver() bool { return l.leader.Term != l.term || !leads(l.leader, l.servers...) }

// furthestBehind returns the server that has applied the least, and of equals the leader.
func (l leadership) furthestBehind() *rig.Server {
	return furthestBehind(append([]*rig.Server{l.leader}, l.servers...)...)
}

// catchUp reports whether all servers apply an index under one leader. It gives advice if one is stuck.
func (s *schedule) catchUp(l leadership, index int) bool {
	c, begin := s.c, time.Now()
	isDone := func() bool { return l.furthestBehind().Applied >= index }
	isDecided := func() bool { return isDone() || l.isOver() }
	// A timer that fires before the leader's first heartbeat is a late effect of the faults.
	if c.Within(heartbeat+instant, isDecided) {
		return isDone()
	}
	c.Within(commitLimit+s.backUpTime(l.servers), isDecided)
	stuck, waited := l.furthestBehind(), time.Since(begin).Round(10*time.Millisecond)
	switch {
	case isDone():
		return true
	case !l.isOver():
		c.Fail(catchesUpIdle, rig.Facts{Waited: true}, "%v stayed at index %d of %d for %v without faults or a further command.",
			stuck, stuck.Applied, index, waited)
	case stuck != l.leader && stuck.Term > l.term && l.leader.Term == l.term:
		c.Fail(needsNoElection, rig.Facts{Waited: true}, "%v stayed at index %d of %d for %v without faults, and then started an election.",
			stuck, stuck.Applied, index, waited)
	}
	return false
}
