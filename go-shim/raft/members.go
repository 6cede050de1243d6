package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/pending"
)

// Member is a server of a cluster.
type Member struct {
	// ID is never used again for another server, also after this one was removed.
	ID uint64
	// Address is where the other servers reach it, as the Transport understands it.
	Address string
	// Learner tells that it receives the log and has no vote.
	Learner bool
}

func byID(a, b Member) int { return cmp.Compare(a.ID, b.ID) }

// What methods about members return, for errors.Is, beside those of Propose.
var (
	// ErrNotEmpty: Bootstrap was given a Storage that has a server's state already.
	ErrNotEmpty = errors.New("raft: storage is not empty")
	// ErrMembers: the change makes no sense: it would leave no voter, removes who was not there,
	// or names a server that was removed once.
	ErrMembers = errors.New("raft: the members cannot change this way")
	// ErrNotTransferred: the server did not take over within an election timeout.
	ErrNotTransferred = errors.New("raft: leadership was not transferred")
)

// Bootstrap founds a cluster: it writes the first entry of the log, which names the
// members, into the storage of a server that never ran. It is called once for each of the
// founding servers, with the same members. Config.Voters stays empty then. Servers that
// are added later start with an empty storage and Config.Join.
//
// A service may call it at every start and ignore ErrNotEmpty. If a server's storage was lost,
// the other members notice, and the server does not count until a leader has admitted it again.
func Bootstrap(storage Storage, members ...Member) error {
	stored, err := storage.Load()
	if err != nil {
		return fmt.Errorf("raft: loading from storage: %w", err)
	}
	if stored.Term > 0 || len(stored.Entries) > 0 || stored.Snapshot.Index > 0 || len(stored.WholeState) > 0 {
		return fmt.Errorf("%w: start the server without Bootstrap", ErrNotEmpty)
	}
	members = slices.Clone(members)
	slices.SortFunc(members, byID)
	for i := 1; i < len(members); i++ {
		if members[i].ID == members[i-1].ID {
			return fmt.Errorf("%w: two members have ID %d", ErrConfig, members[i].ID)
		}
	}
	if !slices.ContainsFunc(members, func(m Member) bool { return !m.Learner }) {
		return fmt.Errorf("%w: no member has a vote", ErrConfig)
	}
	change := changeTo(members...)
	return storage.Save(&Change{Term: 1, EntriesFrom: 1, Entries: []LogEntry{{Index: 1, Term: 1, Change: true, Data: change.Encode()}}})
}

// changeTo makes the members what they say.
func changeTo(members ...Member) *core.Change {
	change := &core.Change{}
	for _, m := range members {
		standing := core.Voter
		if m.Learner {
			standing = core.Learner
		}
		change.Steps = append(change.Steps, core.ChangeStep{ID: m.ID, Standing: standing})
		change.Context = append(change.Context, book{m.ID: m.Address}.encode()...)
	}
	return change
}

// Members are the servers of the cluster as this server knows them, in order of ID.
func (n *Node) Members() (members []Member, err error) {
	err = n.locked(func(r *replica) error {
		members, err = r.members()
		return err
	})
	return members, err
}

func (r *replica) members() ([]Member, error) {
	m, err := r.core.Members()
	if err != nil {
		return nil, r.fail(err)
	}
	var members []Member
	for _, id := range m.Voters {
		members = append(members, Member{ID: id, Address: r.addresses.applied[id]})
	}
	for _, id := range m.Learners {
		members = append(members, Member{ID: id, Address: r.addresses.applied[id], Learner: true})
	}
	slices.SortFunc(members, byID)
	return members, nil
}

// AddServer makes a server a member, or gives a member another address. It receives the
// log as a learner first, and gets its vote when it has caught up, unless m.Learner is
// set. Like all changes of the members it is a matter for the leader, one at a time. If
// ctx ends or leadership is lost in between, the server may be a member or a learner:
// calling it again goes on from there.
func (n *Node) AddServer(ctx context.Context, m Member) error {
	if err := n.addLearner(ctx, m); err != nil || m.Learner {
		return err
	}
	return n.changeMembers(ctx, changeTo(m), onlyCaughtUp)
}

// addLearner makes sure that the server receives the log, and is found at its address.
func (n *Node) addLearner(ctx context.Context, m Member) error {
	members, err := n.Members()
	if err != nil {
		return err
	}
	at := slices.IndexFunc(members, func(known Member) bool { return known.ID == m.ID })
	learner := Member{ID: m.ID, Address: m.Address, Learner: at < 0 || members[at].Learner}
	if at >= 0 && members[at] == learner {
		return nil
	}
	return n.changeMembers(ctx, changeTo(learner), unconditional)
}

// RemoveServer takes a server out of the cluster. It may be this one: then another one
// leads, and this one is to be closed. The error is an ErrNoMajority if no majority of the
// remaining voters has replied to the leader within an election timeout.
func (n *Node) RemoveServer(ctx context.Context, id uint64) error {
	return n.changeMembers(ctx, removal(id), onlyWithMajority)
}

// ForceRemoveServer is RemoveServer without the check for a reachable majority. The cluster
// then has no leader until enough of the remaining voters return.
func (n *Node) ForceRemoveServer(ctx context.Context, id uint64) error {
	return n.changeMembers(ctx, removal(id), unconditional)
}

func removal(id uint64) *core.Change {
	return &core.Change{Steps: []core.ChangeStep{{ID: id, Standing: core.Removed}}}
}

// ReplaceServer puts a server in the place of another one: the cluster is never one
// voter short. The new one receives the log first. If old is not a member, or m is already
// a voter, the error is an ErrMembers and nothing has changed.
func (n *Node) ReplaceServer(ctx context.Context, old uint64, m Member) error {
	change := changeTo(m)
	change.Steps = append(change.Steps, removal(old).Steps...)
	if err := n.checkReplacement(ctx, old, m, change); err != nil {
		return err
	}
	if err := n.addLearner(ctx, Member{ID: m.ID, Address: m.Address, Learner: true}); err != nil {
		return err
	}
	return n.changeMembers(ctx, change, onlyCaughtUp|onlyWithMajority)
}

// conditions are what a change has to meet beyond the core's rules.
type conditions int

const (
	unconditional    conditions = 0
	onlyCaughtUp     conditions = 1 // new voters keep up with the log
	onlyWithMajority conditions = 2 // a majority of the next voters is reachable
)

var errFixed = fmt.Errorf("%w: Config.Voters names them: found the cluster with Bootstrap", ErrMembers)

// changePause is how long a change waits for what is in its way.
const changePause = 20 * time.Millisecond

// changeMembers proposes a change until the leader takes it, and waits for its end.
func (n *Node) changeMembers(ctx context.Context, change *core.Change, only conditions) error {
	for {
		var call *pending.Call
		err := n.locked(func(r *replica) (err error) {
			call, err = r.startChange(change, only)
			return err
		})
		if err == nil {
			if _, err = n.wait(ctx, call); err == nil {
				err = n.untilSettled(ctx, change)
			}
			return err
		}
		if !errors.Is(err, core.ErrBusy) {
			return err
		}
		if ended := pause(ctx, changePause); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}

func (r *replica) startChange(change *core.Change, only conditions) (*pending.Call, error) {
	if r.isFixed {
		return nil, errFixed
	}
	if only&onlyWithMajority != 0 {
		if err := r.checkMajority(change); err != nil {
			return nil, err
		}
	}
	if only&onlyCaughtUp != 0 { // since it became a learner, another call may have given it another address
		latest := book{}
		latest.add(change.Context)
		for id, address := range latest {
			if r.addresses.applied[id] != address {
				return nil, fmt.Errorf("%w: server %d was given another address meanwhile", ErrMembers, id)
			}
		}
	}
	started, step, err := r.core.StartChange(r.now(), change, only&onlyCaughtUp != 0)
	switch {
	case err == nil:
		call := r.proposals.calls.Add(started.Index, started.Term)
		r.advanceNow(step, nil)
		return call, nil
	case err == core.ErrNotLeader:
		return nil, r.notLeader()
	case errors.Is(err, core.ErrMembers):
		return nil, fmt.Errorf("%w: %w", ErrMembers, err)
	case errors.Is(err, core.ErrBusy):
		return nil, err
	}
	return nil, r.fail(err)
}

// untilSettled waits until no voters of before are needed any more (§6), and the others know
// if this server is not one of them: it may be closed then.
func (n *Node) untilSettled(ctx context.Context, change *core.Change) error {
	for {
		var m core.Membership
		var leaves bool
		err := n.locked(func(r *replica) (err error) {
			m, err = r.core.Members()
			r.refresh()
			leaves = r.state.Role == core.Leader && !slices.Contains(m.Voters, r.state.ID)
			return err
		})
		if err != nil {
			return err
		}
		if len(m.Outgoing) == 0 && !leaves {
			return wereMembers(change, m.Removed)
		}
		if err := pause(ctx, changePause); err != nil {
			return err
		}
	}
}

// wereMembers tells whether a change has removed a server that was not there.
func wereMembers(change *core.Change, removed []uint64) error {
	for _, step := range change.Steps {
		if step.Standing == core.Removed && !slices.Contains(removed, step.ID) {
			return fmt.Errorf("%w: there was no server %d to remove", ErrMembers, step.ID)
		}
	}
	return nil
}

// pause waits, unless ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// applyChange puts a committed membership change into effect.
func (r *replica) applyChange(entry *core.Entry) {
	change, err := core.DecodeChange(entry.Data)
	if err != nil {
		r.fail(err)
		return
	}
	step, err := r.core.ApplyChange(r.now(), true)
	isCurrent := err == nil // otherwise the leader's snapshot has replaced the entry
	if !isCurrent && err != core.ErrOutOfRange {
		r.fail(err)
		return
	}
	members, err := r.core.Members()
	if err != nil {
		r.fail(err)
		return
	}
	r.addresses.apply(entry.Index, change.Context, &members)
	r.updateMembers()
	r.proposals.calls.Applied(entry.Index, entry.Term, nil, ErrSuperseded)
	if isCurrent {
		r.advanceNow(step, nil)
	}
}

// TransferLeadership transfers leadership to another voter and waits until this server is no
// longer the leader. It rejects commands in the meantime. If the target does not start its term
// within an election timeout, the error is ErrNotTransferred and this server remains the leader.
func (n *Node) TransferLeadership(ctx context.Context, to uint64) error {
	var term uint64
	err := n.locked(func(r *replica) error {
		term = r.publicState().Term
		step, err := r.core.Transfer(r.now(), to)
		switch {
		case err == nil:
			r.advanceNow(step, nil)
		case err == core.ErrNotLeader:
			return r.notLeader()
		case errors.Is(err, core.ErrMembers):
			return fmt.Errorf("%w: %w", ErrMembers, err)
		}
		return err
	})
	if err != nil {
		return err
	}
	isTransferred := false
	err = n.awaitBriefly(ctx, func(r *replica) bool {
		isTransferred = r.state.Role != core.Leader || r.state.Term != term
		return isTransferred
	})
	if err == nil && !isTransferred {
		return fmt.Errorf("%w: server %d did not take over", ErrNotTransferred, to)
	}
	return err
}
