package etcd

import (
	"maps"
	"slices"

	"go.etcd.io/raft/v3/quorum"
	"go.etcd.io/raft/v3/tracker"

	"pontoon.dev/go-shim/internal/core"
)

// BasicStatus returns the node's own Raft state, such as its term, role and leader.
func (rn *RawNode) BasicStatus() BasicStatus {
	hard := rn.hardState()
	if hard.term != rn.state.Term { // the next Ready brings the new term
		hard.term, hard.vote = rn.state.Term, None
		if rn.state.Role == core.Candidate {
			hard.vote = rn.config.ID
		}
	}
	return BasicStatus{ID: rn.config.ID, HardState: hard.wire(), SoftState: rn.softState(), Applied: rn.applied, LeadTransferee: rn.transfer.to}
}

// Status returns the node's current Raft state, its membership and, on a leader, each member's
// replication progress.
func (rn *RawNode) Status() Status {
	s := Status{BasicStatus: rn.BasicStatus()}
	members := &rn.members
	s.Config = tracker.Config{
		Voters:       quorum.JointConfig{set(members.Voters), set(members.Outgoing)},
		AutoLeave:    members.AutoLeave,
		Learners:     set(members.Learners),
		LearnersNext: set(members.Demoted),
	}
	if rn.state.Role == core.Leader {
		s.Progress = rn.progress(s.Config.Learners)
	}
	return s
}

// WithProgress calls visitor for every member, in order of ID, with that member's replication
// progress. The progress of other servers is meaningful only on a leader.
func (rn *RawNode) WithProgress(visitor func(id uint64, typ ProgressType, pr tracker.Progress)) {
	progress := rn.Status().Progress
	if progress == nil {
		progress = map[uint64]tracker.Progress{}
		for _, id := range slices.Concat(rn.members.Voters, rn.members.Outgoing, rn.members.Learners) {
			pr := tracker.Progress{Next: rn.state.LastIndex + 1, IsLearner: slices.Contains(rn.members.Learners, id)}
			if id == rn.config.ID {
				pr.Match = rn.state.StableIndex
			}
			progress[id] = pr
		}
	}
	for _, id := range slices.Sorted(maps.Keys(progress)) {
		pr := progress[id]
		typ := ProgressTypePeer
		if pr.IsLearner {
			typ = ProgressTypeLearner
		}
		pr.Inflights = nil
		visitor(id, typ, pr)
	}
}

// modes are how a leader sends to a server, by core.PeerMode.
var modes = [...]tracker.StateType{
	core.Probe:     tracker.StateProbe,
	core.Replicate: tracker.StateReplicate,
	core.Snapshots: tracker.StateSnapshot,
}

func (rn *RawNode) progress(learners map[uint64]struct{}) map[uint64]tracker.Progress {
	peers, err := rn.core.Peers()
	if err != nil {
		return nil
	}
	own := core.Peer{ID: rn.config.ID, Match: rn.state.StableIndex, Next: rn.state.LastIndex + 1, Mode: core.Replicate}
	progress := make(map[uint64]tracker.Progress, len(peers)+1)
	if rn.isMember(own.ID) {
		peers = append(peers, own)
	}
	for _, peer := range peers {
		var pending uint64
		if peer.Mode == core.Snapshots {
			pending = max(rn.snapshots[peer.ID].index, peer.Next-1)
		}
		_, isLearner := learners[peer.ID]
		progress[peer.ID] = tracker.Progress{
			Match:            peer.Match,
			Next:             peer.Next,
			State:            modes[peer.Mode],
			PendingSnapshot:  pending,
			RecentActive:     peer.ID == own.ID || rn.ticks < rn.activeUntil[peer.ID],
			MsgAppFlowPaused: peer.Mode == core.Probe,
			IsLearner:        isLearner,
			Inflights:        tracker.NewInflights(rn.config.MaxInflightMsgs, rn.config.MaxInflightBytes),
		}
	}
	return progress
}

// set is nil for no servers, as programs expect.
func set(ids []uint64) map[uint64]struct{} {
	if len(ids) == 0 {
		return nil
	}
	s := make(map[uint64]struct{}, len(ids))
	for _, id := range ids {
		s[id] = struct{}{}
	}
	return s
}
