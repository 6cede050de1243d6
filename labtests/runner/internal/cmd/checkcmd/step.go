package checkcmd

import (
	"math"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/source"
)

// describeFault returns what a finding's facts say about its lines, whatever the step.
func (f *Finding) describeFault() source.Step {
	step := source.Step{
		To: math.MaxInt64, Servers: f.Servers, Index: f.Index, Topic: f.topic(), Stall: f.stall(),
		Waited: f.facts.Waited || f.Blocked != "", Blocked: f.Blocked != "", Method: f.Blocked, Crashed: f.crashed(),
		Restarted: f.fault.Restarted || f.isRandom(), LeftTerm: f.facts.LeftTerm, Overtaker: uint64(f.facts.Overtaker),
	}
	if f.Violated != nil {
		step.Delivered = invariant(f.Violated.ID).OfDelivery()
		step.Acted = !step.Waited
	}
	return step
}

// stepUnderTest returns the step at which the scenario began its test, or the latest position of a sweep.
// For a finding of the set-up, it is the last one. In a random schedule any step may matter.
func (f *Finding) stepUnderTest() source.Step {
	step, steps := f.describeFault(), f.shown.steps[:len(f.Steps)]
	if len(steps) == 0 {
		return step
	}
	if f.isRandom() {
		step.From = steps[min(1, len(steps)-1)].At // after the first election
		return step
	}
	_, round := f.harmlessRounds()
	if round > 0 {
		step.Round = steps[round].At
	}
	tested := len(steps) - 1
	for i, r := range steps {
		if r.Begins && i >= round {
			tested = i
		}
	}
	step.From = steps[tested].At
	if exposing := slices.IndexFunc(steps[tested:], func(r rig.Record) bool { return r.Exposes }); exposing > 0 {
		step.To = steps[tested+exposing].At
	}
	switch named := steps[tested].Facts.Servers; {
	case f.crashed(): // it may be any server
	case step.Topic == source.OfStall: // the observation lists all servers that were waited for
		step.Servers = slices.Concat(named, f.Servers)
	default:
		step.Servers = slices.Concat(f.Servers, named)
	}
	return step
}

// harmlessRounds returns the range of the steps in a sweep's rounds before the failed one. Both are 0 if there are none.
func (f *Finding) harmlessRounds() (from, to int) {
	if len(f.Steps) == 0 || f.isRandom() {
		return 0, 0
	}
	steps := f.shown.steps[:len(f.Steps)]
	last := steps[len(steps)-1].Round
	if last <= 1 {
		return 0, 0
	}
	from = slices.IndexFunc(steps, func(r rig.Record) bool { return r.Round > 0 })
	to = slices.IndexFunc(steps, func(r rig.Record) bool { return r.Round == last })
	return from, to
}

// offendingSend returns the position of the event that sent the request which the scenario blames, or -1.
func (f *Finding) offendingSend(events []trace.Event) int {
	return slices.IndexFunc(events, func(e trace.Event) bool {
		if e.Kind != trace.Send || e.Message == nil {
			return false
		}
		return f.fault.Offender == rig.Call{From: e.Server, To: e.Peer, Term: int(e.Message.Term), Method: e.Message.Method}
	})
}
