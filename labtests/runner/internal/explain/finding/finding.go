// Package finding defines rules, and the findings that the other packages report about them.
package finding

import "slices"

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

	Group uint16
}

// Moved returns f with its events at other places.
func (f Finding) Moved(place func(at int) int) Finding {
	f.At, f.Context = place(f.At), slices.Clone(f.Context)
	for i, at := range f.Context {
		f.Context[i] = place(at)
	}
	return f
}

// Adjustment is an argument of a report that adapts the rule's texts to one finding.
type Adjustment func(*Rule)

// Advice replaces what the reader is told to check.
func Advice(text string) Adjustment { return func(r *Rule) { r.Check = text } }
