package model

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
)

// Report reports a finding at e, with the servers that it concerns and the positions of its evidence. A last
// argument of type finding.Adjustment is applied to the rule and not formatted.
type Report func(e Step, servers []int, evidence []int, because string, args ...any)

// Reporter returns a Report that passes its findings to keep.
func (c *Cluster) Reporter(rule finding.Rule, suspicion bool, keep func(e Step, f finding.Finding)) Report {
	return func(e Step, servers, evidence []int, because string, args ...any) {
		slices.Sort(servers)
		rule := rule
		if adjust, is := args[len(args)-1].(finding.Adjustment); is {
			adjust(&rule)
			args = args[:len(args)-1]
		}
		because = fmt.Sprintf(because, args...)
		indexes := c.Indexes
		if suspicion && !strings.Contains(because, "lastLogIndex") {
			indexes = indexes.WithoutLastLog() // unlike a rule, an observation infers nothing from a field that it does not quote
		}
		because += indexes.Note()
		if c.termsRaised {
			because += " (This Raft counts terms from 0; they are shown counting from 1.)"
		}
		keep(e, finding.Finding{
			Rule: rule, At: e.Pos, Servers: slices.Compact(servers), Because: because,
			Context: evidence, Suspicion: suspicion,
		})
	}
}

// Around is how far the context of a finding reaches before and after it, by default.
const Around = 200 * time.Millisecond

// How many events of each server a context has besides the evidence.
const (
	contextBefore = 8
	contextAfter  = 2
)

// Context returns the positions of f, its evidence, and nearby events of its servers, in order.
func (c *Cluster) Context(f finding.Finding) []int {
	events := c.Trace.Events
	chosen := append(slices.DeleteFunc(slices.Clone(f.Context), func(at int) bool { return at <= 0 || at >= len(events) }), f.At)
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
					chosen, most = append(chosen, e.Pos), most-1
				}
			}
		}
		pick(f.At-1, -1, contextBefore)
		pick(f.At+1, 1, contextAfter)
	}
	slices.Sort(chosen)
	return slices.Compact(chosen)
}

// informative excludes frequent events, and messages to servers that the finding does not concern.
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
