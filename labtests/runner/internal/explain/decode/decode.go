// Package decode reads the messages of any Raft in the terms of Figures 2 and 13, whatever its
// field names and numbering, and parses the panic or goroutine dump that a test printed.
package decode

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// Messages returns one test's events with their messages completed. The recorder reads a
// message by the names and types of its fields; decode adds what only the values of a
// whole test reveal. It does not modify its argument.
func Messages(events []trace.Event) *Decoded {
	d := &Decoded{Events: events}
	d.pair()
	d.dropSecondVoteRPC()
	d.guess(d.inferRequests)
	d.dropPlaceholders()
	d.guess(d.inferReplies)
	d.fillReplyTerms()
	return d
}

// Decoded is a copy-on-write view of a test's events.
type Decoded struct {
	Events []trace.Event
	// Guessed is true if the meaning of some field was inferred from its values, because its name was not recognised.
	Guessed bool

	edits  int
	copied bool
	rpcs   []*rpc // Raft's calls, in the order in which they were sent
	// termless is true if a request of an older term got a reply without a term.
	termless bool
}

// guess runs a step that may infer the meaning of fields, and notes whether it did.
func (d *Decoded) guess(infer func()) {
	before := d.edits
	infer()
	d.Guessed = d.Guessed || d.edits > before
}

// rpc holds the positions of a call's events; -1 marks one that was not recorded.
type rpc struct{ sent, replied, returned int }

func (d *Decoded) pair() {
	byID := map[uint64]*rpc{}
	for at := range d.Events {
		switch e := &d.Events[at]; {
		case e.Message == nil:
		case e.Kind == trace.Send && IsRaft(e.Message) && !IsExtension(e.Message):
			byID[e.Message.ID] = &rpc{at, -1, -1}
			d.rpcs = append(d.rpcs, byID[e.Message.ID])
		case e.Kind == trace.Reply && byID[e.Message.ID] != nil:
			byID[e.Message.ID].replied = at
		case e.Kind == trace.Return && e.Flag && byID[e.Message.ID] != nil:
			byID[e.Message.ID].returned = at
		}
	}
}

func (d *Decoded) Message(at int) *trace.Message { return d.Events[at].Message }

// edit returns the message at a position as a copy that may be modified.
func (d *Decoded) edit(at int) *trace.Message {
	if !d.copied {
		d.Events, d.copied = slices.Clone(d.Events), true
	}
	d.edits++
	m := *d.Events[at].Message
	d.Events[at].Message = &m
	return &m
}

// byMethod groups the calls that satisfy a condition by their method.
func (d *Decoded) byMethod(include func(k *rpc) bool) map[string][]*rpc {
	groups := map[string][]*rpc{}
	for _, k := range d.rpcs {
		if include(k) {
			method := d.Message(k.sent).Method
			groups[method] = append(groups[method], k)
		}
	}
	return groups
}

// dropSecondVoteRPC handles two methods that both have the shape of RequestVote. One of
// them is probably a pre-vote, so only a method with "vote" in its name is trusted.
func (d *Decoded) dropSecondVoteRPC() {
	votes := d.byMethod(func(k *rpc) bool { return d.Message(k.sent).Type == trace.RequestVote })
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

// TermsOnly returns the events with every request marked Known whose term was read.
// Their indexes may be missing or wrong, so only termChecks may use them.
func (d *Decoded) TermsOnly() (events []trace.Event, changed bool) {
	view := &Decoded{Events: d.Events}
	for _, k := range d.rpcs {
		if m := d.Message(k.sent); !m.Known && m.Type != trace.Other && m.Term > 0 {
			view.edit(k.sent).Known = true
		}
	}
	return view.Events, view.copied
}

// dropPlaceholders takes a request whose only entry has a term below 1 for a heartbeat. No leader creates
// such an entry, so it says nothing about any log.
func (d *Decoded) dropPlaceholders() {
	for _, k := range d.rpcs {
		if m := d.Message(k.sent); isPlaceholder(m) {
			m = d.edit(k.sent)
			m.Entries, m.EntriesTerm = 0, 0
		}
	}
}

func isPlaceholder(m *trace.Message) bool {
	ofLeader := m.Known && m.Type == trace.AppendEntries && int64(m.Term) > 0
	return ofLeader && m.Entries == 1 && int64(m.EntriesTerm) < 1
}
