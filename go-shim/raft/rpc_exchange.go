package raft

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

// This file has the requests between nodes that the core does not see. Package forward describes them.

// errNoHello is the result of every hello with ProfileLab, whose servers exchange only the core's messages.
var errNoHello = errors.New("raft: a hello needs ProfileService")

const (
	// shortRequest is the size below which repeating a request costs no more than a probe.
	shortRequest = 512
	// A request counts as still arriving while a link of this many bytes per second would need longer
	// for it. The first is the rate that replication assumes, and the second is for a transport that
	// reports every loss.
	slowLinkBytes, reportedLinkBytes = 16 << 10, 1 << 10
)

// outgoing is a request that is repeated until it has an acceptable reply.
type outgoing struct {
	to      uint64
	request []byte
	limit   time.Duration // for replying, once the request has arrived

	bytesAhead int           // of the data in flight to that server, including this request
	roundTrip  time.Duration // of an earlier request like this one, if it is known

	isObsolete func() bool
	accept     func(reply []byte) bool
}

// outcome is a transport's result for a copy of a request, or for a probe that followed it.
type outcome struct {
	reply   []byte
	err     error
	isProbe bool
}

// exchange sends a request until a reply is accepted. It returns the latest failure when the time is
// over or the request is obsolete.
//
// As with replication, a long request is repeated only on evidence of its loss, so a slow link
// carries it once. The evidence is the transport's report. If the transport does not promise those,
// it is also a reply to a probe that was sent when the request's own reply was overdue.
func (n *Node) exchange(ctx context.Context, o *outgoing) error {
	outcomes := make(chan outcome, 4)
	report := func(isProbe bool) func([]byte, error) {
		return func(reply []byte, err error) {
			select {
			case outcomes <- outcome{clone(reply), err, isProbe}:
			default: // more copies than that are in flight only if they are repeated without evidence
			}
		}
	}
	s, began := &n.replica.settings, time.Now()
	transit := time.Duration(o.bytesAhead) * time.Second / slowLinkBytes
	if s.reportsLosses {
		transit = time.Duration(o.bytesAhead) * time.Second / reportedLinkBytes
	}
	deadline, timeout, backoff := began.Add(o.limit+transit), s.electionTimeout/4+2*o.roundTrip, time.Millisecond
	failure, failures, isLost, dueAt := errNoReply, 0, true, began
	timer := time.NewTimer(s.heartbeat)
	defer timer.Stop()
	for turnover := n.nextTurnover(); ; {
		if now := time.Now(); !now.Before(dueAt) {
			if isLost || len(o.request) < shortRequest {
				n.sendRequest(ctx, o.to, clone(o.request), report(false))
			} else if probe, err := n.newProbe(o.to); err == nil && !s.reportsLosses {
				n.sendRequest(ctx, o.to, probe, report(true))
			}
			isLost, dueAt = false, now.Add(timeout)
		}
		timer.Reset(max(min(time.Until(dueAt), s.heartbeat), time.Nanosecond))
		select {
		case result := <-outcomes:
			now := time.Now()
			switch {
			case result.isProbe && result.err == nil && !isLost:
				// The probe may have overtaken the request, so each further copy gets more time.
				isLost, dueAt, timeout = true, now.Add(s.heartbeat), 2*timeout
				continue
			case result.isProbe:
				continue
			case result.err == nil && o.accept(result.reply):
				return nil
			case result.err != nil:
				failure = result.err
			}
			if failures++; failures > 1 && now.Sub(began) >= o.limit || errors.Is(failure, syscall.ECONNREFUSED) && isHello(o.request) {
				return o.failed(failure)
			}
			if now.Add(transit).After(deadline) {
				deadline = now.Add(transit)
			}
			if isLost = true; now.Add(backoff).Before(dueAt) {
				dueAt, backoff = now.Add(backoff), min(4*backoff, timeout)
			}
		case <-turnover:
			if turnover = n.nextTurnover(); o.isObsolete() {
				return o.failed(failure)
			}
		case <-timer.C:
			if !time.Now().Before(deadline) || o.isObsolete() {
				return o.failed(failure)
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-n.replica.done:
			return n.locked(nil) // the reason why it has stopped
		}
	}
}

// failed does not wrap the cause, which may be any error of the receiver.
func (o *outgoing) failed(cause error) error { return fmt.Errorf("server %d: %v", o.to, cause) }

func (n *Node) newProbe(to uint64) (probe []byte, err error) {
	err = n.locked(func(r *replica) (err error) {
		probe, err = r.core.Probe(to)
		return err
	})
	return probe, err
}

func (n *Node) sendRequest(ctx context.Context, to uint64, request []byte, done func(reply []byte, err error)) {
	n.useTransport(ctx, func() {
		if n.routes.onTrial[to] {
			done(nil, errOnTrial)
		} else {
			n.transport.Send(to, request, done)
		}
	})
}

// hello opens a session at a server. The reply names its cluster and its leader, and has its applied
// index and its obstacle to leading.
func (n *Node) hello(ctx context.Context, to uint64, isObsolete func() bool) (welcome forward.Message, err error) {
	if !n.replica.isService {
		return welcome, errNoHello
	}
	probe, err := n.newProbe(to)
	if err != nil {
		return welcome, err
	}
	accept := func(reply []byte) (ok bool) {
		welcome, ok = forward.Decode(reply)
		return ok && welcome.From == to
	}
	err = n.exchange(ctx, &outgoing{to: to, request: forward.Hello(probe), limit: n.replica.electionTimeout, isObsolete: isObsolete, accept: accept})
	return welcome, err
}

func never() bool { return false }

func isHello(request []byte) bool {
	if !forward.MayBeHello(request) {
		return false
	}
	info, err := core.Describe(request)
	return err == nil && !info.IsReply && core.MessageKind(info.Kind) == core.PreVote
}

// handleExchange replies to a hello or a forward.Message. Only commands may wait, for their turn.
func (n *Node) handleExchange(encoded []byte) ([]byte, error) {
	request, ok := forward.Decode(encoded)
	var reply forward.Message
	err := n.locked(func(r *replica) error {
		r.refresh()
		switch {
		case !r.isService:
			return fmt.Errorf("%w: it needs ProfileService", ErrBadRequest)
		case !forward.IsMessage(encoded):
			reply = r.redirect()
			reply.Session, reply.Indexes = r.forwarding.sessions.Open(), r.membersVersion()
			r.reportReadiness(&reply)
			reply.IsStalled = r.isCommitStalled()
		case request.Cluster != 0 && r.identity.Cluster != 0 && request.Cluster != r.identity.Cluster:
			return fmt.Errorf("%w: it comes from cluster %016x", ErrBadRequest, request.Cluster)
		case ok && request.Kind == forward.Commands:
			reply = n.takeForwarded(&request)
		case ok && request.Kind == forward.Join:
			reply = n.serveJoin(&request)
		default:
			return fmt.Errorf("%w: it is corrupt, a reply, or from a later version", ErrBadRequest)
		}
		reply.Kind, reply.From, reply.Cluster = forward.Reply, r.state.ID, r.identity.Cluster
		return r.err
	})
	if err != nil {
		return nil, err
	}
	return reply.Encode(), nil
}

// redirect returns a reply that names the leader, or this server if it knows no other leader.
func (r *replica) redirect() forward.Message {
	id := r.state.ID
	if r.state.HasLeader {
		id = r.state.Leader
	}
	return forward.Message{Status: forward.NotLeader, Member: forward.Member{ID: id, Address: r.addresses.Current(id)}}
}
