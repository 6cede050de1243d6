package raft

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/core"
)

// EventKind says what an Event reports.
type EventKind int

const (
	// LeaderChanged reports that this server became the leader, learned of a leader in a new
	// term, or no longer knows a leader.
	LeaderChanged EventKind = iota + 1
	// MembersChanged reports a change of the membership: a server was added, removed, promoted or
	// demoted, or its Member.Address or Member.Data changed.
	MembersChanged
)

// String returns the kind's name.
func (k EventKind) String() string {
	switch k {
	case LeaderChanged:
		return "leader changed"
	case MembersChanged:
		return "members changed"
	}
	return fmt.Sprintf("EventKind(%d)", int(k))
}

// Event reports a change of leadership or membership, as this server sees it. Whatever its Kind,
// every event includes both the current leader and the full list of members.
type Event struct {
	Kind EventKind
	Term uint64
	// HasLeader is true if this server knows the leader of the event's term. The Leader field then
	// holds its ID. IsLeader is true if this server is that leader. A partitioned leader may already
	// have been replaced without knowing it, so do not use IsLeader for mutual exclusion.
	HasLeader, IsLeader bool
	Leader              uint64
	// Members lists the cluster's members at the time of the event, as Node.Members returns them. The
	// subscriber may keep or modify the slice.
	Members []Member
}

// subscriptionBuffer is the capacity of a subscription's channel.
const subscriptionBuffer = 64

// Subscribe returns a channel of leadership and membership events. The first two events, a
// LeaderChanged and a MembersChanged, report the state at the time of the call. The channel is
// closed when ctx is done or the node stops.
//
// The node never waits for a slow subscriber. If 64 events are unread, it drops the oldest one to
// make room for a new one. A subscriber can thus miss events, but never the latest.
//
// A restarted node replays its log, so it reports the membership changes in the log a second time.
func (n *Node) Subscribe(ctx context.Context) <-chan Event {
	channel := make(chan Event, subscriptionBuffer)
	err := n.locked(func(r *replica) error {
		r.refresh()
		channel <- r.event(LeaderChanged)
		channel <- r.event(MembersChanged)
		if r.events.subscribers == nil {
			r.events.subscribers = map[chan Event]func() bool{}
		}
		r.events.subscribers[channel] = context.AfterFunc(ctx, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			r.events.unsubscribe(channel)
		})
		return nil
	})
	if err != nil {
		close(channel)
	}
	return channel
}

// events holds the subscriptions and what was last reported to them.
type events struct {
	subscribers map[chan Event]func() bool // each with the function that detaches it from its context
	leader      leadership
	members     []Member
	voters      atomic.Pointer[voterSet] // of members; the transport reads it without the lock
}

// leadership is a leader and its term. The zero value means that no leader is known.
type leadership struct{ term, id uint64 }

func (e *events) unsubscribe(channel chan Event) {
	if detach, ok := e.subscribers[channel]; ok {
		detach()
		delete(e.subscribers, channel)
		close(channel)
	}
}

func (e *events) closeAll() {
	for channel := range e.subscribers {
		e.unsubscribe(channel)
	}
}

func (r *replica) event(kind EventKind) Event {
	s := &r.state
	return Event{
		Kind: kind, Term: s.Term, HasLeader: s.HasLeader, IsLeader: s.Role == core.Leader, Leader: s.Leader,
		Members: slices.Clone(r.events.members),
	}
}

func (r *replica) publish(kind EventKind) {
	for channel := range r.events.subscribers {
		if len(channel) == cap(channel) {
			select {
			case <-channel:
			default: // the receiver has emptied it
			}
		}
		channel <- r.event(kind) // the replica is the only sender, so there is room
	}
}

// updateLeader reports a change of the leader.
func (r *replica) updateLeader() {
	var leader leadership
	if r.state.HasLeader {
		leader = leadership{r.state.Term, r.state.Leader}
	}
	if leader == r.events.leader {
		return
	}
	r.events.leader = leader
	r.counters.LeaderChanges++
	r.publish(LeaderChanged)
	switch {
	case !r.isService: // the labs' output belongs to the student
	case r.state.Role == core.Leader:
		r.logLater(slog.LevelInfo, "raft: became leader", "term", leader.term)
	case r.state.HasLeader:
		attributes := []any{"term", leader.term, "leader", leader.id}
		if address := r.addresses.Current(leader.id); address != "" { // a server that is joining may not know it yet
			attributes = append(attributes, "address", address)
		}
		r.logLater(slog.LevelInfo, "raft: following a new leader", attributes...)
	default:
		r.logLater(slog.LevelInfo, "raft: no leader is known", "term", r.state.Term)
	}
}

// updateMembers reports a change of the members or their addresses.
func (r *replica) updateMembers() {
	members, err := r.shownMembers()
	if err != nil || slices.Equal(members, r.events.members) {
		return
	}
	r.events.members = members
	r.events.voters.Store(votersAmong(members, r.state.ID))
	r.publish(MembersChanged)
	if !r.isFixed {
		r.logLater(slog.LevelInfo, "raft: members changed", "members", members)
	}
}
