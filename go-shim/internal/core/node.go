//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_make
#cgo nocallback pontoon_make
#cgo noescape pontoon_make_with_identity
#cgo nocallback pontoon_make_with_identity
#cgo noescape pontoon_start
#cgo nocallback pontoon_start
#cgo noescape start_all
#cgo nocallback start_all
#cgo noescape pontoon_get_state
#cgo nocallback pontoon_get_state
#cgo noescape snapshot
#cgo nocallback snapshot
#cgo noescape tick
#cgo nocallback tick
#cgo noescape receive
#cgo nocallback receive
#cgo noescape undelivered
#cgo nocallback undelivered
#cgo noescape work_done
#cgo nocallback work_done
#cgo noescape pontoon_describe
#cgo nocallback pontoon_describe
#cgo noescape pontoon_free
#cgo nocallback pontoon_free
#cgo noescape pontoon_last_error
#cgo nocallback pontoon_last_error
#cgo noescape pontoon_status_text
#cgo nocallback pontoon_status_text
#cgo noescape pontoon_abi_version
#cgo nocallback pontoon_abi_version
#include "pontoon.h"

// What a call tells: one crossing into C for both.
typedef struct Told {
    PontoonStep step;
    PontoonEvents events;
} Told;

static PontoonStatus tell(PontoonNode node, PontoonStatus status, Told *told) {
    int events = status == PONTOON_OK && (told->step.ready & PONTOON_READY_EVENTS);
    return events ? pontoon_events(node, &told->events) : status;
}
// Appends commands that stand one after the other, each up to its end, beginning with number
// *next, until one is refused: that is *next then.
static PontoonStatus start_all(PontoonNode node, uint64_t now_ms, const uint8_t *commands, const size_t *ends, size_t len, size_t *next, uintptr_t started, uintptr_t out) {
    PontoonStarted later = {.struct_size = sizeof later}, *where = (PontoonStarted *)started;
    for (; *next < len; ++*next, where = &later) {
        size_t begin = *next ? ends[*next - 1] : 0;
        PontoonStatus status = pontoon_start(node, now_ms, commands + begin, ends[*next] - begin, where, &((Told *)out)->step);
        if (status != PONTOON_OK) return status;
    }
    return PONTOON_OK;
}
#define TELL(call) Told *told = (Told *)out; return tell(node, call, told)
static PontoonStatus tick(PontoonNode node, uint64_t now_ms, uintptr_t out) {
    TELL(pontoon_tick(node, now_ms, &told->step));
}
static PontoonStatus receive(PontoonNode node, uint64_t now_ms, uint64_t ticket, const uint8_t *data, size_t len, uintptr_t out) {
    TELL(pontoon_receive(node, now_ms, ticket, data, len, &told->step));
}
static PontoonStatus undelivered(PontoonNode node, uint64_t now_ms, uint64_t to, uint64_t ticket, uintptr_t out) {
    TELL(pontoon_undelivered(node, now_ms, to, ticket, &told->step));
}
static PontoonStatus snapshot(PontoonNode node, uint64_t now_ms, uint64_t index, const uint8_t *data, size_t len, uintptr_t out) {
    TELL(pontoon_snapshot(node, now_ms, index, data, len, &told->step));
}
static PontoonStatus work_done(PontoonNode node, uint64_t now_ms, uint64_t sequence, uintptr_t out) {
    TELL(pontoon_work_done(node, now_ms, sequence, &told->step));
}
*/
import "C"

import (
	"bytes"
	"fmt"
	"runtime"
	"unsafe"
)

// Node is one server's Raft core. The output structs are part of it, so that
// they are allocated once.
type Node struct {
	handle  C.PontoonNode
	told    C.Told
	started C.PontoonStarted
	state   C.PontoonState
	work    C.PontoonWork
	early   C.PontoonEarly
	apply   C.PontoonApply

	trace    bool
	untold   bool // Start has left events for Work
	batch    Work
	messages []Message // backs batch.Early and batch.Messages
	change   Stored    // backs batch.Persist
	entries  []Entry   // backs change.Entries
	applying Apply
	applied  []Entry // backs applying.Entries

	earlyMessages []Message // backs the result of Early
}

// maxEvents is how many events the core keeps between two calls. One call causes far
// fewer.
const maxEvents = 1 << 17

// Make makes a node out of everything that was made durable: the zero Stored for a
// server that never ran. Nothing of the arguments is kept.
func Make(config Config, stored *Stored, nowMS uint64) (*Node, error) {
	if found := C.pontoon_abi_version(); found != C.PONTOON_ABI_VERSION {
		return nil, fmt.Errorf("the linked libpontoon has ABI version %d, this package was compiled for %d: rebuild both from one source tree", found, uint32(C.PONTOON_ABI_VERSION))
	}
	c := C.PontoonConfig{
		id:                      C.uint64_t(config.ID),
		voters_len:              C.size_t(len(config.Voters)),
		seed:                    C.uint64_t(config.Seed),
		profile:                 C.PONTOON_PROFILE_LAB,
		max_inflight:            C.uint32_t(config.MaxInflight),
		election_timeout_ms_min: C.uint64_t(config.ElectionTimeoutMSMin),
		election_timeout_ms_max: C.uint64_t(config.ElectionTimeoutMSMax),
		heartbeat_interval_ms:   C.uint64_t(config.HeartbeatIntervalMS),
		coalesce_ms:             C.uint64_t(config.CoalesceMS),
		max_append_bytes:        C.size_t(config.MaxAppendBytes),
		snapshot_chunk_bytes:    C.size_t(config.SnapshotChunkBytes),
	}
	c.struct_size = C.size_t(unsafe.Sizeof(c))
	if config.Trace {
		c.trace_events = maxEvents
	}
	if config.WholeState {
		c.whole_state = 1
	}
	c.snapshots_by_reference, c.read_lease = flag(config.SnapshotsByReference), flag(config.ReadLease)
	if config.Service {
		c.profile = C.PONTOON_PROFILE_SERVICE
	}
	// A Go pointer inside of an argument has to be pinned.
	var pin runtime.Pinner
	defer pin.Unpin()
	if voters := unsafe.SliceData(config.Voters); voters != nil {
		pin.Pin(voters)
		c.voters = (*C.uint64_t)(voters)
	}
	n := &Node{trace: config.Trace}
	n.told.step.struct_size = C.size_t(unsafe.Sizeof(n.told.step))
	n.told.events.struct_size = C.size_t(unsafe.Sizeof(n.told.events))
	n.started.struct_size = C.size_t(unsafe.Sizeof(n.started))
	n.state.struct_size = C.size_t(unsafe.Sizeof(n.state))
	n.work.struct_size = C.size_t(unsafe.Sizeof(n.work))
	n.apply.struct_size = C.size_t(unsafe.Sizeof(n.apply))
	text := make([]byte, 1024)
	s := storedOf(&pin, stored)
	var status C.PontoonStatus
	if config.StorageID == 0 {
		status = C.pontoon_make(&c, &s, C.uint64_t(nowMS), &n.handle, (*C.char)(pointer(text)), C.size_t(len(text)))
	} else {
		status = C.pontoon_make_with_identity(&c, &s, C.uint64_t(config.StorageID), C.uint64_t(nowMS), &n.handle, (*C.char)(pointer(text)), C.size_t(len(text)))
	}
	if status != C.PONTOON_OK {
		return nil, &Error{Status: Status(status), Text: cString(text)}
	}
	if status = C.pontoon_set_log_tail(n.handle, C.size_t(config.LogTailBytes)); status == C.PONTOON_OK {
		status = C.pontoon_enable_early(n.handle)
	}
	if status == C.PONTOON_OK && config.MaxInflightBytes > 0 {
		status = C.pontoon_set_max_inflight_bytes(n.handle, C.size_t(config.MaxInflightBytes))
	}
	if status == C.PONTOON_OK {
		status = C.pontoon_set_delivery(n.handle, C.uint32_t(config.Delivery))
	}
	if status == C.PONTOON_OK {
		status = C.pontoon_set_tick_driven(n.handle, flag(config.TickDriven))
	}
	if status != C.PONTOON_OK {
		n.Free()
		return nil, Status(status)
	}
	return n, nil
}

// storedOf describes what was stored to C, for the time that it is pinned.
func storedOf(pin *runtime.Pinner, stored *Stored) C.PontoonStored {
	s := C.PontoonStored{
		term:           C.uint64_t(stored.Term),
		voted_for:      C.uint64_t(stored.VotedFor),
		has_vote:       flag(stored.HasVote),
		entries_from:   C.uint64_t(stored.EntriesFrom),
		entries_len:    C.size_t(len(stored.Entries)),
		whole_state:    view(pin, stored.WholeState),
		whole_snapshot: view(pin, stored.WholeSnapshot),
		commit_index:   C.uint64_t(stored.CommitIndex),
	}
	s.struct_size = C.size_t(unsafe.Sizeof(s))
	s.snapshot.index, s.snapshot.term = C.uint64_t(stored.Snapshot.Index), C.uint64_t(stored.Snapshot.Term)
	s.snapshot.data, s.snapshot.members = view(pin, stored.Snapshot.Data), view(pin, stored.Snapshot.Members)
	if len(stored.Entries) > 0 {
		entries := make([]C.PontoonEntry, len(stored.Entries))
		for i := range entries {
			e := &stored.Entries[i]
			entries[i] = C.PontoonEntry{index: C.uint64_t(e.Index), term: C.uint64_t(e.Term), kind: kindOf(e), data: view(pin, e.Data)}
		}
		s.entries = unsafe.SliceData(entries)
		pin.Pin(s.entries)
	}
	return s
}

func kindOf(e *Entry) C.uint32_t {
	if e.Change {
		return C.PONTOON_ENTRY_CHANGE
	}
	return flag(e.Noop) // PONTOON_ENTRY_NOOP or PONTOON_ENTRY_COMMAND
}

func flag(b bool) C.uint32_t {
	if b {
		return 1
	}
	return 0
}

// Start appends a command to the leader's log; elsewhere it is ErrNotLeader.
// The command is copied.
func (n *Node) Start(nowMS uint64, command []byte) (Started, Step, error) {
	status := C.pontoon_start(n.handle, C.uint64_t(nowMS), (*C.uint8_t)(pointer(command)), C.size_t(len(command)), &n.started, &n.told.step)
	if status != C.PONTOON_OK {
		return Started{}, Step{}, n.failure(status)
	}
	n.untold = n.trace
	return Started{Index: uint64(n.started.index), Term: uint64(n.started.term)}, n.stepped(), nil
}

// StartAll appends commands to the leader's log, as Start does. They stand one after the
// other in memory, and ends says where each ends. It begins with number next, and returns the
// number after the last one that was taken: the error is about that. Those that were taken
// have consecutive indexes.
func (n *Node) StartAll(nowMS uint64, commands []byte, ends []uint, next int) (first Started, after int, step Step, err error) {
	at := C.size_t(next)
	status := C.start_all(n.handle, C.uint64_t(nowMS), (*C.uint8_t)(pointer(commands)), (*C.size_t)(unsafe.Pointer(unsafe.SliceData(ends))), C.size_t(len(ends)),
		&at, address(&n.started), address(&n.told))
	runtime.KeepAlive(n)
	if status != C.PONTOON_OK {
		err = n.failure(status)
	}
	if int(at) > next {
		n.untold = n.trace
		first = Started{Index: uint64(n.started.index), Term: uint64(n.started.term)}
	}
	return first, int(at), n.stepped(), err
}

// State describes the node.
func (n *Node) State() (State, error) {
	if status := C.pontoon_get_state(n.handle, &n.state); status != C.PONTOON_OK {
		return State{}, n.failure(status)
	}
	s := &n.state
	return State{
		ID:             uint64(s.id),
		Term:           uint64(s.term),
		Role:           Role(s.role),
		HasLeader:      s.has_leader != 0,
		Leader:         uint64(s.leader),
		CommitIndex:    uint64(s.commit_index),
		DeliveredIndex: uint64(s.delivered_index),
		StableIndex:    uint64(s.stable_index),
		LastIndex:      uint64(s.last_index),
		LastTerm:       uint64(s.last_term),
		SnapshotIndex:  uint64(s.snapshot_index),
		SnapshotTerm:   uint64(s.snapshot_term),
		LogBytes:       uint64(s.log_bytes),
	}, nil
}

// Snapshot hands over the service's state up to index, so that the log before
// it can go; ErrOutOfRange unless index was delivered and is above the last
// snapshot's. The data is copied.
func (n *Node) Snapshot(nowMS, index uint64, data []byte) (Step, error) {
	return n.result(C.snapshot(n.handle, C.uint64_t(nowMS), C.uint64_t(index), (*C.uint8_t)(pointer(data)), C.size_t(len(data)), address(&n.told)))
}

// Tick tells that the deadline has come.
func (n *Node) Tick(nowMS uint64) (Step, error) {
	return n.result(C.tick(n.handle, C.uint64_t(nowMS), address(&n.told)))
}

// Receive takes a message. A request yields one reply with this ticket, in
// some later batch. The message is copied.
func (n *Node) Receive(nowMS, ticket uint64, message []byte) (Step, error) {
	return n.result(C.receive(n.handle, C.uint64_t(nowMS), C.uint64_t(ticket), (*C.uint8_t)(pointer(message)), C.size_t(len(message)), address(&n.told)))
}

// Undelivered tells that a request to a peer, or its reply, was lost.
func (n *Node) Undelivered(nowMS, to, ticket uint64) (Step, error) {
	return n.result(C.undelivered(n.handle, C.uint64_t(nowMS), C.uint64_t(to), C.uint64_t(ticket), address(&n.told)))
}

// WorkDone tells that the batch is durable and its messages are on their way,
// and ends its views.
func (n *Node) WorkDone(nowMS, sequence uint64) (Step, error) {
	n.dropWork()
	return n.result(C.work_done(n.handle, C.uint64_t(nowMS), C.uint64_t(sequence), address(&n.told)))
}

// Free ends the node and all views of it. Safe to call again.
func (n *Node) Free() {
	n.dropWork()
	n.dropEarly()
	n.ApplyDone()
	C.pontoon_free(n.handle)
	n.handle = 0
}

func (n *Node) result(status C.PontoonStatus) (Step, error) {
	runtime.KeepAlive(n)
	if status != C.PONTOON_OK {
		return Step{}, n.failure(status)
	}
	step := n.stepped()
	step.Events = n.takeEvents()
	return step, nil
}

func (n *Node) stepped() Step {
	return Step{
		DeadlineMS: uint64(n.told.step.deadline_ms),
		Work:       n.told.step.ready&C.PONTOON_READY_WORK != 0,
		Early:      n.told.step.ready&C.PONTOON_READY_EARLY != 0,
		Apply:      n.told.step.ready&C.PONTOON_READY_APPLY != 0,
		Reads:      n.told.step.ready&C.PONTOON_READY_READS != 0,
		Identity:   n.told.step.ready&C.PONTOON_READY_IDENTITY != 0,
	}
}

// takeEvents returns the events that the last call has told, and forgets their
// address, as dropWork does.
func (n *Node) takeEvents() []Event {
	e := &n.told.events
	events := unsafe.Slice((*Event)(unsafe.Pointer(e.events)), int(e.events_len))
	e.events, e.events_len = nil, 0
	n.untold = n.untold && events == nil
	return events
}

// An Event is a PontoonEvent.
var _ [unsafe.Sizeof(C.PontoonEvent{})]byte = [unsafe.Sizeof(Event{})]byte{}

// eventsAddress is where Work and Apply put events: nowhere if there are none.
func (n *Node) eventsAddress(any bool) C.uintptr_t {
	if !any {
		return 0
	}
	return address(&n.told.events)
}

// address passes an output of a Node as a number, so that cgo does not check the pointers in it.
// With pointers, BenchmarkCommit takes 8,480 instead of 6,890 instructions (cachegrind, amd64).
// This relies on the Node being on the heap, which Go does not move, and on runtime.KeepAlive.
func address[T any](output *T) C.uintptr_t { return C.uintptr_t(uintptr(unsafe.Pointer(output))) }

// pointer is the first byte's address. cgo keeps it in place for the call.
func pointer(b []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(b)) }

// view describes Go memory to C, for the time that it is pinned.
func view(pin *runtime.Pinner, b []byte) C.PontoonBytes {
	if len(b) == 0 {
		return C.PontoonBytes{}
	}
	pin.Pin(unsafe.SliceData(b))
	return C.PontoonBytes{data: (*C.uint8_t)(pointer(b)), len: C.size_t(len(b))}
}

// cString is the text before the first NUL.
func cString(buffer []byte) string {
	text, _, _ := bytes.Cut(buffer, []byte{0})
	return string(text)
}
