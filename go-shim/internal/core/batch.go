//go:build cgo && !pontoon_none

package core

/*
#cgo noescape work
#cgo nocallback work
#cgo noescape early
#cgo nocallback early
#cgo noescape apply
#cgo nocallback apply
#include "pontoon.h"

// Outputs are passed as numbers: see address in node.go.
static PontoonStatus work(PontoonNode node, uint64_t now_ms, uintptr_t work, uintptr_t events) {
    PontoonStatus status = pontoon_work(node, now_ms, (PontoonWork *)work);
    return status == PONTOON_OK && events != 0 ? pontoon_events(node, (PontoonEvents *)events) : status;
}
static PontoonStatus early(PontoonNode node, uint64_t now_ms, uintptr_t early, uintptr_t step, uintptr_t events) {
    PontoonStatus status = pontoon_early(node, now_ms, (PontoonEarly *)early, (PontoonStep *)step);
    return status == PONTOON_OK && events != 0 ? pontoon_events(node, (PontoonEvents *)events) : status;
}
static PontoonStatus apply(PontoonNode node, size_t max_bytes, uintptr_t apply, uintptr_t events) {
    PontoonStatus status = pontoon_apply(node, max_bytes, (PontoonApply *)apply);
    return status == PONTOON_OK && events != 0 ? pontoon_events(node, (PontoonEvents *)events) : status;
}
*/
import "C"

import (
	"runtime"
	"unsafe"
)

// Work takes the next batch; ErrNoWork if there is nothing to do,
// ErrWorkOutstanding if the last one is not done.
func (n *Node) Work(nowMS uint64) (*Work, error) {
	status := C.work(n.handle, C.uint64_t(nowMS), address(&n.work), n.eventsAddress(n.untold))
	runtime.KeepAlive(n)
	if status != C.PONTOON_OK {
		return nil, n.failure(status)
	}
	w := &n.work
	early, messages := int(w.early_len), int(w.messages_len)
	n.messages = appendMessages(n.messages[:0], w.early, early)
	n.messages = appendMessages(n.messages, w.messages, messages)
	b := &n.batch
	b.Sequence = uint64(w.sequence)
	b.Early, b.Messages = n.messages[:early:early], n.messages[early:]
	b.Events = n.takeEvents()
	if w.persist != nil {
		n.persist(w.persist)
	}
	return b, nil
}

// Early takes the requests that a leader would otherwise hold until the outstanding batch is
// done; ErrNoWork if none are due. Send them like Work.Early. They are valid until the next
// Early or Free. The outstanding Work is not changed, so another goroutine may be writing it.
// The Step has the events that Start left for the next batch.
func (n *Node) Early(nowMS uint64) ([]Message, Step, error) {
	n.dropEarly()
	step, err := n.result(C.early(n.handle, C.uint64_t(nowMS), address(&n.early), address(&n.told.step), n.eventsAddress(n.untold)))
	if err != nil {
		return nil, Step{}, err
	}
	n.earlyMessages = appendMessages(n.earlyMessages[:0], n.early.messages, int(n.early.messages_len))
	return n.earlyMessages, step, nil
}

// dropEarly forgets the views of the last Early, as dropWork does.
func (n *Node) dropEarly() {
	clear(n.earlyMessages)
	n.early = C.PontoonEarly{struct_size: C.sizeof_PontoonEarly}
}

// persist is what Work says of a change. Field by field: a whole one would be put
// together on the stack, and a new goroutine would have to grow its own for that.
//
//go:noinline
func (n *Node) persist(from *C.PontoonStored) {
	c := &n.change
	c.WholeState, c.WholeSnapshot = viewOf(from.whole_state), viewOf(from.whole_snapshot)
	n.entries = n.entries[:0]
	if c.WholeState == nil {
		n.entries = appendEntries(n.entries, from.entries, int(from.entries_len))
	}
	c.Term, c.HasVote, c.VotedFor = uint64(from.term), from.has_vote != 0, uint64(from.voted_for)
	snapshotOf(&c.Snapshot, &from.snapshot)
	c.EntriesFrom, c.Entries = uint64(from.entries_from), n.entries
	c.CommitIndex = uint64(from.commit_index)
	n.batch.Persist = c
}

// dropWork forgets the views, so that no address of memory that is not Go's
// stays behind where the collector looks.
func (n *Node) dropWork() {
	clear(n.messages)
	clear(n.entries)
	n.batch = Work{}
	n.change = Stored{}
	n.work = C.PontoonWork{struct_size: n.work.struct_size}
}

// Apply takes what the state machine is to do next, not much more than
// maxBytes of it; ErrNoWork if there is nothing.
func (n *Node) Apply(maxBytes int) (*Apply, error) {
	status := C.apply(n.handle, C.size_t(maxBytes), address(&n.apply), n.eventsAddress(n.trace))
	runtime.KeepAlive(n)
	if status != C.PONTOON_OK {
		return nil, n.failure(status)
	}
	a := &n.apply
	n.applied = appendEntries(n.applied[:0], a.entries, int(a.entries_len))
	snapshotOf(&n.applying.Snapshot, &a.snapshot)
	n.applying.Entries, n.applying.Events = n.applied, n.takeEvents()
	return &n.applying, nil
}

// ApplyDone ends the views of the last Apply.
func (n *Node) ApplyDone() {
	clear(n.applied)
	n.applying = Apply{}
	n.apply = C.PontoonApply{struct_size: n.apply.struct_size}
}

func snapshotOf(to *Snapshot, from *C.PontoonSnapshot) {
	to.Index, to.Term, to.Data, to.Members = uint64(from.index), uint64(from.term), viewOf(from.data), viewOf(from.members)
}

//go:noinline
func appendEntries(to []Entry, from *C.PontoonEntry, count int) []Entry {
	views := unsafe.Slice(from, count)
	for i := range views {
		e := &views[i]
		to = append(to, Entry{
			Index:  uint64(e.index),
			Term:   uint64(e.term),
			Noop:   e.kind == C.PONTOON_ENTRY_NOOP,
			Change: e.kind == C.PONTOON_ENTRY_CHANGE,
			Data:   viewOf(e.data),
		})
	}
	return to
}

//go:noinline
func appendMessages(to []Message, from *C.PontoonMessage, count int) []Message {
	views := unsafe.Slice(from, count)
	for i := range views {
		m := &views[i]
		to = append(to, Message{
			To:      uint64(m.to),
			Ticket:  uint64(m.ticket),
			IsReply: m.is_reply != 0,
			Kind:    MessageKind(m.kind),
			Data:    viewOf(m.data),
		})
	}
	return to
}

// viewOf is the library's memory as a slice: empty or with its own capacity
// only, so that an append copies.
func viewOf(b C.PontoonBytes) []byte {
	if b.len == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(b.data), int(b.len))
}
