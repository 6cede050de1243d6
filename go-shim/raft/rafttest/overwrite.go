package rafttest

import (
	"context"
	"slices"
	"time"
)

const (
	// A Restore that merges shows only if the follower has missed a deletion, so one round may not
	// be enough.
	overwriteRounds = 8
	// missedCommands is the least number of commands that the follower misses in a round.
	missedCommands = 20
	// overwriteCommandsMax bounds the wait for an FSM that takes its own snapshots, over all rounds.
	overwriteCommandsMax = 2000
)

// overwriteStates makes followers restore the leader's snapshot over an older state, which random
// faults rarely do in a short run. With fewer than three servers, no server can miss a commit.
func (tr *trial[F]) overwriteStates() {
	if tr.spec.NoSnapshots || len(tr.Voters) < 3 {
		return
	}
	budget := overwriteCommandsMax
	for round := 0; round < overwriteRounds && budget > 0 && tr.history.failure() == nil; round++ {
		follower := tr.Voters[0]
		if tr.leader() == tr.Nodes[follower] {
			follower = tr.Voters[1]
		}
		others := slices.DeleteFunc(slices.Clone(tr.Voters), func(id uint64) bool { return id == follower })
		tr.Network.Partition(follower)
		budget -= tr.compactBeyond(follower, others, budget)
		time.Sleep(time.Second) // the snapshots become durable
		for _, id := range others {
			tr.Start(id) // a restart drops the entries that Config.LogTailBytes keeps
		}
		tr.heal()
		tr.settle()
	}
}

// compactBeyond submits commands until the others have compacted entries that the partitioned
// follower needs. It returns the number of commands, which is at most limit.
func (tr *trial[F]) compactBeyond(follower uint64, others []uint64, limit int) (count int) {
	hasNeededEntries := func(id uint64) bool {
		return tr.Nodes[id].State().SnapshotIndex <= tr.Nodes[follower].State().LastIndex
	}
	for ; count < limit && tr.history.failure() == nil; count++ {
		if count >= missedCommands {
			for _, id := range others {
				tr.requestSnapshot(id)
			}
			tr.checkNodes()
			if !slices.ContainsFunc(others, hasNeededEntries) {
				break
			}
		}
		before := tr.history.commandCount()
		tr.submit(tr.spec.Command(tr.commands))
		await(time.Second, func() bool { return tr.history.commandCount() > before })
	}
	return count
}

// requestSnapshot takes a snapshot file now, or makes the next Apply call Spec.Snapshot. It has no
// effect on an FSM that takes its own snapshots.
func (tr *trial[F]) requestSnapshot(id uint64) {
	if tr.dir == "" {
		tr.replicas[id].wantsSnapshot.Store(true)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	tr.Nodes[id].TakeSnapshot(ctx) // the replica reports a failure
}
