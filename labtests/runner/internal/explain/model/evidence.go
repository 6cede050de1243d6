package model

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
)

// Report says that e breaks the rule: whose events matter, why, and which
// earlier events show it.
type Report func(e Step, servers []int, witnesses []int, because string, args ...any)

// Reporter gives keep a finding for each report about a rule.
func (c *Cluster) Reporter(rule finding.Rule, suspicion bool, keep func(e Step, f finding.Finding)) Report {
	return func(e Step, servers, witnesses []int, because string, args ...any) {
		slices.Sort(servers)
		rule := rule
		args = slices.DeleteFunc(args, func(arg any) bool {
			adjust, is := arg.(finding.Adjustment)
			if is {
				adjust(&rule)
			}
			return is
		})
		if because = fmt.Sprintf(because, args...); c.Indexes.Entries > 0 {
			because += " (This Raft's messages count indexes from 0; they are shown counting from 1.)"
		} else if c.Indexes.Exclusive {
			because += " (This Raft's leaderCommit is 1 for an empty log; it is read as the first index that is not committed.)"
		}
		if c.termsRaised {
			because += " (This Raft counts terms from 0; they are shown counting from 1.)"
		}
		keep(e, finding.Finding{
			Rule: rule, At: e.Pos, Servers: slices.Compact(servers), Because: because,
			Context: witnesses, Suspicion: suspicion,
		})
	}
}

// Around is how far before and after a finding its context reaches, unless the
// reader asks for another.
const Around = 200 * time.Millisecond

// Limits of a context: events of each server beside the witnesses.
const (
	contextBefore = 8
	contextAfter  = 2
)

// Context returns the witnesses, the event itself and what the servers did
// around it, in order.
func (c *Cluster) Context(f finding.Finding) []int {
	events := c.Trace.Events
	chosen := map[int]bool{f.At: true}
	for _, at := range f.Context {
		if at >= 0 && at < len(events) {
			chosen[at] = true
		}
	}
	for _, id := range f.Servers {
		pick := func(from, by, most int) {
			for at := from; at >= c.Begin && at < c.End && most > 0; at += by {
				e, counts := c.StepAt(at)
				if !counts {
					continue
				}
				if gap := e.At - events[f.At].At; gap > Around || gap < -Around {
					break
				}
				if decode.Owner(e.Event) == id && informative(e.Event, f.Servers) {
					chosen[e.Pos] = true
					most--
				}
			}
		}
		pick(f.At-1, -1, contextBefore)
		pick(f.At+1, 1, contextAfter)
	}
	var all []int
	for at := range chosen {
		all = append(all, at)
	}
	slices.Sort(all)
	return all
}

// informative leaves out what is said a hundred times a second, and what several
// servers say to others.
func informative(e *trace.Event, servers []int) bool {
	switch e.Kind {
	case trace.Handle, trace.Return, trace.TimerReset, trace.Alive, trace.Member, trace.Enter, trace.Leave, trace.Save:
		return false
	case trace.Propose:
		return e.Flag
	case trace.Send, trace.Reply, trace.Lost, trace.Link:
		return len(servers) < 2 || slices.Contains(servers, e.Server) && slices.Contains(servers, e.Peer)
	}
	return true
}

// SortedIDs returns the servers of a set.
func SortedIDs(set map[int]bool) []int { return slices.Sorted(maps.Keys(set)) }
