package conformance

import (
	"fmt"
	"slices"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// These are the actions of a random schedule on the network. None repeats a request, because the labs' network does
// not, and the rules of labrun explain rely on that.

var outcomes = map[rig.Action]string{rig.Pass: "delivered", rig.Hold: "delayed", rig.Drop: "lost"}

func (s *schedule) link(from, to []*rig.Server, request, reply rig.Action) {
	s.isPartitioned = true
	for _, a := range from {
		for _, b := range to {
			s.c.Link(a, b, request, reply)
		}
	}
}

func (s *schedule) connect(servers ...*rig.Server) {
	s.c.Connect(servers...)
	s.isPartitioned = len(servers) < len(s.c.Servers)
}

func (s *schedule) hold() bool { return s.disturb(rig.Hold) }

func (s *schedule) drop() bool { return s.disturb(rig.Drop) }

// disturb applies an action to the requests or the replies of some RPCs from or to one server.
func (s *schedule) disturb(action rig.Action) bool {
	target := s.target()
	from, to := without(s.byRole(), target), []*rig.Server{target}
	if s.victim < 0 && s.chance(30) {
		from = shuffled(s, from)[:1+s.rng.IntN(len(from))]
	}
	if s.victim < 0 && (s.chance(30) || target.Leads) {
		from, to = to, from
	}
	request, reply, what := action, rig.Pass, "Requests"
	if s.chance(50) {
		request, reply, what = rig.Pass, action, "The replies to requests"
	}
	s.c.Test("%s from %s to %s are %s.", what, names(from...), names(to...), outcomes[action])
	s.link(from, to, request, reply)
	return true
}

func (s *schedule) changeLatency() bool {
	s.c.Latency = oneOf[time.Duration](s, 1, 5, 20, 40) * time.Millisecond
	s.c.Test("Messages take %v.", s.c.Latency)
	return true
}

// isolate often gives a leader commands that no other server gets.
func (s *schedule) isolate() bool {
	target := s.target()
	s.c.Test("%v is isolated.", target)
	s.link([]*rig.Server{target}, s.c.Servers, rig.Drop, rig.Drop)
	s.link(s.c.Servers, []*rig.Server{target}, rig.Drop, rig.Drop)
	if target.Leads && s.chance(60) {
		s.startOn(target, s.burst())
	}
	return true
}

// partition splits five servers. The leader is often in the minority, whose replies may be slow.
func (s *schedule) partition() bool {
	if s.victim >= 0 || len(s.c.Servers) < 5 {
		return false
	}
	first := s.byRole()[0]
	if s.chance(25) {
		first = s.anyServer()
	}
	minority := []*rig.Server{first, oneOf(s, without(s.byRole(), first)...)}
	s.c.Test("%s are partitioned from the others.", names(minority...))
	s.connect(without(s.c.Servers, minority...)...)
	reply := oneOf(s, rig.Pass, rig.Hold)
	if reply == rig.Hold {
		s.c.Test("The replies between them are delayed.")
	}
	s.link(minority, minority, rig.Pass, reply)
	if first.Leads {
		s.startOn(first, s.burst())
	}
	return true
}

// elect connects a majority that has no leader, and returns at the moment when it has one.
func (s *schedule) elect() bool {
	c := s.c
	candidates := slices.DeleteFunc(s.byRole()[1:], func(server *rig.Server) bool { return !server.Up() })
	voters := s.majority(candidates)
	if voters == nil || s.victim >= 0 {
		return false
	}
	c.Test("Only %s are connected, until they have a leader.", names(voters...))
	s.connect(voters...)
	if s.chance(35) {
		c.Test("The requests that it sends as the leader are lost.")
		s.link(voters, voters, rig.VotesOnly, rig.Pass)
	}
	if c.Within(2*time.Second, func() bool { return leaderOf(voters...) != nil }) && s.chance(70) {
		s.startOn(leaderOf(voters...), s.burst())
	}
	return true
}

func (s *schedule) reconnect() bool {
	if !s.isPartitioned {
		return false
	}
	if s.chance(60) {
		s.c.Test("All servers are connected. Delayed messages stay in flight.")
		s.connect(s.c.Servers...)
		return true
	}
	a := s.anyServer()
	pair := []*rig.Server{a, oneOf(s, without(s.byRole(), a)...)}
	s.c.Test("%s are connected.", names(pair...))
	s.link(pair, pair, rig.Pass, rig.Pass)
	return true
}

// held returns the RPCs whose request or reply is held, the oldest first.
func (s *schedule) held() (all []*rig.Request) {
	for _, from := range s.c.Servers {
		for _, to := range s.c.Servers {
			all = append(all, s.c.Held(from, to)...)
		}
	}
	slices.SortStableFunc(all, func(a, b *rig.Request) int { return a.Sent.Compare(b.Sent) })
	return all
}

func (s *schedule) release() bool {
	held := s.held()
	if len(held) == 0 {
		return false
	}
	if s.chance(50) {
		s.deliver(held)
		return true
	}
	r := oneOf(s, held[0], held[len(held)-1], oneOf(s, held...))
	what := "the " + r.Method()
	if r.Handled {
		what = "the reply to " + what
	}
	s.c.Test("The network delivers %s that %v sent to %v %v ago.", what, r.From, r.To, time.Since(r.Sent).Round(time.Millisecond))
	s.c.Release(r)
	return true
}

// deliver ends the flight of some held messages.
func (s *schedule) deliver(held []*rig.Request) {
	c, gap := s.c, oneOf(s, time.Millisecond, time.Millisecond, 5*time.Millisecond)
	what := fmt.Sprintf("The delayed messages (%d)", len(held))
	switch n := s.rng.IntN(100); {
	case n < 15:
		c.Test("%s are lost.", what)
		c.Lose(held...)
		return
	case n < 45:
		c.Test("%s arrive together.", what)
		c.Release(shuffled(s, held)...)
		return
	case n < 75:
		c.Test("%s arrive, the newest first.", what)
		slices.Reverse(held)
	default:
		c.Test("%s arrive in a random order.", what)
		held = shuffled(s, held)
	}
	for _, r := range held {
		c.Release(r)
		c.Sleep(gap)
	}
}

// reorder is the labs' unreliable network for a moment, under a stream of commands.
func (s *schedule) reorder() bool {
	c, leaders := s.c, s.leaders()
	if len(leaders) == 0 {
		return false
	}
	leader, commands := leaders[0], 2+s.rng.IntN(6)
	c.Test("%v is given %d commands, one after the other. Its requests and their replies are reordered, and some are lost.",
		leader, commands)
	s.link(leaders[:1], c.Servers, rig.Hold, rig.Hold)
	for ; commands > 0 && leader.Up(); commands-- {
		s.commands = append(s.commands, c.GoStart(leader))
		for range 3 {
			c.Sleep(s.upTo(instant / 2))
			for _, r := range s.held() {
				switch n := s.rng.IntN(100); {
				case r.From != leader:
				case n < 5:
					c.Lose(r)
				case n < 50:
					c.Release(r)
				}
			}
		}
	}
	c.Test("The further requests of %v are delivered. Delayed messages stay in flight.", leader)
	s.link(leaders[:1], c.Servers, rig.Pass, rig.Pass)
	return true
}
