package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
)

// This file has the requests between nodes that the core does not see. Package forward describes them.

// ErrUnsupported is returned if a call needs a feature that another server lacks, because that
// server runs an older version of Pontoon. The error message names the server. Nothing changed.
var ErrUnsupported = errors.New("raft: another server runs a version without this feature")

// slowLinkBytes is the rate, per second, at which a request is given time to arrive before it is repeated.
const slowLinkBytes = 1 << 20

// exchange sends a request to a server until accept returns true for a reply. It returns the latest
// failure after limit, to which it adds the time for a large request, or when isObsolete returns true.
func (n *Node) exchange(ctx context.Context, to uint64, request []byte, limit time.Duration, isObsolete func() bool, accept func(reply []byte) bool) error {
	type result struct {
		reply []byte
		err   error
	}
	results := make(chan result, 4)
	done := func(reply []byte, err error) {
		select {
		case results <- result{clone(reply), err}:
		default: // the request is repeated
		}
	}
	s, failure := &n.replica.settings, errNoReply
	transfer := time.Duration(len(request)) * time.Second / slowLinkBytes
	deadline, timeout, backoff := time.Now().Add(limit+transfer), s.electionTimeout/4+transfer, time.Millisecond
	var sendAt time.Time
	timer := time.NewTimer(s.heartbeat)
	defer timer.Stop()
	for {
		if now := time.Now(); !now.Before(sendAt) {
			n.sendRequest(to, clone(request), done)
			sendAt = now.Add(timeout)
		}
		timer.Reset(max(min(time.Until(sendAt), s.heartbeat), time.Nanosecond))
		select {
		case result := <-results:
			if result.err == nil && accept(result.reply) {
				return nil
			} else if result.err != nil {
				failure = result.err
			}
			if soon := time.Now().Add(backoff); soon.Before(sendAt) {
				sendAt, backoff = soon, min(4*backoff, timeout)
			}
		case <-timer.C:
			if !time.Now().Before(deadline) || isObsolete() {
				return fmt.Errorf("server %d: %v", to, failure) // not wrapped: it may be any error of the receiver
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-n.replica.done:
			return n.locked(nil) // the reason why it has stopped
		}
	}
}

func (n *Node) sendRequest(to uint64, request []byte, done func(reply []byte, err error)) {
	n.sendMu.Lock()
	defer n.sendMu.Unlock()
	if n.routes.onTrial[to] {
		done(nil, errOnTrial)
	} else if !n.isStopped() {
		n.transport.Send(to, request, done)
	}
}

// hello opens a session at a server. The reply names its cluster and its leader. The error is an
// ErrUnsupported if the server runs an earlier version.
func (n *Node) hello(ctx context.Context, to uint64, isObsolete func() bool) (welcome forward.Message, err error) {
	var probe []byte
	err = n.locked(func(r *replica) (err error) {
		probe, err = r.core.Probe(to)
		return err
	})
	if err != nil {
		return welcome, err
	}
	isOld := false
	err = n.exchange(ctx, to, forward.Hello(probe), n.replica.electionTimeout, isObsolete, func(reply []byte) (ok bool) {
		if welcome, ok = forward.Decode(reply); ok {
			return welcome.From == to
		}
		info, err := core.Describe(reply)
		isOld = err == nil && info.IsReply && info.From == to
		return isOld
	})
	if isOld {
		return welcome, fmt.Errorf("%w: upgrade server %d", ErrUnsupported, to)
	}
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

// handleExchange replies to a hello or a forward.Message. It does not wait.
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
		case request.Cluster != 0 && r.identity.Cluster != 0 && request.Cluster != r.identity.Cluster:
			return fmt.Errorf("%w: it comes from cluster %016x", ErrBadRequest, request.Cluster)
		case ok && request.Kind == forward.Commands:
			reply = r.forwarding.sessions.Once(&request, func() forward.Message { return r.appendForwarded(&request) })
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
	return forward.Message{Status: forward.NotLeader, Member: forward.Member{ID: id, Address: r.addresses.current(id)}}
}
