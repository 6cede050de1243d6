//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

// StartChange calls pontoon_start_change, which appends a membership change to the leader's log. It
// returns ErrBusy if the change is possible later, and ErrMembers if it is invalid. With
// onlyCaughtUp, servers that become voters must be learners that keep up with the log.
func (n *Node) StartChange(nowMS uint64, change *Change, onlyCaughtUp bool) (Started, Step, error) {
	encoded := change.Encode()
	started, step := newStarted(), newStep()
	status := C.pontoon_start_change(n.handle, C.uint64_t(nowMS), data(encoded), size(encoded), flag(onlyCaughtUp), &started, &step)
	return startedOf(&started), stepOf(&step), n.errorOf(status)
}

// ForceChange calls pontoon_force_change. It is like StartChange, but voters that are down count too.
func (n *Node) ForceChange(nowMS uint64, change *Change, onlyCaughtUp bool) (Started, Step, error) {
	encoded := change.Encode()
	started, step := newStarted(), newStep()
	status := C.pontoon_force_change(n.handle, C.uint64_t(nowMS), data(encoded), size(encoded), flag(onlyCaughtUp), &started, &step)
	return startedOf(&started), stepOf(&step), n.errorOf(status)
}

// ApplyChange calls pontoon_decide_change for the membership change that Apply returned last. Apply
// returns nothing more until then. The error is ErrOutOfRange if no change is waiting.
func (n *Node) ApplyChange(nowMS uint64, accepted bool) (Step, error) {
	step := newStep()
	status := C.pontoon_decide_change(n.handle, C.uint64_t(nowMS), flag(accepted), &step)
	return stepOf(&step), n.errorOf(status)
}

// Members calls pontoon_get_members for the membership in effect.
func (n *Node) Members() (Membership, error) {
	encoded, status := withBuffer(256, func(buffer []byte, needed *C.size_t) C.PontoonStatus {
		return C.pontoon_get_members(n.handle, data(buffer), size(buffer), needed)
	})
	if err := n.errorOf(status); err != nil {
		return Membership{}, err
	}
	return DecodeMembership(encoded)
}

// SetMembers calls pontoon_set_members, which replaces the membership without a log entry. Nothing
// is stored. It returns ErrMembers if there is no voter, or if the node has an identity.
func (n *Node) SetMembers(nowMS uint64, members *Membership) (Step, error) {
	encoded := members.Encode()
	step := newStep()
	status := C.pontoon_set_members(n.handle, C.uint64_t(nowMS), data(encoded), size(encoded), &step)
	return stepOf(&step), n.errorOf(status)
}

// Peers calls pontoon_get_peers for each follower's progress. It is empty except on a leader.
func (n *Node) Peers() ([]Peer, error) {
	found, status := withBuffer(16, func(buffer []C.PontoonPeer, needed *C.size_t) C.PontoonStatus {
		return C.pontoon_get_peers(n.handle, &buffer[0], size(buffer), needed)
	})
	if err := n.errorOf(status); err != nil {
		return nil, err
	}
	peers := make([]Peer, len(found))
	for i, p := range found {
		peers[i] = Peer{
			ID: uint64(p.id), Match: uint64(p.match_index), Next: uint64(p.next_index),
			Mode: PeerMode(p.mode), Active: p.is_active != 0, IsCaughtUp: p.is_caught_up != 0,
		}
	}
	return peers, nil
}

// Transfer calls pontoon_transfer, which starts a leadership transfer. It returns ErrMembers if the
// target is not a voter.
func (n *Node) Transfer(nowMS, to uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_transfer(n.handle, C.uint64_t(nowMS), C.uint64_t(to), &step)
	return stepOf(&step), n.errorOf(status)
}

// ForgetLeader calls pontoon_forget_leader, so that a follower grants votes without waiting for the
// election timeout.
func (n *Node) ForgetLeader(nowMS uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_forget_leader(n.handle, C.uint64_t(nowMS), &step)
	return stepOf(&step), n.errorOf(status)
}

// ServerDown calls pontoon_server_down. It reports that a server's process has stopped. If that
// server is the leader, an election starts.
func (n *Node) ServerDown(nowMS, id uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_server_down(n.handle, C.uint64_t(nowMS), C.uint64_t(id), &step)
	return stepOf(&step), n.errorOf(status)
}

// SnapshotSent calls pontoon_snapshot_sent. It reports that the host has transferred a snapshot out
// of band. Undelivered reports a failed transfer.
func (n *Node) SnapshotSent(nowMS, to uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_snapshot_sent(n.handle, C.uint64_t(nowMS), C.uint64_t(to), &step)
	return stepOf(&step), n.errorOf(status)
}
