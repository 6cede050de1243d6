package explain

import (
	"cmp"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/report"
	"pontoon.dev/labrun/internal/explain/rules"
	"pontoon.dev/labrun/internal/explain/service"
)

// Of returns what is wrong in t: the first finding is the one to name. There is one for
// each rule at most in each test of the trace. Broken rules are in order of At, because
// what follows from a broken rule breaks others: the later ones are often consequences.
// Suspicions come the most telling first. There are some beside broken rules only if
// those did not end the test, and then the suspicions come first.
func Of(t *trace.Trace) []Finding { return WithOutput(t, "") }

// WithOutput is Of for a test whose output is known. A panic or a goroutine dump in it is used as evidence.
func WithOutput(t *trace.Trace, printed string) []Finding {
	if t == nil {
		return nil
	}
	var all []Finding
	tests := model.Runs(t)
	for i, run := range tests {
		if i == len(tests)-1 && run.Failed() { // only the last test can have ended the process
			run.Output = decode.ParseOutput(printed)
		}
		all = append(all, service.ExplainFault(&run, service.ExplainResult(&run, checkGroups(run)))...)
	}
	return all
}

// checkGroup is Of for one test and the servers of one group.
func checkGroup(r model.Run) []Finding {
	c, violations := model.NewCluster(r), violations{}
	remaining := rules.All
	if events, partial := r.Decoded.TermsOnly(); partial || r.Indexes.Unknown {
		terms := r
		terms.Indexes = decode.Indexes{}
		terms.Events = terms.Indexes.Normalize(events)
		replay(model.NewCluster(terms), rules.TermsOnly, &violations)
		remaining = slices.DeleteFunc(slices.Clone(rules.All), func(c rules.Check) bool {
			return slices.ContainsFunc(rules.TermsOnly, func(t rules.Check) bool { return t.Rule == c.Rule })
		})
	}
	replay(c, remaining, &violations)
	for _, check := range rules.All {
		if all := violations.all[check.Rule.ID]; len(all) > 0 {
			c.Found = append(c.Found, all[0].Finding)
		}
	}
	inOrder(c.Found)
	switch {
	case r.Failed():
		rank(c, violations)
	case c.Dynamic:
		hints.Run(c, hints.ForServices)
	}
	for i, f := range c.Found {
		c.Found[i].Context = c.Context(f)
	}
	return c.Found
}

// replay runs the checks over all events and adds their violations to said.
func replay(c *model.Cluster, checks []rules.Check, violations *violations) {
	violations.highest = 0
	var watches []rules.Watcher
	for _, check := range checks {
		watches = append(watches, check.NewWatcher(c, c.Reporter(check.Rule, false, violations.add)))
	}
	for step := range c.Run.Steps {
		c.TrackCall(step)
		for _, see := range watches {
			see(step)
		}
		c.Update(step)
		c.OutageTracker.Update(step)
		violations.update(step)
	}
	c.OutageTracker.Close()
}

func inOrder(all []Finding) {
	slices.SortStableFunc(all, func(a, b Finding) int { return a.At - b.At })
}

// Rules returns every rule, in the order of the paper, then the suspicions.
func Rules() (proofs, suspicions []Rule) {
	for _, check := range rules.All {
		proofs = append(proofs, check.Rule)
	}
	for _, note := range slices.Concat(hints.General, []hints.Hint{hints.LogNotCompacted, hints.SlowReplication, hints.SnapshotNotDelivered}, hints.ForServices) {
		if !slices.Contains(suspicions, note.Rule) {
			suspicions = append(suspicions, note.Rule)
		}
	}
	return proofs, append(suspicions, service.Rules...)
}

// checkGroups is Of for one test. Each group is judged by itself. The group whose first
// finding says most comes first, and a rule is named once.
func checkGroups(r model.Run) []Finding {
	groups := model.Groups(&trace.Trace{Events: r.Trace.Events[r.Begin:r.End]})
	if len(groups) == 1 {
		return checkGroup(r)
	}
	var byGroup [][]Finding
	for _, g := range groups {
		own := model.NewRun(g.Trace, 0, len(g.Trace.Events))
		own.Complete, own.Output = r.Complete, r.Output
		var found []Finding
		for _, f := range checkGroup(own) {
			f = f.Moved(func(at int) int { return r.Begin + g.Places[at] })
			f.Group, f.Because = g.Number, "In group "+g.Name+": "+f.Because
			found = append(found, f)
		}
		if len(found) > 0 {
			byGroup = append(byGroup, found)
		}
	}
	slices.SortStableFunc(byGroup, func(a, b []Finding) int {
		return cmp.Or(cmp.Compare(weakness(a[0]), weakness(b[0])), cmp.Compare(a[0].At, b[0].At))
	})
	var all []Finding
	for _, f := range slices.Concat(byGroup...) {
		if !slices.ContainsFunc(all, func(other Finding) bool { return other.Rule.ID == f.Rule.ID }) {
			all = append(all, f)
		}
	}
	return all
}

// weakness orders findings of several groups: a broken rule that may have ended the test
// says most.
func weakness(f Finding) int {
	switch {
	case f.Harmless:
		return 2
	case f.Suspicion:
		return 1
	}
	return 0
}

// The types that callers need.
type (
	Rule    = finding.Rule
	Finding = finding.Finding
	Group   = model.Group
	View    = report.View
)

// The functions of the subpackages that callers need.
var (
	Groups    = model.Groups
	Names     = report.Names
	Unread    = report.Unread
	Failure   = report.Failure
	Headline  = report.Headline
	Write     = report.Write
	WriteView = report.WriteView
)
