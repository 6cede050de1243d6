package raft

import (
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// A leader whose disk is much slower than a majority's offers the leadership to one of those voters.
//
// It compares its own saves with the round trips of its requests, for a few seconds at a time. Both figures favor
// staying. The leader counts its fastest save, so a stall proves nothing. A round trip includes the follower's queue and
// the network, so a distant or overloaded voter is not fast.

const (
	slowSaveMin       = 10 * time.Millisecond // a faster save ends the comparison
	comparisonTime    = 3 * time.Second
	comparisonSaves   = 5 // at least
	fasterVoterFactor = 3
	// slowHandoverPause limits the changes of leader if the slowness moves with the leadership.
	slowHandoverPause = 10 * time.Minute
)

// slowLeader is a leader's evidence that other voters have faster disks.
type slowLeader struct {
	isComparing atomic.Bool // requests are timed; the goroutine that sends them reads it without the lock
	comparison  diskComparison
	verdict     diskVerdict // of the latest complete comparison

	offeredAt   time.Duration // when this server last made an offer because of its disk, or 0
	offeredTerm uint64
}

// diskComparison covers consecutive slow saves of one term.
type diskComparison struct {
	term        uint64
	lastSaveAt  time.Duration
	length      time.Duration // to which one save adds at most its share, however long the pause before it was
	fastestSave time.Duration
	followers   map[uint64]storeTimes
}

// storeTimes adds up the round trips of the requests with which a follower has stored new entries.
type storeTimes struct {
	count int
	total time.Duration
}

// diskVerdict is the result of a comparison.
type diskVerdict struct {
	term       uint64
	validUntil time.Duration
	save       time.Duration
	fastVoters map[uint64]time.Duration // the result of fastMajority
}

// compareDisks follows each Save of entries.
func (r *replica) compareDisks(took time.Duration, bytes int) {
	s, c := &r.slowLeader, &r.slowLeader.comparison
	// A long Save corresponds to several requests, so only the share of one request counts.
	took /= time.Duration(max(1, bytes/r.writer.parts.smallest))
	if !r.isService || r.state.Role != core.Leader || took < slowSaveMin {
		if s.isComparing.Load() {
			s.isComparing.Store(false)
			s.verdict = diskVerdict{}
		}
		return
	}
	if !s.isComparing.Swap(true) || c.term != r.state.Term {
		r.beginComparison()
		return
	}
	c.fastestSave = min(c.fastestSave, took)
	c.length += min(r.timer.elapsed-c.lastSaveAt, comparisonTime/comparisonSaves)
	c.lastSaveAt = r.timer.elapsed
	if c.length < comparisonTime {
		return
	}
	members, _ := r.core.Members() // the next input reports a failure
	peers, _ := r.core.Peers()
	s.verdict = diskVerdict{c.term, r.timer.elapsed + comparisonTime, c.fastestSave, c.fastMajority(members, peers, r.state.StableIndex)}
	r.beginComparison()
	r.checkTakeover()
}

func (r *replica) beginComparison() {
	r.slowLeader.comparison = diskComparison{
		term: r.state.Term, lastSaveAt: r.timer.elapsed, fastestSave: math.MaxInt64, followers: map[uint64]storeTimes{},
	}
}

// timed returns a callback for Transport.Send that is like onResult, and records the round trip. It ignores a reply that
// reports no new entry, such as a heartbeat's, because that has waited for no disk.
func (n *Node) timed(to, id uint64, kind core.MessageKind) func([]byte, error) {
	sentAt := time.Now()
	return func(reply []byte, err error) {
		n.unlessStopped(func(r *replica) {
			before, _ := r.peer(to)
			if !n.takeResult(to, id, kind, reply, err) || r.err != nil {
				return
			}
			if after, _ := r.peer(to); after.Match > before.Match {
				followers := r.slowLeader.comparison.followers
				followers[to] = storeTimes{followers[to].count + 1, followers[to].total + time.Since(sentAt)}
			}
		})
	}
}

// fastMajority returns the voters that have stored all that the leader has, and in much less time, with their mean round
// trips. It returns none unless they are a majority.
func (c *diskComparison) fastMajority(members core.Membership, peers []core.Peer, leaderStored uint64) map[uint64]time.Duration {
	fast := map[uint64]time.Duration{}
	for _, peer := range peers {
		times := c.followers[peer.ID]
		if times.count == 0 || peer.Match < leaderStored || !slices.Contains(members.Voters, peer.ID) {
			continue
		}
		if mean := times.total / time.Duration(times.count); fasterVoterFactor*mean <= c.fastestSave {
			fast[peer.ID] = mean
		}
	}
	if isChanging := len(members.Outgoing) > 0; isChanging || len(fast) <= len(members.Voters)/2 {
		return nil
	}
	return fast
}

// fasterVoters returns the voters to which this leader should now offer the leadership because of its disk.
func (r *replica) fasterVoters() []uint64 {
	s := &r.slowLeader
	// An offer in this term has failed, and the type offers limits the further attempts.
	hasHandedOver := s.offeredAt > 0 && s.offeredTerm != r.state.Term
	isPaused := hasHandedOver && r.timer.elapsed-s.offeredAt < slowHandoverPause
	if isPaused || r.isTransferring() || s.verdict.term != r.state.Term || r.timer.elapsed > s.verdict.validUntil {
		return nil
	}
	return slices.Collect(maps.Keys(s.verdict.fastVoters))
}

// isHandingOver reports whether a transfer to one of the fasterVoters is in progress.
func (r *replica) isHandingOver() bool {
	s := &r.slowLeader
	return r.isTransferring() && s.offeredTerm == r.state.Term && r.timer.elapsed < s.offeredAt+r.electionTimeout
}

// noteSlowHandover follows the start of a transfer to one of the fasterVoters.
func (r *replica) noteSlowHandover(to uint64) {
	s := &r.slowLeader
	r.counters.SlowDiskHandovers++
	r.logLater(slog.LevelWarn, "raft: this leader's disk is slow, so it transfers leadership to a faster voter",
		"to", to, "own_fastest_save", rounded(s.verdict.save), "voter_mean_save", s.verdict.fastVoters[to].Round(100*time.Microsecond))
	s.offeredAt, s.offeredTerm, s.verdict = r.timer.elapsed, r.state.Term, diskVerdict{}
}
