package checkcmd

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/tracefile"
)

// The rules of labrun explain also apply to the random schedules. These lists have their IDs.
var (
	// replacedRules are left out, because the invariants check the same with the rules of each year's lab.
	replacedRules = []string{"apply-order", "election-safety", "state-machine-safety", "start-index", "snapshot-index", "no-noop"}
	// timedRules are left out too, because they expect a server to act sooner than a held goroutine can.
	timedRules = []string{"higher-term"}
	// safetyRules give findings, because breaking them can lose a committed entry. A Raft can break any other
	// rule and still be safe, so those give advice.
	safetyRules = []string{
		"up-to-date-log", "stale-replies", "vote-majority", "leader-completeness", "durable-answer", "durable-log",
		"leader-append-only", "keep-matching", "append-once", "entries-misplaced", "conflict-replaced",
		"ack-verified", "log-matching", "commit-current-term", "commit-majority", "commit-verified", "apply-committed",
		"snapshot-applied", "install-forward", "install-tail", "self-check",
	}
)

func asRule(rule explain.Rule) *rig.Rule {
	converted := &rig.Rule{ID: rule.ID, Source: rule.Section, Text: rule.Says, Advice: !slices.Contains(safetyRules, rule.ID)}
	if rule.Read != "" {
		converted.Guide = strings.TrimSuffix(path.Base(rule.Read), ".md")
	}
	return converted
}

// traceFile returns the path of the trace in a run's directory, or "".
func traceFile(dir string) string {
	files := dirs.Matching(dir, "*"+trace.Extension)
	if len(files) != 1 {
		return ""
	}
	return files[0]
}

// applyTraceRules adds the violations in the trace of a process to the results of its schedules.
func applyTraceRules(dir string, results []*result) {
	recorded, _, err := tracefile.ReadFirst(traceFile(dir), mostEvents)
	if err != nil {
		return // the invariants have checked the runs
	}
	if len(results) > 1 { // a series has no lines, which refer to the positions of events
		recorded.Events = withoutPolling(withoutLeftovers(recorded.Events))
	}
	for _, found := range explain.Violations(recorded) {
		start := testStart(recorded, found.At)
		i := slices.IndexFunc(results, func(r *result) bool { return r.scenario.Name == start.Text })
		if i >= 0 && !slices.Contains(replacedRules, found.Rule.ID) && !slices.Contains(timedRules, found.Rule.ID) {
			event := &recorded.Events[found.At]
			results[i].addViolation(found, event.At-start.At, decode.Owner(event))
		}
	}
}

// withoutLeftovers removes what the servers of each test did after its end. The next test would seem to begin with it.
func withoutLeftovers(events []trace.Event) []trace.Event {
	kept, inTest := events[:0], false
	for _, e := range events {
		if inTest = inTest || e.Kind == trace.Run; inTest {
			kept = append(kept, e)
		}
		inTest = inTest && e.Kind != trace.TestEnd
	}
	return kept
}

// withoutPolling removes the calls of GetState that return what the previous one did. The rules then cost a third less.
func withoutPolling(events []trace.Event) (kept []trace.Event) {
	last, entered := map[int]trace.Event{}, map[int]int{} // by server; it has one call at a time
	isRedundant := make([]bool, len(events))
	for at, e := range events {
		switch {
		case e.Kind == trace.Make:
			delete(last, e.Server)
		case e.Kind == trace.Enter && e.Text == "GetState":
			entered[e.Server] = at
		case e.Kind == trace.State:
			old, known := last[e.Server]
			if begin := entered[e.Server]; known && begin > 0 && old.Term == e.Term && old.Flag == e.Flag {
				isRedundant[begin], isRedundant[at] = true, true
			}
			last[e.Server] = e
		}
	}
	kept = events[:0]
	for at, e := range events {
		if !isRedundant[at] {
			kept = append(kept, e)
		}
	}
	return kept
}

// testStart returns the event that began the test of the event at a position.
func testStart(recorded *trace.Trace, at int) trace.Event {
	for _, e := range slices.Backward(recorded.Events[:at]) {
		if e.Kind == trace.TestStart {
			return e
		}
	}
	return trace.Event{}
}

// addViolation puts a violation before the observations of the same instant, which may follow from it.
func (r *result) addViolation(found explain.Finding, at time.Duration, culprit int) {
	others := slices.DeleteFunc(slices.Clone(found.Servers), func(id int) bool { return id == culprit })
	facts := &rig.Facts{Brief: found.Rule.Title + ".", Servers: append([]int{culprit}, others...)}
	record := rig.Record{Kind: rig.Violated, At: at, Invariant: found.Rule.ID, Text: found.Because, Facts: facts}
	o := observation{Record: record, invariant: asRule(found.Rule), traced: true}
	for o.steps < len(r.steps) && r.steps[o.steps].At <= o.At {
		o.steps++
	}
	r.observations = append([]observation{o}, r.observations...)
	slices.SortStableFunc(r.observations, func(a, b observation) int { return cmp.Compare(a.At, b.At) })
}
