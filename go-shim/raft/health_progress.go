package raft

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// A server can serve if three things happen: the leader confirms its reads, the entries in its log
// are committed, and it applies them. The node watches for each, whatever may prevent it. An idle
// follower requests a read index once per election timeout to have the evidence.

// evidenceTimeouts is the number of election timeouts after which a missing step is a fault.
const evidenceTimeouts = 3

// healthState is the evidence of serving. Its times are durations since the node started.
type healthState struct {
	check        alarm
	followUp     alarm
	catchUp      catchUp
	hasLeader    bool
	leaderLostAt time.Duration
	graceAt      time.Duration // when a new leader last got time to give evidence

	requestedAt []time.Duration // of the recent requests for a read index, ending with reads.id

	confirmedAt time.Duration // when the latest confirmed read was requested, or this server last led
	committedAt time.Duration // when the commit index was last seen to advance or to end the log
	commit      uint64        // the commit index then
	targets     []applyTarget // oldest first

	found, logged []string // the advice of the faults since the server last served
}

// applyTarget is an index that was committed at a time.
type applyTarget struct {
	index uint64
	at    time.Duration
}

// noteLeader follows each change of the term, the role or the leader.
func (r *replica) noteLeader() {
	h, now := &r.health, time.Since(r.timer.started)
	if h.hasLeader && !r.state.HasLeader {
		h.leaderLostAt = now
	} else if !h.hasLeader && r.state.HasLeader {
		// After an outage, the new leader has an election timeout to give evidence, unless an
		// earlier one had that chance in vain.
		graceAt, oldest := h.graceAt, now-(evidenceTimeouts-1)*r.electionTimeout
		for _, at := range []*time.Duration{&h.confirmedAt, &h.committedAt} {
			if graceAt <= *at && *at < oldest {
				*at, h.graceAt = oldest, now
			}
		}
	}
	if h.hasLeader = r.state.HasLeader; !r.isService {
		return
	}
	if r.addLinks(); !h.hasLeader {
		return
	}
	if r.state.Role == core.Leader {
		r.takeover.firstIndex, r.takeover.due.index, h.catchUp.target = r.state.LastIndex, r.state.LastIndex, applyTarget{}
		r.noteCommitted(r.state.LastIndex)
		h.followUp = alarmIn(milliseconds(now), r.electionTimeoutMin/2)
	} else {
		h.catchUp.target, h.followUp = applyTarget{}, alarmIn(milliseconds(now), 0)
	}
	r.sampleCommits(now)
	r.reads.pause = 0
	r.repeatReadSoon()
	if now-h.confirmedAt > r.electionTimeout {
		h.check = alarmIn(milliseconds(now), 0)
	}
	r.arm()
}

// noteReadRequest records the time of request reads.id, and forgets those too old to be evidence.
func (h *healthState) noteReadRequest(now, electionTimeout time.Duration) {
	expired, _ := slices.BinarySearch(h.requestedAt, now-evidenceTimeouts*electionTimeout)
	h.requestedAt = append(slices.Delete(h.requestedAt, 0, expired), now)
}

// noteReadIndex records that the leader has confirmed request id at index. The evidence dates from
// the request, because a late reply does not show that the leader can still be reached.
func (r *replica) noteReadIndex(id, index uint64) {
	h, now := &r.health, r.timer.elapsed
	if later := r.reads.id - id; later < uint64(len(h.requestedAt)) {
		at := len(h.requestedAt) - 1 - int(later)
		h.confirmedAt = max(h.confirmedAt, h.requestedAt[at])
		h.requestedAt = slices.Delete(h.requestedAt, 0, at+1)
	}
	r.noteCommitted(index)
	if last := len(h.targets) - 1; index > r.applier.applied && (last < 0 || now-h.targets[last].at >= r.electionTimeout/2) {
		h.targets = append(h.targets, applyTarget{index, now})
	}
}

// sampleCommits updates the evidence that comes from the core's state.
func (r *replica) sampleCommits(now time.Duration) {
	h, s := &r.health, &r.state
	if s.CommitIndex != h.commit || s.CommitIndex == s.LastIndex {
		h.commit, h.committedAt = s.CommitIndex, now
	}
	if s.Role == core.Leader { // it steps down when a majority stops replying
		h.confirmedAt, h.targets = now, nil
	}
	h.targets = slices.DeleteFunc(h.targets, func(t applyTarget) bool { return t.index <= r.applier.applied })
	for len(h.targets) > 1 && r.isOverdue(h.targets[1], now) {
		h.targets = h.targets[1:]
	}
}

func (r *replica) isOverdue(t applyTarget, now time.Duration) bool {
	return now-t.at > 2*r.electionTimeout
}

// progressError returns the step of serving that has not happened for too long, or nil. A leader
// is known.
func (r *replica) progressError(now time.Duration) error {
	h, s, limit := &r.health, &r.state, evidenceTimeouts*r.electionTimeout
	switch {
	case now-h.confirmedAt > limit:
		return fmt.Errorf("%w: %s has confirmed no read of the last %v%s: check its address, and the network from this server to it",
			ErrLeaderUnreachable, r.describe(s.Leader), rounded(now-h.confirmedAt), r.links.cause(s.Leader))
	case len(h.targets) > 0 && r.isOverdue(h.targets[0], now):
		return fmt.Errorf("%w: it has applied index %d, and index %d was committed over %v ago: wait; if the distance grows, check this server's load and its link from the leader",
			ErrBehind, r.applier.applied, h.targets[0].index, rounded(now-h.targets[0].at))
	case now-h.committedAt > limit:
		return fmt.Errorf("%w: index %d has waited for %v%s: check the voters' disks, and that the network from server %d carries long messages",
			ErrNotCommitting, s.CommitIndex+1, rounded(now-h.committedAt), r.describeSilent(), s.Leader)
	case !h.catchUp.isDone:
		return r.catchUpError()
	}
	return nil
}

// checkLead returns by how many milliseconds the check may be early, so that it needs no wakeup of
// its own: a leader's runs with a heartbeat, and any other's on the grid of align.
func (r *replica) checkLead() uint64 {
	if r.state.Role == core.Leader {
		return milliseconds(min(r.heartbeat+r.grid(), r.electionTimeout/4)) + 1
	}
	return milliseconds(r.grid()) + 1
}

// alignCheck follows each request to a follower. It moves a check that is due soon to just before
// the next heartbeat, so that the round that confirms its read replaces that heartbeat.
func (r *replica) alignCheck() {
	next := alarmIn(milliseconds(r.timer.elapsed), r.heartbeat)
	if h := &r.health; h.check.at() <= next.at()+milliseconds(min(r.heartbeat+2*r.grid(), r.electionTimeout/4)) {
		h.check = min(h.check, next)
	}
}

// checkHealth runs about once per election timeout. It renews the evidence and logs what has changed.
func (r *replica) checkHealth() {
	h := &r.health
	h.check = alarmIn(milliseconds(r.timer.elapsed), r.electionTimeout)
	if r.identity.Conflicts != "" && r.state.Role == core.Leader { // they expire by the core's clock, and a sole leader gets no ticks
		r.advance(r.core.Tick(r.now()))
	}
	if r.refresh(); r.err != nil {
		return
	}
	r.checkLinks()
	r.logGrowth()
	r.extendLogForSnapshot()
	r.failStrandedCalls()
	r.forwarding.joins.expire(r.timer.elapsed - 2*r.electionTimeout)
	r.checkTransfers()
	r.uploads.setGoals(r.state.LastIndex)
	r.checkDownload()
	r.startDiskCheck()
	r.checkTakeover()
	if r.durable.isEnabled {
		r.checkDeferred()
		r.checkSnapshotSoon() // a checkpoint may have waited for time to pass, or for a follower
	}
	faults := r.faults()
	if r.err != nil {
		return
	}
	r.logFaults(faults)
	if r.timer.elapsed-h.confirmedAt >= r.electionTimeout/2 || !h.catchUp.isDone {
		r.startCheckRead()
	}
}

// logFaults logs each fault that two checks have found, once until the server serves again. The checks
// need not be consecutive, because two descriptions of one fault can alternate. Faults are told apart by
// the advice that ends their text, because the details keep changing.
func (r *replica) logFaults(faults []error) {
	h := &r.health
	if len(faults) == 0 {
		if len(h.logged) > 0 {
			r.logLater(slog.LevelInfo, "raft: this server serves again")
		}
		h.found, h.logged = nil, nil
	}
	for _, fault := range faults {
		text := fault.Error()
		advice := text[strings.LastIndex(text, ": ")+2:]
		switch {
		case fault == ErrNoLeader: // an ordinary election
		case !slices.Contains(h.found, advice):
			h.found = append(h.found, advice)
		case !slices.Contains(h.logged, advice):
			h.logged = append(h.logged, advice)
			r.logLater(slog.LevelWarn, "raft: this server cannot serve", "reason", r.withSlowDisk(fault))
		}
	}
}
