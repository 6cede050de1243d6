package raft

import (
	"context"
	"errors"
	"time"

	"pontoon.dev/go-shim/internal/addrbook"
	"pontoon.dev/go-shim/internal/core"
)

// A probe is a request that changes nothing and whose reply shows the receiver's identity. Every
// release replies to it, through any Transport.

// probeResult is the outcome of one probe. The error is a core.ErrUnknownPeer if a server replied
// that is not this member.
type probeResult struct {
	id     uint64
	probed core.Probed
	err    error
}

// errOnTrial fails the requests to a server while the transport has an unverified address for it.
var errOnTrial = errors.New("a new address is being checked")

// routes is the transport's side of the addresses. Node.sendMu guards it.
type routes struct {
	addresses addrbook.Book   // the members' addresses, as given to the transport
	onTrial   map[uint64]bool // servers for which the transport has an unverified address instead
}

// probe sends probes to servers, once per heartbeat interval, until isDone returns true for a
// result or limit has passed. isTrial is true if the caller has put the servers on trial.
func (n *Node) probe(ctx context.Context, ids []uint64, isTrial bool, limit time.Duration, isDone func(probeResult) bool) error {
	results := make(chan probeResult, 8*len(ids))
	deadline, again := time.NewTimer(limit), time.NewTimer(n.replica.heartbeat)
	defer deadline.Stop()
	defer again.Stop()
	for isDue := true; ; {
		for i := 0; isDue && i < len(ids); i++ {
			if err := n.sendProbe(ctx, ids[i], isTrial, results); err != nil {
				return err
			}
		}
		isDue = false
		select {
		case result := <-results:
			if isDone(result) {
				return nil
			}
		case <-again.C:
			isDue = true
			again.Reset(n.replica.heartbeat)
		case <-deadline.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (n *Node) sendProbe(ctx context.Context, id uint64, isTrial bool, results chan<- probeResult) error {
	request, err := n.newProbe(id)
	if err != nil {
		return err
	}
	done := func(reply []byte, err error) {
		result := probeResult{id: id, err: err}
		if err == nil {
			result.err = n.locked(func(r *replica) (err error) {
				result.probed, err = r.core.CheckProbe(id, reply)
				return err
			})
		} else if errors.Is(err, core.ErrUnknownPeer) {
			result.err = errors.New(err.Error()) // a transport within the process passes on the receiver's error
		}
		select {
		case results <- result:
		default: // the probe is repeated
		}
	}
	n.useTransport(ctx, func() {
		if n.routes.onTrial[id] == isTrial {
			n.transport.Send(id, request, done)
		}
	})
	return nil
}

// tryAddress probes a server at an address, for at most limit. Meanwhile no other request goes to
// that server, because a Transport has one address for each.
func (n *Node) tryAddress(ctx context.Context, m Member, limit time.Duration) (probeResult, error) {
	if !n.beginTrial(ctx, m) {
		return probeResult{err: errOnTrial}, nil
	}
	defer n.endTrial(m.ID)
	result := probeResult{err: errNoReply}
	err := n.probe(ctx, []uint64{m.ID}, true, limit, func(first probeResult) bool {
		result = first
		return true
	})
	return result, err
}

func (n *Node) beginTrial(ctx context.Context, m Member) (hasBegun bool) {
	n.useTransport(ctx, func() {
		if !n.routes.onTrial[m.ID] {
			hasBegun, n.routes.onTrial[m.ID] = true, true
			n.transport.(Addresser).SetAddress(m.ID, m.Address)
		}
	})
	return hasBegun
}

func (n *Node) endTrial(id uint64) {
	n.useTransport(context.Background(), func() {
		delete(n.routes.onTrial, id)
		n.transport.(Addresser).SetAddress(id, n.routes.addresses[id])
	})
}
