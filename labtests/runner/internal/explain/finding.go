package explain

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

// Rule is one thing that Raft demands.
type Rule struct {
	ID      string // such as "election-safety"
	Title   string // states what went wrong
	Section string // of the paper: "§5.2, Figure 3"
	Says    string // one sentence: what it wants
	Check   string // what to check in the code; a finding may have a more specific text
	Read    string // a page under docs/, or ""
}

// Finding is a rule that was broken.
type Finding struct {
	Rule    Rule
	At      int    // index into Trace.Events of the event that broke it
	Servers []int  // whose events matter
	Because string // who did what, and what the rule wants, with names and numbers
	Context []int  // indices of the events to show around it, in order
	// Suspicion tells that it is no proof: something that is unusual, and may be
	// why the test failed.
	Suspicion bool
	// Harmless tells that a rule was broken, and that the test did not fail because of
	// it, as far as can be seen.
	Harmless bool

	group uint16
}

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
	tests := runs(t)
	for i, run := range tests {
		if i == len(tests)-1 && run.failed() { // only the last test can have ended the process
			run.output = parseOutput(printed)
		}
		all = append(all, run.withServiceFault(run.withService(run.findings()))...)
	}
	return all
}

// judge is Of for one test and the servers of one group.
func (r run) judge() []Finding {
	c, said := newCluster(r), breaches{}
	remaining := checks
	if events, partial := r.decoded.termsOnly(); partial || r.indexes.unknown {
		terms := r
		terms.indexes = indexes{}
		terms.events = terms.indexes.read(events)
		newCluster(terms).replay(termChecks, &said)
		remaining = slices.DeleteFunc(slices.Clone(checks), func(c check) bool {
			return slices.ContainsFunc(termChecks, func(t check) bool { return t.rule == c.rule })
		})
	}
	c.replay(remaining, &said)
	for _, check := range checks {
		if all := said.all[check.rule.ID]; len(all) > 0 {
			c.found = append(c.found, all[0].Finding)
		}
	}
	inOrder(c.found)
	switch {
	case r.failed():
		c.rank(said)
	case c.changes:
		c.suspect(ofServices)
	}
	for i, f := range c.found {
		c.found[i].Context = c.context(f)
	}
	return c.found
}

// replay runs the checks over all events and adds their violations to said.
func (c *cluster) replay(checks []check, said *breaches) {
	said.highest = 0
	var watches []watch
	for _, check := range checks {
		watches = append(watches, check.begin(c, c.reporter(check.rule, false, said.add)))
	}
	for step := range c.run.steps {
		c.arrive(step)
		for _, see := range watches {
			see(step)
		}
		c.take(step)
		c.office.see(step)
		said.see(step)
	}
	c.office.close()
}

func inOrder(all []Finding) {
	slices.SortStableFunc(all, func(a, b Finding) int { return a.At - b.At })
}

// suspect looks for what may be wrong, each rule once.
func (c *cluster) suspect(notes []note) {
	for _, note := range notes {
		known := func() bool {
			return slices.ContainsFunc(c.found, func(f Finding) bool { return f.Rule.ID == note.rule.ID })
		}
		if known() {
			continue
		}
		note.look(c, c.reporter(note.rule, true, func(_ step, f Finding) {
			if !known() {
				c.found = append(c.found, f)
			}
		}))
	}
}

// Rules returns every rule, in the order of the paper, then the suspicions.
func Rules() (proofs, suspicions []Rule) {
	for _, check := range checks {
		proofs = append(proofs, check.rule)
	}
	for _, note := range slices.Concat(notes, []note{logNotCompacted, slowReplication, snapshotNotDelivered}, ofServices) {
		if !slices.Contains(suspicions, note.rule) {
			suspicions = append(suspicions, note.rule)
		}
	}
	return proofs, append(suspicions, serviceRules...)
}
