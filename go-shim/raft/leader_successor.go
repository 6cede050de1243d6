package raft

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/pause"
)

// handover is a leader's search for a successor.
type handover struct {
	index       uint64 // a voter can serve once it has applied this index
	isLeaving   bool   // the leader is shutting down, so any voter that replies is better than none
	isOutOfTime bool
	isOptional  bool           // the leader can serve, so only a voter that serves immediately will do
	deferred    deferredVoters // with isOptional, the voters that it does not try yet
	fastVoters  []uint64       // if the reason is the leader's slow disk, the only voters that will do
}

// successorStep is what a leader does with the voters' reports so far.
type successorStep int

const (
	keepAsking successorStep = iota
	transferNow
	noSuccessor
)

// decideSuccessor decides which voter takes over. With transferNow it returns the voters to try, the
// best first. Equal voters keep the order of reports.
func decideSuccessor(reports []voterReport, h handover) (successorStep, []voterReport) {
	ranked := slices.DeleteFunc(slices.Clone(reports), func(v voterReport) bool {
		return h.isOptional && (v.declinesOffer || h.deferred.has(v))
	})
	slices.SortStableFunc(ranked, compareWillingFirst)
	if len(ranked) == 0 {
		return noSuccessor, nil
	}
	best := ranked[0]
	isBestIdle := best.readiness == voterIdle && !best.avoidsLeadership
	canServeNow := isBestIdle && best.applied >= h.index
	if !canServeNow && !h.isOutOfTime {
		if slices.ContainsFunc(ranked, isPending) {
			return keepAsking, nil // the healthy voter may be the distant one
		}
		if (h.isLeaving || h.isOptional) && isBestIdle {
			return keepAsking, nil // it is about to catch up, unless its FSM has just begun to hang
		}
	}
	if best.readiness >= voterPending {
		return noSuccessor, nil // no voter has replied
	}
	if !canServeNow { // a voter that avoids leadership is better than one that is behind or in a long call
		slices.SortStableFunc(ranked, compareVoters)
	}
	if h.isOptional {
		ranked = slices.DeleteFunc(ranked, func(v voterReport) bool { return v.readiness != voterIdle })
	}
	if !h.isLeaving { // only a voter that does better is worth a transfer
		ranked = slices.DeleteFunc(ranked, func(v voterReport) bool { return v.readiness > voterBusy || v.applied < h.index })
	}
	if len(ranked) == 0 {
		return noSuccessor, nil
	}
	return transferNow, ranked
}

// compareVoters orders the better successor first.
func compareVoters(a, b voterReport) int {
	return cmp.Or(cmp.Compare(a.readiness, b.readiness), cmp.Compare(b.applied, a.applied))
}

// compareWillingFirst is like compareVoters, but ranks a voter that avoids leadership among the busy ones.
func compareWillingFirst(a, b voterReport) int {
	rank := func(v voterReport) voterReport {
		if v.avoidsLeadership {
			v.readiness = voterBusy
		}
		return v
	}
	return compareVoters(rank(a), rank(b))
}

func isPending(v voterReport) bool { return v.readiness == voterPending }

// findSuccessors asks the voters until decideSuccessor has decided, and returns its choice. At the first
// reply, limit says how much longer the search may take.
func (n *Node) findSuccessors(
	ctx context.Context, voters []uint64, h handover, limit func(roundTrip time.Duration) time.Duration,
) []voterReport {
	began := time.Now()
	var askers sync.WaitGroup
	defer askers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reports := make([]voterReport, len(voters))
	replies := make(chan voterReport)
	for i, id := range voters {
		reports[i] = voterReport{id: id, readiness: voterPending}
		askers.Go(func() {
			n.pollVoter(ctx, id, replies)
		})
	}
	var timeout <-chan time.Time
	for {
		if step, successors := decideSuccessor(reports, h); step != keepAsking {
			return successors
		}
		select {
		case report := <-replies:
			reports[slices.Index(voters, report.id)] = report
			if timeout == nil && report.readiness != voterSilent {
				timeout = time.After(limit(time.Since(began)))
			}
		case <-timeout:
			h.isOutOfTime = true
		case <-ctx.Done():
			h.isOutOfTime = true
		case <-n.replica.done:
			return nil
		}
	}
}

// pollVoter sends a voter's reports until it is silent or ctx ends.
func (n *Node) pollVoter(ctx context.Context, id uint64, reports chan<- voterReport) {
	for wait := time.Millisecond; ; wait = min(2*wait, n.replica.heartbeat/4) {
		report := n.askVoter(ctx, id)
		select {
		case reports <- report:
		case <-ctx.Done():
			return
		}
		if report.readiness == voterSilent || pause.For(ctx, wait) != nil {
			return
		}
	}
}
