package raft

import (
	"errors"
	"math"
	"slices"

	"pontoon.dev/go-shim/internal/core"
)

// intake is what a server does with another server's request.
type intake int

const (
	takeRequest intake = iota
	rejectLogLost
	rejectLogFull
	deferSnapshot // the leader offers it again later
)

// requestKind classifies a request by what it would do to the log.
type requestKind int

const (
	otherRequest   requestKind = iota // a heartbeat, a vote or a read
	probeRequest                      // a PreVote, which also asks whether a membership change can count on this server
	entriesRequest                    // entries of the term with which the log ends, or of an earlier one
	newTermRequest                    // entries of a later term
	snapshotRequest
)

// intakeState is what decideIntake needs to know about the server.
type intakeState struct {
	isLogLost bool // the log files have vanished or were truncated
	isLogFull bool
	// awaitsOwnEntry is true if a command that this server has forwarded is not in its log yet, and the
	// log is within the allowance for that.
	awaitsOwnEntry bool
	// hasResultsToCompute is true if the server fell behind because its log was full, and a call waits for
	// a committed entry in that log.
	hasResultsToCompute bool
	// isNeeded is true if the leader has said that it does not commit, and this server has a vote.
	isNeeded bool
}

// decideIntake decides whether the log takes a request.
func decideIntake(kind requestKind, server intakeState) intake {
	switch {
	case kind == otherRequest:
		return takeRequest
	case server.isLogLost:
		return rejectLogLost
	case kind == snapshotRequest && !server.isNeeded && server.hasResultsToCompute:
		return deferSnapshot // it would replace the entry, and a snapshot has no results
	case kind == probeRequest:
		return takeRequest // a full server still counts as a member
	case kind == snapshotRequest, kind == newTermRequest:
		return takeRequest // a snapshot shortens the log, and a new leader needs its first entry to serve reads
	case server.isLogFull && !server.awaitsOwnEntry:
		return rejectLogFull
	default:
		return takeRequest
	}
}

var errSnapshotDeferred = errors.New("raft: this server first applies the commands for which its clients wait")

// checkIntake returns why this server must reject a request, or nil.
func (r *replica) checkIntake(message []byte) error {
	reason := r.logError()
	if reason == nil && !r.requests.hasRejectedEntries {
		return nil // this spares the usual request a second decoding
	}
	r.refresh()
	kind := classifyRequest(message, r.state.LastTerm)
	switch decideIntake(kind, intakeState{
		isLogLost:           r.disk.lost != nil,
		isLogFull:           errors.Is(reason, errLogFull),
		awaitsOwnEntry:      r.awaitsOwnEntry(),
		hasResultsToCompute: r.requests.hasRejectedEntries && r.hasCallsInLog(),
		isNeeded:            r.timer.elapsed < r.requests.neededUntil,
	}) {
	case rejectLogLost:
		return reason
	case rejectLogFull:
		r.noteRejectedEntries(message)
		return reason
	case deferSnapshot:
		return errSnapshotDeferred
	}
	r.noteTakenRequest(message, kind == entriesRequest && reason == nil)
	return nil
}

// askWhetherNeeded follows a deferred snapshot. A leader that waits for this server looks like an idle one from
// here, so the server asks. The result of one call is not worth holding up all writes.
func (n *Node) askWhetherNeeded() {
	n.unlessStopped(func(r *replica) {
		members, _ := r.core.Members() // the next input reports a failure
		if r.requests.isAsking || !r.isFollowing() || !slices.Contains(members.Voters, r.state.ID) {
			return
		}
		r.requests.isAsking = true
		leader := r.state.Leader
		n.spawn(func() {
			welcome, _ := n.hello(r.ctx, leader, never) // the next snapshot prompts another attempt
			n.mu.Lock()
			defer n.mu.Unlock()
			r.requests.isAsking = false
			if welcome.IsStalled {
				r.now()
				r.requests.neededUntil = r.timer.elapsed + evidenceTimeouts*r.electionTimeout
			}
		})
	})
}

// isCommitStalled reports whether this server leads, and its entries have waited for two election timeouts. The
// commits are sampled once in each, so that is at least one.
func (r *replica) isCommitStalled() bool {
	r.now()
	r.sampleCommits(r.timer.elapsed)
	return r.state.Role == core.Leader && r.timer.elapsed-r.health.committedAt >= 2*r.electionTimeout
}

// noteTakenRequest ends the deferral of snapshots when the log grows again. A leader that has compacted the
// next entry probes with later ones. That ends it only if the leader may need this server to commit.
func (r *replica) noteTakenRequest(message []byte, hasEntriesThatFit bool) {
	rs, last := &r.requests, r.state.LastIndex
	info, _ := core.Describe(message) // the core reports what is wrong with it
	if info.Commit > rs.leaderCommit {
		rs.leaderCommit, rs.leaderCommitAt = info.Commit, r.timer.elapsed
	}
	extendsLog := info.Index <= last && last < info.Index+info.Entries
	mayBeNeeded := r.timer.elapsed-rs.leaderCommitAt >= r.electionTimeout
	if hasEntriesThatFit && (extendsLog || mayBeNeeded) {
		rs.hasRejectedEntries = false
	}
}

func (r *replica) noteRejectedEntries(message []byte) {
	rs := &r.requests
	rs.hasRejectedEntries = true
	if info, err := core.Describe(message); err == nil && info.Index+uint64(info.Entries) > r.state.LastIndex {
		rs.missedIndex, rs.missedTerm = r.state.LastIndex+1, info.Term
	}
}

// isReplicationPaused reports whether this follower has rejected new entries and got nothing since. The
// leader may send a snapshot next, which would overtake a command that is forwarded now.
func (r *replica) isReplicationPaused() bool {
	return r.isFollowing() && r.state.Term == r.requests.missedTerm && r.state.LastIndex < r.requests.missedIndex
}

// awaitsOwnEntry reports whether the log must go on to a command that was forwarded before it became full.
// A full server forwards no further ones, and the allowance is fixed.
func (r *replica) awaitsOwnEntry() bool {
	if r.space.plan.IsShort || r.state.LogBytes >= sum(r.logLimit(), r.backlogBytesMax) {
		return false
	}
	isInFlight, _ := r.forwarding.calls.InFlight()
	return isInFlight || r.forwarding.calls.AwaitsAny(r.state.LastIndex+1, math.MaxUint64)
}

// hasCallsInLog reports whether a call waits for a committed entry that the applier has yet to take.
func (r *replica) hasCallsInLog() bool {
	first := max(r.state.DeliveredIndex, r.state.SnapshotIndex) + 1
	last := r.state.CommitIndex
	return r.proposals.calls.AwaitsAny(first, last) || r.forwarding.calls.AwaitsAny(first, last)
}

// classifyRequest returns the kind of a request to a log that ends with an entry of lastTerm.
func classifyRequest(message []byte, lastTerm uint64) requestKind {
	info, err := core.Describe(message)
	switch {
	case err != nil || info.IsReply:
		return otherRequest // the core reports what is wrong with it
	case core.MessageKind(info.Kind) == core.InstallSnapshot:
		return snapshotRequest
	case core.MessageKind(info.Kind) == core.PreVote:
		return probeRequest
	case info.Entries == 0:
		return otherRequest
	case info.EntriesTerm > lastTerm:
		return newTermRequest
	default:
		return entriesRequest
	}
}
