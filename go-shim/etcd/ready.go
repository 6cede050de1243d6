package etcd

import (
	"errors"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// HasReady reports whether Ready would return any work.
func (rn *RawNode) HasReady() bool {
	return !rn.isOut && (rn.step.Work || rn.founding != nil || len(rn.messages) > 0 || len(rn.reads.answers) > 0 ||
		rn.deliverable() > rn.delivered || rn.softState() != rn.soft || rn.hardState() != rn.hard)
}

// Ready returns the next batch of work for the application: state to store, messages to send and
// entries to apply. Call Advance when that work is done.
func (rn *RawNode) Ready() Ready {
	if rn.isOut {
		rn.config.Logger.Panicf("%x: Ready was called twice without Advance", rn.config.ID)
	}
	var rd Ready
	hard := rn.hardState()
	if rn.founding != nil {
		// The core counts these entries as stored: it does nothing before they are.
		rd.Entries, rn.founding = rn.founding, nil
		hard.commit = rn.changes.settled // a leader may have told of more, which is not here
	} else {
		// These two panic if Storage fails. They come first, so that a caller that recovers loses nothing.
		rn.compact()
		rd.CommittedEntries = rn.readCommitted()
		rd.Messages, rn.messages = rn.messages, nil
		rn.takeWork(&rd)
		rn.deliver(&rd)
		rd.ReadStates, rn.reads.answers = rn.reads.answers, nil
		hard = rn.hardState()
	}
	rn.isOut = true
	if soft := rn.softState(); soft != rn.soft {
		rn.soft, rd.SoftState = soft, &soft
	}
	if hard != rn.hard {
		rd.MustSync = hard.term != rn.hard.term || hard.vote != rn.hard.vote
		rn.hard, rd.HardState = hard, hard.wire()
	}
	rd.MustSync = rd.MustSync || len(rd.Entries) > 0 || slices.ContainsFunc(rd.CommittedEntries, isRemoval)
	return rd
}

// isRemoval reports whether an entry removes a server or leaves a joint configuration. Its commit must be
// synced before it is applied, or this server could restart and wait for a removed server's vote.
func isRemoval(wire Entry) bool {
	e := readEntry(wire)
	if e.typ == pb.EntryNormal {
		return false
	}
	change, _ := decodeChange(e) // opened has checked it
	removes := func(single singleChange) bool { return single.typ == pb.ConfChangeRemoveNode }
	return len(change.changes) == 0 || slices.ContainsFunc(change.changes, removes)
}

// Advance tells the node that the application has done the work of the last Ready, including
// applying its committed entries. If those entries contain a membership change and the application
// did not call ApplyConfChange for it, the change counts as rejected.
func (rn *RawNode) Advance(Ready) {
	rn.advance()
	rn.rejectSkipped(0)
	rn.changes.rejected = nil // the program has applied all that it will
	rn.proposeWaiting()
}

// advance is Advance for a program that may still be applying the entries.
func (rn *RawNode) advance() {
	rn.isOut, rn.applied = false, rn.delivered
	rn.uncommitted -= min(rn.uncommitted, rn.applying)
	rn.applying = 0
	_ = rn.finishWork()
	rn.messages = append(rn.messages, rn.held...)
	rn.held = nil
	for i := range rn.changes.open {
		if c := &rn.changes.open[i]; !c.isAdvanced {
			c.isAdvanced, c.advancedAt = true, rn.ticks
		}
	}
	rn.proposeWaiting()
}

func (rn *RawNode) softState() SoftState {
	return SoftState{Lead: rn.lead(), RaftState: StateType(rn.state.Role)}
}

func (rn *RawNode) lead() uint64 {
	if !rn.state.HasLeader {
		return None
	}
	return rn.state.Leader
}

// hardState has the term and vote of the latest batch, and the commit index of now.
func (rn *RawNode) hardState() hardState {
	return hardState{rn.term, rn.vote, rn.commitIndex()}
}

// commitIndex is the commit index that the program may know. It does not advance while initial members may be
// missing, so the program applies none of them, and a restart can tell such a log from the one that Bootstrap writes.
func (rn *RawNode) commitIndex() uint64 {
	if rn.mayLackInitialMembers() {
		return rn.hard.commit
	}
	return rn.state.CommitIndex
}

// deliverable is the last entry that is committed and stored.
func (rn *RawNode) deliverable() uint64 { return min(rn.commitIndex(), rn.state.StableIndex) }

// compact drops from the core's log what the program has dropped from its Storage, which
// it tells nobody.
func (rn *RawNode) compact() {
	first, err := rn.config.Storage.FirstIndex()
	if err != nil {
		rn.config.Logger.Panicf("%x: Storage.FirstIndex failed: %v", rn.config.ID, err)
	}
	if first > rn.state.SnapshotIndex+1 {
		// Not yet possible while the program has a membership change to answer.
		_ = rn.took(rn.core.Snapshot(rn.now, first-1, nil))
	}
}

// takeWork adds the core's batch, if it has one.
func (rn *RawNode) takeWork(rd *Ready) {
	if !rn.step.Work {
		return
	}
	work, err := rn.core.Work(rn.now)
	if err != nil {
		if !errors.Is(err, core.ErrNoWork) {
			_ = rn.took(core.Step{}, err)
		}
		return
	}
	rn.observe()
	rn.batch, rn.step.Work = work.Sequence, false
	rd.Messages = rn.outgoing(rd.Messages, work.Early)
	// A leader's program sends before it stores, so that replies would promise too much.
	if work.Persist != nil && rn.state.Role == core.Leader {
		rn.held = rn.outgoing(nil, work.Messages)
	} else {
		rd.Messages = rn.outgoing(rd.Messages, work.Messages)
	}
	if work.Persist != nil {
		rn.persist(rd, work.Persist)
	}
}

// finishWork reports the core's outstanding batch as done, if there is one.
func (rn *RawNode) finishWork() error {
	batch := rn.batch
	if batch == 0 {
		return nil
	}
	rn.batch = 0
	return rn.took(rn.core.WorkDone(rn.now, batch))
}

// persist adds what is to be stored.
func (rn *RawNode) persist(rd *Ready, change *core.Stored) {
	rn.term, rn.vote = change.Term, change.VotedFor
	// Other snapshots are those of compact.
	if rn.received != nil {
		if index, _ := snapshotPosition(wireSnapshot(rn.received)); index == change.Snapshot.Index {
			rd.Snapshot, rn.received = wireSnapshot(rn.received), nil
		}
	}
	rn.changes.noteStored(change.Entries)
	var err error
	if rd.Entries, err = toStore(change.Entries); err != nil {
		rn.config.Logger.Panicf("%x: %v", rn.config.ID, err)
	}
}

// readCommitted returns the next entries to apply. There are none while a snapshot replaces them.
func (rn *RawNode) readCommitted() []Entry {
	last := rn.deliverable()
	if last <= rn.delivered || rn.received != nil {
		return nil
	}
	entries, err := readPage(rn.config.Storage, rn.delivered+1, last+1, rn.config.MaxCommittedSizePerReady)
	if err != nil {
		rn.config.Logger.Panicf("%x: Storage lacks committed entries: %v", rn.config.ID, err)
	}
	return entries
}

// deliver takes note of the snapshot or entries that rd gives the program to apply.
func (rn *RawNode) deliver(rd *Ready) {
	if !IsEmptySnap(rd.Snapshot) {
		rn.delivered, _ = snapshotPosition(rd.Snapshot)
	} else if len(rd.CommittedEntries) == 0 {
		return
	}
	for i := range rd.CommittedEntries {
		e := readEntry(rd.CommittedEntries[i])
		rn.delivered = e.index
		rn.applying += uint64(len(e.data))
		rn.opened(e)
	}
	rn.follow()
}
