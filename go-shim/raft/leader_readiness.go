package raft

import (
	"context"
	"errors"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

// readiness is how soon a voter could serve as leader, from the best to the worst.
type readiness int

const (
	voterIdle    readiness = iota
	voterBusy              // its FSM or its storage is in a long call
	voterBlocked           // it is restoring, stalled, shutting down or without room
	voterPending           // its reply may still come
	voterSilent            // it has not replied in time
)

// voterReport is what a voter has said about itself.
type voterReport struct {
	id        uint64
	readiness readiness
	applied   uint64
	session   uint64 // from its reply to the hello, or 0

	// These are false unless the voter is idle.
	declinesOffer    bool
	avoidsLeadership bool // it then declines offers too
}

// reportReadiness adds to the reply to a hello how soon this server could serve as leader.
func (r *replica) reportReadiness(reply *forward.Message) {
	r.refresh()
	// A successor must also have stored what it has applied, or its election waits for that Save.
	reply.Applied = min(r.applier.applied, r.state.StableIndex)
	reply.Text, reply.DeclinesOffer = encodeReadiness(r.obstacle(), r.avoidsLeadership, r.declinesOffer())
}

// encodeReadiness returns the two fields of the reply. The protocol has no field for Config.AvoidLeadership, so that is
// sent as a pair which has no other meaning: a busy server that declines.
func encodeReadiness(obstacle string, avoidsLeadership, declinesOffer bool) (text string, declines bool) {
	switch {
	case obstacle != "":
		return obstacle, false
	case avoidsLeadership:
		return busyObstacle, true
	default:
		return "", declinesOffer
	}
}

// decodeReport reads what reportReadiness has written.
func decodeReport(id uint64, reply forward.Message) voterReport {
	v := voterReport{id: id, applied: reply.Applied, session: reply.Session, declinesOffer: reply.DeclinesOffer}
	switch {
	case reply.Text == "":
		v.readiness = voterIdle
	case reply.Text != busyObstacle:
		v.readiness = voterBlocked
	case reply.DeclinesOffer:
		v.readiness, v.avoidsLeadership = voterIdle, true
	default:
		v.readiness = voterBusy
	}
	return v
}

// askVoter counts only the log of a server with ProfileLab, which cannot report.
func (n *Node) askVoter(ctx context.Context, id uint64) voterReport {
	welcome, err := n.hello(ctx, id, never)
	switch {
	case errors.Is(err, errNoHello):
		var peer core.Peer
		n.unlessStopped(func(r *replica) { peer, _ = r.peer(id) })
		return voterReport{id: id, readiness: voterIdle, applied: peer.Match}
	case err != nil:
		return voterReport{id: id, readiness: voterSilent}
	default:
		return decodeReport(id, welcome)
	}
}
