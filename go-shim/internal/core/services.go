//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_start_change
#cgo nocallback pontoon_start_change
#cgo noescape pontoon_apply_change
#cgo nocallback pontoon_apply_change
#cgo noescape pontoon_transfer
#cgo nocallback pontoon_transfer
#cgo noescape pontoon_forget_leader
#cgo nocallback pontoon_forget_leader
#cgo noescape pontoon_server_down
#cgo nocallback pontoon_server_down
#cgo noescape pontoon_read
#cgo nocallback pontoon_read
#cgo noescape pontoon_snapshot_sent
#cgo nocallback pontoon_snapshot_sent
#cgo noescape pontoon_receive_snapshot
#cgo nocallback pontoon_receive_snapshot
#cgo noescape pontoon_get_members
#cgo nocallback pontoon_get_members
#cgo noescape pontoon_snapshot_reference
#cgo nocallback pontoon_snapshot_reference
#cgo noescape pontoon_get_peers
#cgo nocallback pontoon_get_peers
#cgo noescape pontoon_reads
#cgo nocallback pontoon_reads
#include "pontoon.h"
*/
import "C"

import (
	"math"
	"runtime"
	"slices"
	"unsafe"
)

// What services need beyond the labs.

// StartChange appends a membership change to the leader's log; ErrBusy if it is
// possible later, ErrMembers if it makes no sense. With onlyCaughtUp, servers that
// become voters must be learners that keep up with the log.
func (n *Node) StartChange(nowMS uint64, change *Change, onlyCaughtUp bool) (Started, Step, error) {
	encoded := change.Encode()
	status := C.pontoon_start_change(n.handle, C.uint64_t(nowMS), (*C.uint8_t)(pointer(encoded)), C.size_t(len(encoded)), flag(onlyCaughtUp), &n.started, &n.told.step)
	if status != C.PONTOON_OK {
		return Started{}, Step{}, n.failure(status)
	}
	n.untold = n.trace
	return Started{Index: uint64(n.started.index), Term: uint64(n.started.term)}, n.stepped(), nil
}

// ApplyChange answers the membership change that Apply handed out last; ErrOutOfRange
// if there is none any more. Apply has nothing until then.
func (n *Node) ApplyChange(nowMS uint64, accepted bool) (Step, error) {
	return n.quietly(C.pontoon_apply_change(n.handle, C.uint64_t(nowMS), flag(accepted), &n.told.step))
}

// Members is the membership in effect.
func (n *Node) Members() (Membership, error) {
	buffer := make([]byte, 256)
	for {
		var needed C.size_t
		status := C.pontoon_get_members(n.handle, (*C.uint8_t)(pointer(buffer)), C.size_t(len(buffer)), &needed)
		if status != C.PONTOON_OK {
			return Membership{}, n.failure(status)
		}
		if int(needed) <= len(buffer) {
			return DecodeMembership(buffer[:needed])
		}
		buffer = make([]byte, needed)
	}
}

// Peers is what a leader knows of the other servers; nothing elsewhere.
func (n *Node) Peers() ([]Peer, error) {
	buffer := make([]C.PontoonPeer, 16)
	for {
		var needed C.size_t
		status := C.pontoon_get_peers(n.handle, unsafe.SliceData(buffer), C.size_t(len(buffer)), &needed)
		if status != C.PONTOON_OK {
			return nil, n.failure(status)
		}
		if int(needed) > len(buffer) {
			buffer = make([]C.PontoonPeer, needed)
			continue
		}
		peers := make([]Peer, needed)
		for i := range peers {
			p := &buffer[i]
			peers[i] = Peer{uint64(p.id), uint64(p.match_index), uint64(p.next_index), PeerMode(p.mode), p.is_active != 0, p.is_caught_up != 0}
		}
		return peers, nil
	}
}

// Transfer hands leadership over to another voter; ErrMembers if it is none.
func (n *Node) Transfer(nowMS, to uint64) (Step, error) {
	return n.quietly(C.pontoon_transfer(n.handle, C.uint64_t(nowMS), C.uint64_t(to), &n.told.step))
}

// ForgetLeader makes a follower vote for others at once, and not only when it misses its
// leader.
func (n *Node) ForgetLeader(nowMS uint64) (Step, error) {
	return n.quietly(C.pontoon_forget_leader(n.handle, C.uint64_t(nowMS), &n.told.step))
}

// ServerDown reports that a server's process has stopped. If it is the leader, an election starts.
func (n *Node) ServerDown(nowMS, id uint64) (Step, error) {
	return n.quietly(C.pontoon_server_down(n.handle, C.uint64_t(nowMS), C.uint64_t(id), &n.told.step))
}

// Read asks up to where the log must be applied for a linearizable read. The answer
// comes with Reads, unless a message is lost. read was never used by this server before.
func (n *Node) Read(nowMS, read uint64) (Step, error) {
	return n.quietly(C.pontoon_read(n.handle, C.uint64_t(nowMS), C.uint64_t(read), &n.told.step))
}

// Reads takes the answers since the last call.
func (n *Node) Reads() ([]Read, error) {
	var reads C.PontoonReads
	reads.struct_size = C.size_t(unsafe.Sizeof(reads))
	if status := C.pontoon_reads(n.handle, &reads); status != C.PONTOON_OK {
		return nil, n.failure(status)
	}
	return slices.Clone(unsafe.Slice((*Read)(unsafe.Pointer(reads.reads)), int(reads.reads_len))), nil
}

// A Read is a PontoonRead.
var _ [unsafe.Sizeof(C.PontoonRead{})]byte = [unsafe.Sizeof(Read{})]byte{}

// SnapshotSent tells the leader that the host has carried a snapshot to a server; if it
// could not, Undelivered does.
func (n *Node) SnapshotSent(nowMS, to uint64) (Step, error) {
	return n.quietly(C.pontoon_snapshot_sent(n.handle, C.uint64_t(nowMS), C.uint64_t(to), &n.told.step))
}

// ReceiveSnapshot takes a message that brings a snapshot, for which Receive said
// ErrSnapshot, once its state is here: that of snapshot, or of the message if that is nil.
func (n *Node) ReceiveSnapshot(nowMS, ticket uint64, message []byte, snapshot *Snapshot) (Step, error) {
	var pin runtime.Pinner
	defer pin.Unpin()
	var given *C.PontoonSnapshot
	if snapshot != nil {
		given = &C.PontoonSnapshot{index: C.uint64_t(snapshot.Index), term: C.uint64_t(snapshot.Term), data: view(&pin, snapshot.Data), members: view(&pin, snapshot.Members)}
	}
	return n.quietly(C.pontoon_receive_snapshot(n.handle, C.uint64_t(nowMS), C.uint64_t(ticket), (*C.uint8_t)(pointer(message)), C.size_t(len(message)), given, &n.told.step))
}

// SnapshotReference is the reference in a message that brings a snapshot.
func SnapshotReference(message []byte) ([]byte, error) {
	return copied(func(buffer []byte) (needed C.size_t, status C.PontoonStatus) {
		status = C.pontoon_snapshot_reference((*C.uint8_t)(pointer(message)), C.size_t(len(message)), (*C.uint8_t)(pointer(buffer)), C.size_t(len(buffer)), &needed)
		return needed, status
	})
}

// SnapshotMembers returns the encoded membership of the snapshot in an InstallSnapshot request.
func SnapshotMembers(message []byte) ([]byte, error) {
	return copied(func(buffer []byte) (needed C.size_t, status C.PontoonStatus) {
		status = C.pontoon_snapshot_members((*C.uint8_t)(pointer(message)), C.size_t(len(message)), (*C.uint8_t)(pointer(buffer)), C.size_t(len(buffer)), &needed)
		return needed, status
	})
}

// copied calls fill until its buffer is large enough, and returns the content.
func copied(fill func(buffer []byte) (needed C.size_t, status C.PontoonStatus)) ([]byte, error) {
	for buffer := make([]byte, 1024); ; {
		needed, status := fill(buffer)
		if status != C.PONTOON_OK {
			return nil, Status(status)
		}
		if int(needed) <= len(buffer) {
			return buffer[:needed], nil
		}
		buffer = make([]byte, needed)
	}
}

// SetLogTail changes Config.LogTailBytes from the next snapshot on.
func (n *Node) SetLogTail(bytes uint64) error {
	if status := C.pontoon_set_log_tail(n.handle, C.size_t(min(bytes, math.MaxInt))); status != C.PONTOON_OK {
		return n.failure(status)
	}
	return nil
}

// quietly is result for a call that does not fetch events: the next batch of work
// brings them.
func (n *Node) quietly(status C.PontoonStatus) (Step, error) {
	if status != C.PONTOON_OK {
		return Step{}, n.failure(status)
	}
	n.untold = n.trace
	return n.stepped(), nil
}
