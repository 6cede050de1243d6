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

const (
	// lagTimeouts is the number of election timeouts for which a leader's FSM may make no progress.
	lagTimeouts = 5
	// logObstacle is the obstacle of a server that holds entries back.
	logObstacle = "its log is full"
	// silent ranks a voter that does not reply last.
	silent = 2
)

// takeover is the state of a leader that may have to step down.
type takeover struct {
	firstIndex uint64        // of its term
	dueAt      time.Duration // when it must have applied that; it gets time if leadership was transferred to it
	isRunning  bool          // a goroutine looks for a better leader
}

// obstacle returns why this server would serve badly as leader, or "".
func (r *replica) obstacle() string {
	switch {
	case r.disk.lost != nil:
		return "its log files have vanished"
	case r.isLogFull():
		return logObstacle
	case r.snapshots.isBusy() && r.state.LogBytes > r.logLimit()/2:
		return "its log is filling up"
	case r.proposals.isDraining:
		return "it is shutting down"
	case r.applier.restoring > 0 || r.applier.applied < r.snapshots.announced:
		return "it is downloading or restoring a snapshot"
	case r.applyingFor() > lagTimeouts*r.electionTimeout:
		return "its state machine is stalled"
	case r.savingFor() > r.electionTimeout:
		return "its storage is stalled"
	}
	return ""
}

// successor is a voter's report on how soon it could serve.
type successor struct {
	id, applied uint64
	obstacles   int // 1 if it has reported one, or silent
}

func (s successor) isReady(index uint64) bool { return s.obstacles == 0 && s.applied >= index }

// rankVoters returns the voters, beginning with the one that can serve soonest. It asks until one is
// ready at index, or for a heartbeat interval after the first reply.
func (n *Node) rankVoters(ctx context.Context, voters []uint64, index uint64) (ranked []successor) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reports := make(chan successor)
	for _, id := range voters {
		go func() { reports <- n.askVoter(ctx, id) }()
	}
	for range voters {
		report := <-reports
		if report.isReady(index) {
			cancel()
		} else if report.obstacles != silent {
			defer time.AfterFunc(n.replica.heartbeat, cancel).Stop()
		}
		ranked = append(ranked, report)
	}
	slices.SortFunc(ranked, func(a, b successor) int {
		return cmp.Or(a.obstacles-b.obstacles, cmp.Compare(b.applied, a.applied), slices.Index(voters, a.id)-slices.Index(voters, b.id))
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
		return successor{id: id, obstacles: silent}
	default:
		return successor{id, welcome.Applied, min(len(welcome.Text), 1)}
	}
}

// isUnfitLeader reports whether this server leads and cannot serve. It also returns the index that a
// voter must have applied to do better.
func (r *replica) isUnfitLeader() (index uint64, isUnfit bool) {
	r.refresh()
	t, a := &r.takeover, &r.applier
	switch {
	case !r.isService || r.state.Role != core.Leader || r.proposals.isDraining:
		return 0, false
	case r.logError() != nil:
		return 0, true
	case a.applied < t.firstIndex && (a.restoring > 0 || r.timer.elapsed >= t.dueAt):
		return t.firstIndex, r.state.CommitIndex >= t.firstIndex
	}
	return max(a.applied+1, a.committed), r.applyingFor() > lagTimeouts*r.electionTimeout
}

// checkTakeover makes an unfit leader look for a successor.
func (r *replica) checkTakeover() {
	if _, isUnfit := r.isUnfitLeader(); isUnfit && !r.takeover.isRunning {
		r.takeover.isRunning = true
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
	ranked := n.rankVoters(r.ctx, voters, index)
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, isUnfit := r.isUnfitLeader(); isUnfit && r.err == nil && len(ranked) > 0 && ranked[0].isReady(index) {
		r.logLater(slog.LevelWarn, "raft: this leader cannot serve, and transfers leadership", "to", ranked[0].id)
		_ = r.startTransfer(ranked[0].id)
	}
	r.takeover.isRunning = false
}
