package gate

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const mib = 1 << 20

var (
	limits = Limits{Unsent: mib, Unsaved: 16 * mib}
	closed = Backlog{Unsent: mib}
)

func isCalled(t *Ticket) bool {
	select {
	case <-t.Called:
		return true
	default:
		return false
	}
}

// round lets the log run empty once. It returns the tickets that were called, which have left, and the others.
func round(g *Gate, tickets []*Ticket) (called, rest []*Ticket) {
	g.Advance(Backlog{})
	for _, t := range tickets {
		if isCalled(t) {
			g.Leave(t)
			called = append(called, t)
		} else {
			rest = append(rest, t)
		}
	}
	return called, rest
}

func TestCommandPassesOnlyWithinTheLimits(t *testing.T) {
	for _, test := range []struct {
		log    Backlog
		bytes  uint64
		passes bool
	}{
		{Backlog{}, 32 * mib, true},
		{Backlog{Unsent: mib - 1, Unsaved: mib - 1}, 32 * mib, true},
		{Backlog{Unsent: mib}, 1, false},
		{Backlog{Unsaved: mib}, 15 * mib, true},
		{Backlog{Unsaved: mib}, 15*mib + 1, false},
		{Backlog{Unsaved: 16 * mib}, 1, false},
	} {
		g := Gate{Limits: limits}
		if g.Passes(Long, test.bytes, test.log) != test.passes {
			t.Errorf("%+v: Passes says otherwise", test)
		}
		ticket := g.Join(Long, 1, test.bytes)
		if g.Advance(test.log); isCalled(ticket) != test.passes {
			t.Errorf("%+v: Advance says otherwise", test)
		}
	}
}

func TestNewCommandDoesNotPassAQueue(t *testing.T) {
	g := Gate{Limits: limits}
	ticket := g.Join(Long, 1, 16*mib)
	if g.Passes(Long, 1, Backlog{Unsaved: mib}) {
		t.Error("a command passes a queued one")
	}
	if g.Leave(ticket); !g.Passes(Long, 1, Backlog{Unsaved: mib}) {
		t.Error("a command waits for one that has left")
	}
}

func TestCalledTicketKeepsItsRoomUntilItLeaves(t *testing.T) {
	g := Gate{Limits: limits}
	first, second := g.Join(Long, 2, mib), g.Join(Long, 3, mib)
	g.Advance(Backlog{})
	g.Advance(Backlog{})
	if !isCalled(first) || isCalled(second) || g.Commands() != 5 || g.Bytes() != 2*mib {
		t.Fatalf("called: %v and %v; %d commands of %d bytes", isCalled(first), isCalled(second), g.Commands(), g.Bytes())
	}
	g.Leave(first)
	if g.Advance(Backlog{}); !isCalled(second) {
		t.Error("the room of a call that has given up is lost")
	}
}

func TestShortAndForwardedCommandsDoNotWaitForABurst(t *testing.T) {
	g := Gate{Limits: limits}
	var burst []*Ticket
	for range 100 {
		burst = append(burst, g.Join(Long, 1, mib))
	}
	for range 10 {
		_, burst = round(&g, burst)
		if _, rest := round(&g, []*Ticket{g.Join(LaneOf(100), 1, 100), g.Join(Forwarded, 1, 100)}); len(rest) > 0 {
			t.Fatalf("%d commands wait behind the burst", len(rest))
		}
	}
}

func TestShortAndLongCommandsGetEqualShares(t *testing.T) {
	g := Gate{Limits: limits}
	for range 1000 { // the long lane earns nothing meanwhile
		round(&g, []*Ticket{g.Join(Short, 1, 8<<10)})
	}
	var tickets []*Ticket
	for lane, bytes := range []uint64{Short: 8 << 10, Long: 2 * mib} {
		for range 20 * mib / bytes {
			tickets = append(tickets, g.Join(Lane(lane), 1, bytes))
		}
	}
	var served [Forwarded]uint64
	for len(tickets) > 0 {
		var called []*Ticket
		called, tickets = round(&g, tickets)
		for _, ticket := range called {
			served[ticket.lane] += ticket.bytes
		}
		if slices.Max(served[:])-slices.Min(served[:]) > 2*mib+8<<10 {
			t.Fatalf("the lanes have had %d bytes", served)
		}
	}
}

func TestTrickleOfShortCommandsDoesNotStarveTheLongest(t *testing.T) {
	g := Gate{Limits: limits}
	tickets := []*Ticket{g.Join(Long, 1, 32*mib), g.Join(Long, 1, 32*mib)}
	for range 2 {
		_, tickets = round(&g, append(tickets, g.Join(Short, 1, 100)))
	}
	if len(tickets) > 0 {
		t.Errorf("%d commands still wait after two Saves", len(tickets))
	}
}

func TestQueueKeepsPaceWithCommandsThatOvertakeIt(t *testing.T) {
	g := Gate{Limits: limits}
	g.Overtake(100 * mib) // nothing waits yet
	first, second := g.Join(Long, 1, mib), g.Join(Long, 1, mib)
	for i, want := range [][2]bool{{false, false}, {true, false}, {true, false}, {true, true}} {
		g.Overtake(mib / 2)
		if g.Advance(closed); want != [2]bool{isCalled(first), isCalled(second)} {
			t.Errorf("after %d halves of a MiB, called: %v and %v", i+1, isCalled(first), isCalled(second))
		}
	}
}

func TestForwardedBatchWaitsOnlyForItsOwnLaneAndTheSave(t *testing.T) {
	for log, passes := range map[Backlog]bool{
		{Unsent: 32 * mib, Forwarded: mib - 1}: true,
		{Unsent: mib, Forwarded: mib}:          false,
		{Unsaved: 16 * mib}:                    false,
	} {
		g := Gate{Limits: limits}
		g.Join(Long, 1, mib)
		if g.Passes(Forwarded, 100, log) != passes {
			t.Errorf("%+v: Passes is not %v", log, passes)
		}
		ticket := g.Join(Forwarded, 1, 100)
		if g.Advance(log); isCalled(ticket) != passes {
			t.Errorf("%+v: called is not %v", log, passes)
		}
	}
}

func TestMarkCoversOnlyEarlierTickets(t *testing.T) {
	g := Gate{Limits: limits}
	first, second := g.Join(Long, 2, mib), g.Join(Forwarded, 1, mib)
	g.Mark()
	g.Leave(g.Join(Short, 3, 1))
	g.Join(Short, 1, 1)
	g.CallAll()
	if g.Leave(first); !g.HasMarked() {
		t.Error("a called ticket does not count")
	}
	if g.Leave(second); g.HasMarked() {
		t.Error("a later ticket counts")
	}
}

func TestCallAllIgnoresTheLimits(t *testing.T) {
	g := Gate{Limits: limits}
	tickets := []*Ticket{g.Join(Long, 1, 32*mib), g.Join(Forwarded, 1, 32*mib), g.Join(Short, 1, 1)}
	if g.CallAll(); g.HasQueue() || slices.ContainsFunc(tickets, func(t *Ticket) bool { return !isCalled(t) }) {
		t.Error("a ticket is not called")
	}
}

func TestRandomCallsKeepTheirOrderAndTheLimits(t *testing.T) {
	for seed := range uint64(50) {
		random, g := rand.New(rand.NewPCG(seed, 0)), Gate{Limits: limits}
		var tickets []*Ticket
		for step := 0; step < 200 || len(tickets) > 0; step++ {
			for i := random.IntN(4); i > 0 && step < 200; i-- {
				tickets = append(tickets, g.Join(Lane(random.IntN(int(lanes))), 1, 1+random.Uint64N(2<<random.IntN(24))))
			}
			if at := random.IntN(4*len(tickets) + 1); at < len(tickets) { // its caller gives up
				g.Leave(tickets[at])
				tickets = slices.Delete(tickets, at, at+1)
			}
			before := tickets
			called, rest := round(&g, tickets)
			var bytes, longest [2]uint64 // of the local lanes, and of Forwarded
			for _, ticket := range called {
				at := ticket.lane / Forwarded
				bytes[at] += ticket.bytes
				longest[at] = max(longest[at], ticket.bytes)
				isPassed := func(other *Ticket) bool { return other.lane == ticket.lane && !isCalled(other) }
				if slices.ContainsFunc(before[:slices.Index(before, ticket)], isPassed) {
					t.Fatalf("seed %d: a ticket has passed an earlier one of its lane", seed)
				}
			}
			if max(bytes[0]-longest[0], bytes[1]-longest[1]) >= limits.Unsent || (len(called) == 0 && len(rest) > 0) {
				t.Fatalf("seed %d: %d tickets of %d bytes are called, and %d wait", seed, len(called), bytes, len(rest))
			}
			tickets = rest
		}
		if g.Bytes() != 0 || g.Commands() != 0 || g.HasQueue() || !g.Passes(Long, mib, Backlog{Unsent: mib - 1}) {
			t.Errorf("seed %d: the empty gate is %+v", seed, g)
		}
	}
}
