package checkcmd

import (
	"cmp"
	"slices"

	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
	"pontoon.dev/labrun/internal/labtree"
)

// Finding is one distinct fault or piece of advice, shown by the first run that saw it.
type Finding struct {
	ID   string `json:"id"` // of the rule under which it is listed: Tested or Violated
	Part string `json:"part"`
	// Tested is the rule that the scenario tests. It is nil for a random schedule, and if the run did not get through its set-up.
	Tested *RuleRecord `json:"tested"`
	// Violated is the invariant that does not hold. It is nil if the scenario's own expectation failed.
	Violated *RuleRecord `json:"violated"`
	Scenario string      `json:"scenario"`
	Seed     uint64      `json:"seed,omitempty"`
	Steps    []Step      `json:"steps"`
	Seen     string      `json:"seen"`
	Servers  []int       `json:"servers,omitempty"`      // that the observation names
	Index    int         `json:"index,omitempty"`        // the log index that it is about
	Blocked  string      `json:"blocked_call,omitempty"` // the method that did not return
	Line     string      `json:"line,omitempty"`         // at which the fault showed, such as raft.go:80
	Details  []string    `json:"details,omitempty"`
	Lines    []string    `json:"lines,omitempty"` // the Raft's lines in the step under test, or its held locks; a send on applyCh is listed when it was received
	Also     []string    `json:"also,omitempty"`  // other scenarios with this finding
	Replay   string      `json:"replay,omitempty"`
	Page     string      `json:"page,omitempty"`
	Trace    string      `json:"trace,omitempty"`
	Log      string      `json:"log,omitempty"`

	shown        *result
	fault        observation
	facts        rig.Facts // of the fault
	place        source.Place
	places       []string     // the source lines that Lines are about
	cause        string       // the ID of a rule that the recorded run of a random schedule broke before the fault
	isRepeatable bool         // a run in its own process has shown the fault again
	heldAt       rig.LockSite // where labrun held goroutines to cause the fault, or ""
	advice       bool
	keyLine      string // the one of Lines that a short report shows
	delayed      bool   // labrun delayed a goroutine in the run
	needsDelay   bool   // the scenario passed without such delays
}

// RuleRecord is a rule in a report.
type RuleRecord struct {
	ID     string `json:"id"`
	Source string `json:"source"`
	Text   string `json:"text"`
	Guide  string `json:"guide,omitempty"`
}

// Step is something that a scenario did.
type Step struct {
	At   float64 `json:"at_seconds"`
	Text string  `json:"text"`
}

func ruleRecord(rule *rig.Rule) *RuleRecord {
	if rule == nil {
		return nil
	}
	return &RuleRecord{rule.ID, rule.Source, rule.Text, rule.Guide}
}

// isAdvice reports whether the labs allow what a run saw. They never have a cluster of an even size.
func isAdvice(r *result, o observation) bool {
	return cmp.Or(o.invariant, r.scenario.Rule).Advice || r.scenario.Servers%2 == 0
}

// collect groups the observations of all runs into distinct findings, in the order of the results.
//
// An observation belongs to the rule that its scenario tests. But one bug can break the same
// invariant in most scenarios, so there are exceptions: all crashes at one place are one
// finding, and so are an invariant's violations in set-ups. If those are frequent, or if it is
// Progress, its other violations join them.
//
// A rule that a precondition reports joins the finding of the scenario that tests it. Most bugs can stall a
// precondition, so such a stall counts only if there is no other finding.
func collect(tree *labtree.Tree, results []*result) []*Finding {
	general := map[*rig.Rule]bool{rig.NoCrash: true, rig.Progress: true}
	inSetUps := map[*rig.Rule]int{}
	for _, r := range results {
		for _, o := range r.observations {
			if o.isPrecondition() {
				continue
			}
			if o.invariant != nil && o.inSetUp {
				inSetUps[o.invariant]++
			}
			if o.invariant != nil && (o.invariant.Advice || inSetUps[o.invariant] > len(results)/10) {
				general[o.invariant] = true
			}
		}
	}
	type key struct {
		rule   *rig.Rule
		site   string
		advice bool
	}
	var all []*Finding
	byKey := map[key]*Finding{}
	add := func(r *result, o observation) {
		k := key{r.scenario.Rule, o.site, isAdvice(r, o)}
		if general[o.invariant] || o.isOutsideTest(r) {
			k.rule = o.invariant
		}
		f := byKey[k]
		for _, earlier := range all {
			sameInvariant := o.invariant != nil && earlier.Violated != nil && earlier.Violated.ID == o.invariant.ID
			if r.scenario.Extends(earlier.shown.scenario) && sameInvariant && o.site == "" {
				f = earlier
			}
		}
		if f == nil {
			byKey[k] = newFinding(tree, r, o, k.rule)
			all = append(all, byKey[k])
		} else if name := r.scenario.Name; name != f.Scenario && !slices.Contains(f.Also, name) {
			f.Also = append(f.Also, name)
		}
	}
	addEach := func(isWanted func(observation) bool) {
		for _, r := range results {
			for _, o := range r.observations {
				if isWanted(o) {
					add(r, o)
				}
			}
		}
	}
	addEach(func(o observation) bool { return !o.isPrecondition() })
	addEach(func(o observation) bool { return o.isPrecondition() && !o.Facts.Waited })
	if !slices.ContainsFunc(all, func(f *Finding) bool { return !f.advice }) {
		addEach(func(o observation) bool { return o.isPrecondition() && o.Facts.Waited })
	}
	return all
}

// isOutsideTest reports whether a run broke an invariant or another rule in a way that says nothing about its own rule.
func (o observation) isOutsideTest(r *result) bool {
	switch {
	case o.invariant == nil:
		return false
	case o.inSetUp:
		return true
	}
	return r.scenario.Rule.Advice && !isAdvice(r, o)
}

func newFinding(tree *labtree.Tree, r *result, o observation, rule *rig.Rule) *Finding {
	f := &Finding{
		ID: rule.ID, Part: partName(tree, r.scenario.Part), Violated: ruleRecord(o.invariant), Scenario: r.scenario.Name, Seed: r.seed,
		Steps: []Step{}, Seen: o.Text, Details: o.details, shown: r, advice: isAdvice(r, o),
	}
	f.fault, f.facts = o, *o.Facts
	f.Servers, f.Index, f.Blocked = o.Facts.Servers, o.Facts.Index, o.Facts.Blocked
	if len(o.stack) > 0 {
		f.locate(source.Place{Stack: phrase.Stack(o.stack), Action: "panics"})
	}
	if !o.inSetUp && !f.isRandom() {
		f.Tested = ruleRecord(r.scenario.Rule)
	}
	for _, step := range r.steps[:o.steps] {
		f.Steps = append(f.Steps, Step{step.At.Seconds(), step.Text})
	}
	f.heldAt = heldLock(r.steps[:o.steps], f.isRandom())
	if f.showsAtHeldLock() {
		f.locate(source.Place{Stack: string(f.heldAt), Action: "is the Lock before which labrun held a goroutine"})
	}
	return f
}

// locate sets the line at which the fault showed, unless it is known.
func (f *Finding) locate(place source.Place) {
	f.place = cmp.Or(f.place, place)
	f.Line = f.place.Line()
}

func (f *Finding) crashed() bool { return f.brokenRule() == rig.NoCrash.ID }

func (f *Finding) brokenRule() string {
	if f.Violated != nil {
		return f.Violated.ID
	}
	return f.ID
}
