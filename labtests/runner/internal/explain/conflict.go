package explain

import (
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/rules"
)

// conflict is the first index at which two servers applied different commands.
type conflict struct {
	*model.Cluster
	index   uint64
	reached map[int]int // by server: the position at which it first accepted a request up to that index
}

// firstConflict returns nil if no conflict led to the failure.
func firstConflict(c *model.Cluster, violations violations) *conflict {
	if !c.Diverged {
		return nil
	}
	index := violations.all[rules.StateMachineSafety.ID][0].Index
	reaches := func(m *trace.Message, _ uint64) bool { return decode.LastCovered(m) >= index }
	return &conflict{c, index, firstAccepted(c, reaches)}
}

// endangerEntries are the rules whose violations put only existing entries at risk.
var endangerEntries = []Rule{
	rules.KeepMatching, rules.AckKept, rules.DurableLog, rules.UpToDateLog, rules.CommitCurrentTerm,
}

// mayFollowFrom is false for a violation that concerns only other entries than that of the conflict.
func (c *conflict) mayFollowFrom(b violation) bool {
	if c == nil || !b.Rule.Is(endangerEntries...) {
		return true
	}
	if ends := c.requestEnds(b); b.Rule.Is(rules.KeepMatching) && len(ends) > 0 {
		since, hadEntry := c.reached[decode.Owner(b.Event)]
		return hadEntry && since < b.Pos && slices.Min(ends) < c.index
	}
	return b.highest == 0 || b.highest >= c.index // 0: the trace has no calls of Start
}

// requestEnds returns the last index of each request in a violation's evidence.
func (c *conflict) requestEnds(b violation) (ends []uint64) {
	for _, at := range b.Context {
		if at >= c.Begin && c.EventAt(at).Kind == trace.Send {
			ends = append(ends, decode.LastCovered(c.Events[at-c.Begin].Message))
		}
	}
	return ends
}
