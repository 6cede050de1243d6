package explain

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// decode returns one test's events with their messages completed. The recorder reads a
// message by the names and types of its fields; decode adds what only the values of a
// whole test reveal. It does not modify its argument.
func decode(events []trace.Event) *decoded {
	d := &decoded{events: events}
	d.pair()
	d.dropSecondVoteRPC()
	d.inferRequests()
	d.inferReplies()
	d.fillReplyTerms()
	return d
}

// decoded is a copy-on-write view of a test's events.
type decoded struct {
	events []trace.Event
	copied bool
	rpcs   []*rpc // Raft's calls, in the order in which they were sent
	// termless is true if a request of an older term got a reply without a term.
	termless bool
}

// rpc holds the positions of a call's events; -1 marks one that was not recorded.
type rpc struct{ sent, replied, returned int }

func (d *decoded) pair() {
	byID := map[uint64]*rpc{}
	for at := range d.events {
		switch e := &d.events[at]; {
		case e.Message == nil:
		case e.Kind == trace.Send && isRaft(e.Message) && !extension(e.Message):
			byID[e.Message.ID] = &rpc{at, -1, -1}
			d.rpcs = append(d.rpcs, byID[e.Message.ID])
		case e.Kind == trace.Reply && byID[e.Message.ID] != nil:
			byID[e.Message.ID].replied = at
		case e.Kind == trace.Return && e.Flag && byID[e.Message.ID] != nil:
			byID[e.Message.ID].returned = at
		}
	}
}

func (d *decoded) message(at int) *trace.Message { return d.events[at].Message }

// edit returns the message at a position as a copy that may be modified.
func (d *decoded) edit(at int) *trace.Message {
	if !d.copied {
		d.events, d.copied = slices.Clone(d.events), true
	}
	m := *d.events[at].Message
	d.events[at].Message = &m
	return &m
}

// byMethod groups the calls that satisfy a condition by their method.
func (d *decoded) byMethod(include func(k *rpc) bool) map[string][]*rpc {
	groups := map[string][]*rpc{}
	for _, k := range d.rpcs {
		if include(k) {
			method := d.message(k.sent).Method
			groups[method] = append(groups[method], k)
		}
	}
	return groups
}

// dropSecondVoteRPC handles two methods that both have the shape of RequestVote. One of
// them is probably a pre-vote, so only a method with "vote" in its name is trusted.
func (d *decoded) dropSecondVoteRPC() {
	votes := d.byMethod(func(k *rpc) bool { return d.message(k.sent).Type == trace.RequestVote })
	for method, calls := range votes {
		if len(votes) == 1 || strings.Contains(strings.ToLower(method), "vote") {
			continue
		}
		for _, k := range calls {
			m := d.edit(k.sent)
			m.Type, m.Known, m.Term = trace.Other, false, 0
		}
	}
}

// termsOnly returns the events with every request marked Known whose term was read.
// Their indexes may be missing or wrong, so only termChecks may use them.
func (d *decoded) termsOnly() (events []trace.Event, changed bool) {
	view := &decoded{events: d.events}
	for _, k := range d.rpcs {
		if m := d.message(k.sent); !m.Known && m.Type != trace.Other && m.Term > 0 {
			view.edit(k.sent).Known = true
		}
	}
	return view.events, view.copied
}
