package raft

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// The core elects a server for its log. To serve, a leader also needs a state machine that keeps up,
// which only that server knows. So a leader that cannot serve asks the voters, and transfers leadership
// to one that can serve sooner.

// lagTimeouts is the number of election timeouts for which a leader's FSM may be behind.
const lagTimeouts = 5

// These obstacles are a part of the protocol.
const logObstacle, busyObstacle = "its log is full", "its state machine is busy"

// takeover is the state of a leader that may have to step down.
type takeover struct {
	firstIndex uint64      // of its term
	due        applyTarget // it must have applied this index by this time
	isRunning  bool        // a goroutine looks for a better leader
}

// obstacle returns why this server would serve badly as leader, or "".
func (r *replica) obstacle() string {
	switch {
	case r.disk.lost != nil:
		return "its log files have vanished"
	case r.isLogFull():
		return logObstacle
	case r.snapshots.isBusy() && r.state.LogBytes > r.logLimit()/4*3:
		return "its log is nearly full"
	case r.proposals.isDraining:
		return "it is shutting down"
	case r.applier.restoring > 0 || r.applier.applied < r.snapshots.announced:
		return "it is downloading or restoring a snapshot"
	case r.savingFor() > r.electionTimeout || r.applyingFor() > lagTimeouts*r.electionTimeout:
		return "it is stalled"
	case r.applyingFor() > r.electionTimeoutMin/2:
		return busyObstacle
	}
	return ""
}

// successor is a voter's report on how soon it could serve.
type successor struct {
	id, applied uint64
	rank        int
}

// The ranks of a successor, from the best to the worst.
const rankIdle, rankBusy, rankBlocked, rankSilent = 0, 1, 2, 3

// rankVoters returns the voters, beginning with the one that can serve soonest. It asks until an idle
// one has applied index, but waits for the others only for a time after the first reply.
func (n *Node) rankVoters(ctx context.Context, voters []uint64, index uint64, wait time.Duration) (ranked []successor) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reports := make(chan successor)
	for _, id := range voters {
		go func() { reports <- n.askVoter(ctx, id) }()
	}
	for range voters {
		report := <-reports
		if report.rank == rankIdle && report.applied >= index {
			cancel()
		} else if report.rank != rankSilent {
			defer time.AfterFunc(wait, cancel).Stop()
		}
		ranked = append(ranked, report)
	}
	slices.SortFunc(ranked, func(a, b successor) int {
		return cmp.Or(a.rank-b.rank, cmp.Compare(b.applied, a.applied), slices.Index(voters, a.id)-slices.Index(voters, b.id))
	})
	return ranked
}

// askVoter counts only the log of a server that cannot report, such as one of a version before 0.1.3.
func (n *Node) askVoter(ctx context.Context, id uint64) successor {
	switch welcome, err := n.hello(ctx, id, never); {
	case errors.Is(err, ErrUnsupported) || err == nil && !welcome.HasApplied:
		var peer core.Peer
		_ = n.locked(func(r *replica) error { peer, _ = r.peer(id); return nil }) // a stopped node transfers nothing
		return successor{id: id, applied: peer.Match}
	case err != nil:
		return successor{id: id, rank: rankSilent}
	case welcome.Text == "":
		return successor{id, welcome.Applied, rankIdle}
	case welcome.Text == busyObstacle:
		return successor{id, welcome.Applied, rankBusy}
	default:
		return successor{id, welcome.Applied, rankBlocked}
	}
}

// isUnfitLeader reports whether this server leads and cannot serve. It also returns the index that a
// voter must have applied to do better.
func (r *replica) isUnfitLeader() (index uint64, isUnfit bool) {
	r.refresh()
	due, applied := r.takeover.due, max(r.applier.applied, r.proposals.delivered.Load())
	switch {
	case !r.isService || r.state.Role != core.Leader || r.proposals.isDraining:
		return 0, false
	case r.disk.lost != nil:
		return 0, true
	case r.isLogFull(): // the others would have to commit without this server
		others, _ := r.transferTargets()
		members, _ := r.core.Members()
		return 0, 2*len(others) > len(members.Voters)
	}
	return due.index, applied < due.index && due.index <= r.state.CommitIndex && (r.applier.restoring > 0 || r.timer.elapsed >= due.at)
}

// checkTakeover makes an unfit leader look for a successor.
func (r *replica) checkTakeover() {
	t := &r.takeover
	if r.state.Role == core.Leader && r.applier.applied >= t.due.index {
		t.due = applyTarget{r.state.CommitIndex, r.timer.elapsed + lagTimeouts*r.electionTimeout}
	}
	if _, isUnfit := r.isUnfitLeader(); isUnfit && !t.isRunning {
		t.isRunning = true
		r.spawn(r.stepDown)
	}
}

// stepDown makes one attempt to find a better leader. The next health check makes another.
func (n *Node) stepDown() {
	r := n.replica
	var voters []uint64
	var index uint64
	_ = n.locked(func(r *replica) (err error) { // then there are no voters
		index, _ = r.isUnfitLeader()
		voters, err = r.transferTargets()
		return err
	})
	ranked := n.rankVoters(r.ctx, voters, index, r.electionTimeout)
	at := slices.IndexFunc(ranked, func(s successor) bool { return s.rank <= rankBusy && s.applied >= index })
	n.mu.Lock()
	defer n.mu.Unlock()
	r.takeover.isRunning = false
	if r.err != nil || at < 0 {
		return
	}
	if _, isUnfit := r.isUnfitLeader(); isUnfit {
		r.logLater(slog.LevelWarn, "raft: this leader cannot serve, and transfers leadership", "to", ranked[at].id)
		_ = r.startTransfer(ranked[at].id)
	}
}
