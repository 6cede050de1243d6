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
	"pontoon.dev/labrun/internal/explain/source"
)

// Of returns the findings of t, at most one for each rule and test. The first is the headline.
// A panic comes first, then the violations that are tied to the failure, earliest first, because one causes others.
// Then come observations, and last the violations that are not tied to the failure.
func Of(t *trace.Trace) []Finding { return With(t, Options{}) }

// Options are what is known about a test besides its trace.
type Options struct {
	Output      string // what it printed
	Outlined    bool   // the trace is from trace.ReadLast
	RaftCleared bool   // the test fails in the same way on a correct Raft
}

// With is Of with options.
func With(t *trace.Trace, o Options) []Finding {
	if t == nil {
		return nil
	}
	var all []Finding
	tests := model.Runs(t)
	last := len(tests) - 1 // only the last test can have ended the process
	if last > 0 && !slices.ContainsFunc(tests[last].Events, func(e trace.Event) bool { return e.Kind == trace.TestStart }) {
		last-- // the servers' processes went on after the test
	}
	for i, run := range tests {
		if run.Outlined = o.Outlined; i >= last && run.Failed() {
			run.Output = decode.ParseOutput(o.Output)
		}
		path := service.Follow(&run)
		found := checkGroups(run, path)
		if o.RaftCleared {
			found = slices.DeleteFunc(found, func(f Finding) bool { return !f.Fatal && !hints.IsOfService(f) })
		}
		for _, f := range withLocks(&run, path.Explain(found), path.Waited) {
			addHistory(run, &f)
			all = append(all, f)
		}
	}
	source.Attach(t, all)
	return all
}

// withLocks adds what is known about the locks that were held when a test failed. If the test waited in vain,
// such a lock still blocked it at the end, so it comes first unless it is held only during an RPC.
func withLocks(r *model.Run, found []Finding, waited bool) []Finding {
	if !r.Failed() {
		return found
	}
	f, stuck := source.Locks(r.Trace)
	if f == nil {
		return found
	}
	symptom := model.SymptomOf(r.Failure())
	// Only a test that waited in vain was blocked by the lock. Another goroutine may have been about to release it.
	blocked := waited || (!r.Service && symptom == model.NoProgress)
	waited = blocked || (!r.Service && symptom == model.OtherSymptom)
	f.Blocks, stuck = f.Blocks && blocked, stuck && blocked
	if i := slices.IndexFunc(found, func(f Finding) bool { return f.Rule.ID == hints.CallStuck.ID }); i >= 0 && waited {
		f.Because += " " + found[i].Because
		found = slices.Delete(found, i, i+1)
	}
	if waited && lockComesFirst(found, stuck) {
		return slices.Insert(found, 0, *f)
	}
	if len(found) > 0 && slices.ContainsFunc(found[0].Lines.Lines, source.WaitsForLock) {
		found[0].Because += " " + f.Because
	}
	f.Blocks, f.Harmless = false, !waited
	if at := slices.IndexFunc(found, func(f Finding) bool { return f.Harmless }); at > 0 {
		return slices.Insert(found, at, *f)
	}
	return append(found, *f)
}

// lockComesFirst reports whether a held lock outranks the other findings of a test that waited in vain.
func lockComesFirst(found []Finding, stuck bool) bool {
	switch {
	case len(found) == 0:
		return true
	case found[0].Fatal:
		return false
	}
	return stuck || !report.IsCause(found[0])
}

// checkGroup is Of for one test and the servers of one group.
func checkGroup(r model.Run, path *service.Path) []Finding {
	c, violations, found := checkRules(r)
	switch {
	case r.Failed():
		found = rank(c, found, violations, path)
	case c.Dynamic:
		found = hints.Run(c, hints.ForServices, found)
	}
	return withContext(c, found)
}

// Violations returns the first violation of each rule in each test of one group of servers, earliest first. Unlike
// [Of], it does not relate them to a failure, and adds no observations and no lines. Since no failure backs them, it
// trusts only fields that it knows by name. For a Raft that adds entries of its own it checks only terms and votes,
// because its messages may have two kinds of indexes.
func Violations(t *trace.Trace) (all []Finding) {
	for _, run := range model.Runs(t) {
		if run.Decoded.Guessed {
			continue
		}
		c, _, found := checkRules(run)
		if sendsOwnEntries(c) || c.HasNoOps() {
			found = slices.DeleteFunc(found, func(f Finding) bool { return !f.Rule.Is(rules.TermsOnly...) })
		}
		all = append(all, withContext(c, found)...)
	}
	return all
}

// sendsOwnEntries reports whether a leader sends entries before any call of Start.
func sendsOwnEntries(c *model.Cluster) bool {
	for e := range c.Steps {
		if e.Enters("Start") || e.Kind == trace.Propose {
			return false
		}
		if e.SendsAppend() && e.Message.Entries > 0 {
			return true
		}
	}
	return false
}

// checkRules returns the model at the end of a test, all violations, and the first of each rule in their order.
func checkRules(r model.Run) (*model.Cluster, violations, []Finding) {
	c, violations := model.NewCluster(r), violations{all: map[string][]violation{}}
	if events, partial := r.Decoded.TermsOnly(); !r.Outlined && (partial || r.Indexes.Misfit != "") {
		terms := r
		terms.Indexes = decode.Indexes{}
		terms.Events = terms.Indexes.Normalize(events)
		c.Terms = model.NewCluster(terms)
		replay(c.Terms, &violations, func(rule Rule) bool { return rule.Is(rules.TermsOnly...) })
	}
	replay(c, &violations, func(rule Rule) bool { return !r.Outlined && (c.Terms == c || !rule.Is(rules.TermsOnly...)) })
	var found []Finding
	for _, check := range rules.All {
		if all := violations.all[check.Rule.ID]; len(all) > 0 {
			found = append(found, all[0].Finding)
		}
	}
	inOrder(found)
	return c, violations, found
}

func withContext(c *model.Cluster, found []Finding) []Finding {
	for i, f := range found {
		found[i].Context = c.Context(f)
		found[i].Evidence = slices.DeleteFunc(f.Context, func(at int) bool { return at <= 0 || at >= len(c.Trace.Events) })
		found[i].Fatal = f.Suspicion && report.IsCause(f)
	}
	return found
}

// replay runs the wanted checks over all events and records their violations.
func replay(c *model.Cluster, violations *violations, wanted func(Rule) bool) {
	violations.highest = 0
	var watches []rules.Watcher
	for _, check := range rules.All {
		for i := 0; i < len(check.Watches) && wanted(check.Rule); i++ {
			watches = append(watches, check.Watches[i](c, c.Reporter(check.Rule, false, violations.add)))
		}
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

// Rules returns the rules whose findings are proven violations, and those whose findings are observations.
func Rules() (violations, observations []Rule) {
	for _, check := range rules.All {
		violations = append(violations, check.Rule)
	}
	return append(violations, service.Violations...), slices.Concat(hints.Rules(), service.Observations, []Rule{source.LockHeld})
}

// checkGroups checks each group of one test separately. The group with the strongest first finding comes
// first, and each rule is reported once.
func checkGroups(r model.Run, path *service.Path) []Finding {
	groups := model.Groups(&trace.Trace{Events: r.Trace.Events[r.Begin:r.End], Lines: r.Trace.Lines})
	if len(groups) == 1 {
		return checkGroup(r, path)
	}
	var byGroup [][]Finding
	last, ended := model.Action{}, r.Failed() && r.ProcessEnded()
	if ended {
		last, ended = model.NewCluster(r).LastAction()
	}
	for _, g := range groups {
		own := model.WholeRun(g.Trace)
		own.Output, own.EndedElsewhere = r.Output, ended && last.Group != g.Number
		own.Service, own.Outlined = r.Service, r.Outlined
		found := checkGroup(own, path)
		for i, f := range found {
			f.Group, f.Because = g.Number, "In group "+g.Name+": "+f.Because
			found[i] = f.Moved(func(at int) int { return r.Begin + g.Places[at] })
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

// weakness orders the findings of several groups. A cause is the strongest.
func weakness(f Finding) int { return max(2*source.Rank(f.Harmless), source.Rank(!report.IsCause(f))) }

// OfService reports whether a finding is about the service on top of Raft, or about one of its locks.
func OfService(f Finding) bool {
	return f.Rule.Read == finding.PageServices || (f.Rule.Is(source.LockHeld) && source.InService(f))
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
	IsCause   = report.IsCause
	Headline  = report.Headline
	WriteView = report.WriteView
	Brief     = report.Brief

	Waited = service.Waited
)
