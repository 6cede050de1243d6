package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/internal/pause"
)

// joinsMax bounds the joins that a leader tracks. Further servers repeat their request.
const joinsMax = 64

// joinCauses are the errors that end a Join, by their bit in the leader's reply. The bits are a part of the
// protocol, and bit 3 is reserved.
var joinCauses = map[int]error{0: ErrMembers, 1: ErrAddress, 2: ErrNoMajority, 4: ErrTooLarge}

// Join adds this server to an existing cluster. self describes this server, and via lists one or
// more members of the cluster, each with its ID and Address. Join asks those members who the leader
// is, and asks the leader to call AddServer with self. It returns when this server has applied the
// membership change.
//
// Before calling Join, start the node with Config.Join and make its transport accept requests. The
// leader must have Config.AcceptJoins set, or Join returns ErrMembers.
//
// Join keeps trying until ctx ends, even if the leader changes. It gives up earlier with:
//
//   - ErrMembers or ErrTooLarge, if the leader's AddServer returns that error
//   - ErrIdentity, if this server already belongs to another cluster
//
// A service may call Join at every start. If this server already knows a leader, and a server
// in via is or was a member, Join asks that leader first. For a server that is already a member:
//
//   - A voter stays a voter.
//   - A learner is promoted, unless self.Learner is set or DemoteServer made it a learner.
//   - If self.Address differs from the member's recorded address, Join returns ErrMembers.
//   - A non-empty self.Data replaces the member's data, so leave it empty if you use SetMemberData.
func (n *Node) Join(ctx context.Context, self Member, via ...Member) error {
	id := n.state().ID
	others := slices.DeleteFunc(slices.Clone(via), func(m Member) bool { return m.ID == id })
	switch {
	case n.replica.isFixed:
		return errFixed
	case self.ID != id:
		return fmt.Errorf("%w: Join was given server %d, and this is server %d", ErrMembers, self.ID, id)
	case len(others) == 0:
		return fmt.Errorf("%w: Join needs the ID and the address of another member, whose ID is not %d", ErrMembers, id)
	}
	if err := self.checkData(); err != nil {
		return err
	}
	// The first entry shows whether this server was bootstrapped as a cluster of its own.
	if err := n.WaitApplied(ctx, min(n.state().CommitIndex, 1)); err != nil {
		return err
	}
	var cause error
	isLogged := false
	for hasAsked := false; ; hasAsked = true {
		if state := n.state(); state.HasLeader && n.trustsOwnLeader(others, hasAsked) {
			if isFinal, err := n.joinThrough(ctx, self, Member{ID: state.Leader}, false); isFinal {
				return err
			}
		}
		for _, m := range others {
			isFinal, err := n.joinThrough(ctx, self, m, true)
			if ctx.Err() != nil && err != nil && cause != nil {
				return fmt.Errorf("%w: %v", ctx.Err(), cause)
			}
			if _, isLeaders := err.(*joinError); isLeaders && !isFinal && !isLogged {
				isLogged = true
				n.warn("raft: not joined yet", "reason", err)
			}
			if cause = err; isFinal || ctx.Err() != nil || n.isStopped() {
				return err
			}
		}
		if ended := pause.For(ctx, n.replica.heartbeat); ended != nil {
			return fmt.Errorf("%w: %v", ended, cause)
		}
	}
}

// trustsOwnLeader reports whether Join may ask this server's own leader. If that cluster has never had
// a server of via, it may be the wrong one, so via is asked first. An only member asks only via.
func (n *Node) trustsOwnLeader(via []Member, hasAskedVia bool) (isKnown bool) {
	_ = n.locked(func(r *replica) error { // a stopped node has no leader
		members, err := r.core.Members()
		known := slices.Concat(members.Voters, members.Learners, members.Removed)
		isKnown = slices.ContainsFunc(via, func(m Member) bool { return slices.Contains(known, m.ID) })
		return err
	})
	return isKnown || hasAskedVia && !n.isAlone()
}

// isAlone reports whether this server is the only member of a cluster.
func (n *Node) isAlone() bool {
	members, _ := n.Members()
	return len(members) == 1 && members[0].ID == n.state().ID && !members[0].Learner
}

// joinThrough makes one attempt at a member, or with mayRedirect at the leader that it names.
func (n *Node) joinThrough(ctx context.Context, self, member Member, mayRedirect bool) (isFinal bool, err error) {
	if member.ID == self.ID {
		err = n.admit(ctx, self)
		return err == nil || causesOf(err) != 0, err
	}
	defer n.lendAddress(ctx, member)()
	welcome, err := n.hello(ctx, member.ID, never)
	if err != nil {
		return false, err
	}
	own := n.Identity().Cluster
	if own != 0 && welcome.Cluster != 0 && welcome.Cluster != own {
		return true, fmt.Errorf("%w: server %d belongs to cluster %016x, and this server to %016x", ErrIdentity, member.ID, welcome.Cluster, own)
	}
	if own == 0 && n.isAlone() { // it then gets a cluster ID to compare
		return false, errors.New("this server is about to lead a cluster of its own")
	}
	if leader := Member(welcome.Member); leader.ID != member.ID && mayRedirect {
		if leader.ID == self.ID && leader.Address != self.Address && leader.Address != "" {
			return true, errTaken(leader)
		}
		return n.joinThrough(ctx, self, leader, false)
	}
	request := (&forward.Message{Kind: forward.Join, From: self.ID, Cluster: own, Session: welcome.Session, Member: forward.Member(self)}).Encode()
	for wait := changePause; ; wait = min(2*wait, n.replica.heartbeat) {
		var reply forward.Message
		accept := func(encoded []byte) (ok bool) {
			reply, ok = forward.Decode(encoded)
			return ok
		}
		err := n.exchange(ctx, &outgoing{to: member.ID, request: request, limit: n.replica.electionTimeout, isObsolete: never, accept: accept})
		switch {
		case err != nil && err == ctx.Err():
			return true, pendingError(err, member.ID, self)
		case err != nil:
			return false, err
		case reply.Status == forward.OK && len(reply.Indexes) == 1:
			if err := n.WaitApplied(ctx, reply.Indexes[0]); err != nil {
				return true, fmt.Errorf("%w: this server was added at %q, and has not caught up yet", err, self.Address)
			}
			return true, nil
		case reply.Status == forward.Failed:
			return reply.Causes != 0, &joinError{reply.Text, reply.Causes}
		case reply.Status != forward.Pending:
			return false, fmt.Errorf("server %d is not the leader, or is busy", member.ID)
		}
		if ended := pause.For(ctx, wait); ended != nil {
			return true, pendingError(ended, member.ID, self)
		}
	}
}

func pendingError(ended error, leader uint64, self Member) error {
	return fmt.Errorf("%w: the leader, server %d, waits until this server replies at %q and has caught up", ended, leader, self.Address)
}

// lendAddress gives the transport an address for a server, until the returned function is called.
// An address from the log takes precedence.
func (n *Node) lendAddress(ctx context.Context, m Member) (revoke func()) {
	set := func(address string) {
		if transport, ok := n.transport.(Addresser); ok && n.routes.addresses[m.ID] == "" && !n.routes.onTrial[m.ID] {
			transport.SetAddress(m.ID, address)
		}
	}
	revoke = func() {}
	n.useTransport(ctx, func() {
		set(m.Address)
		revoke = func() { n.useTransport(context.Background(), func() { set("") }) }
	})
	return revoke
}

// joinError is the error of the leader's AddServer.
type joinError struct {
	text   string
	causes uint64
}

func (e *joinError) Error() string { return e.text }

func (e *joinError) Is(target error) bool {
	for bit, cause := range joinCauses {
		if target == cause {
			return e.causes>>bit&1 == 1
		}
	}
	return false
}

func causesOf(err error) (causes uint64) {
	for bit, cause := range joinCauses {
		if errors.Is(err, cause) {
			causes |= 1 << bit
		}
	}
	return causes
}

// joins are the calls of AddServer that a leader makes for joining servers. Each session starts at
// most one, so a late copy of a request cannot undo a later change.
type joins struct {
	bySession map[uint64]*join
	latest    uint64 // the highest session that has started one
}

type join struct {
	reply   forward.Message
	askedAt time.Duration
	cancel  context.CancelFunc
}

// serveJoin starts a join, or reports its progress. The caller holds mu.
func (n *Node) serveJoin(request *forward.Message) forward.Message {
	r := n.replica
	js := &r.forwarding.joins
	j := js.bySession[request.Session]
	if j == nil {
		if r.state.Role != core.Leader || !r.forwarding.sessions.IsIssued(request.Session) || request.Session <= js.latest || len(js.bySession) >= joinsMax {
			return r.redirect()
		}
		var reason string
		if !r.acceptsJoins {
			reason = "set Config.AcceptJoins on the members, or call AddServer there"
		} else if request.Member.ID != request.From {
			reason = "a server can add only itself"
		}
		if reason != "" {
			err := fmt.Errorf("%w: the leader, server %d, rejects the join: %s", ErrMembers, r.state.ID, reason)
			return forward.Message{Status: forward.Failed, Causes: causesOf(err), Text: err.Error()}
		}
		if js.bySession == nil {
			js.bySession = map[uint64]*join{}
		}
		ctx, cancel := context.WithCancel(context.Background())
		j = &join{reply: forward.Message{Status: forward.Pending}, cancel: cancel}
		js.bySession[request.Session], js.latest = j, request.Session
		m := Member(request.Member)
		n.spawn(func() {
			err := n.admit(ctx, m)
			n.mu.Lock()
			defer n.mu.Unlock()
			if j.reply = (forward.Message{Indexes: []uint64{r.addresses.ChangedAt()}}); err != nil {
				j.reply = forward.Message{Status: forward.Failed, Causes: causesOf(err), Text: err.Error()}
			}
		})
	}
	j.askedAt = time.Since(r.timer.started)
	return j.reply
}

func errTaken(m Member) error {
	return fmt.Errorf("%w: server %d is already a member at %q: use a new ID, or move it with AddServer", ErrMembers, m.ID, m.Address)
}

// admit is the leader's side of Join. A member keeps its address, and a new learner too must reply
// at its address.
func (n *Node) admit(ctx context.Context, m Member) error {
	var before Member
	var isMember bool
	if err := n.locked(func(r *replica) error { before, isMember = r.member(m.ID); return nil }); err != nil {
		return err
	}
	if isMember && before.Address != m.Address {
		return errTaken(before)
	}
	if !isMember {
		limited, cancel := context.WithTimeout(ctx, 3*n.replica.electionTimeout) // then the server learns the cause
		defer cancel()
		if err := n.checkAddress(limited, Member{ID: m.ID, Address: m.Address}); err != nil {
			return fmt.Errorf("the leader does not reach this server: %w", err)
		}
	}
	return n.AddJoiningServer(ctx, m)
}

// AddJoiningServer adds server m to the cluster, like AddServer. Use it if new servers ask to join
// through the service's own protocol instead of Node.Join: call it on the leader for each such
// request.
//
// Unlike AddServer, it lets a member repeat its request, for example at every start, without
// overriding an operator's decision. A voter stays a voter, even if m.Learner is set. A server that
// DemoteServer made a learner stays a learner, even if the demotion happens during this call.
func (n *Node) AddJoiningServer(ctx context.Context, m Member) error {
	if _, _, err := n.place(ctx, Member{ID: m.ID, Address: m.Address, Data: m.Data}); err != nil {
		return err
	}
	return n.editMember(ctx, m.ID, func(now *memberRecord) error {
		if now.Address != m.Address {
			return errTaken(now.Member)
		}
		now.Learner = now.Learner && (m.Learner || now.wasDemoted)
		return nil
	})
}

// expire cancels and forgets the joins whose servers have not asked since a time.
func (js *joins) expire(since time.Duration) {
	for session, j := range js.bySession {
		if j.askedAt < since {
			j.cancel()
			delete(js.bySession, session)
		}
	}
}
