package checkcmd

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/lab/conformance/rig"
	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/explain/source"
)

var (
	serverName = regexp.MustCompile(`\bS\d\b`)
	// gaveUp matches the observations of rig.Cluster.Eventually and its like.
	gaveUp = regexp.MustCompile(` within \d| while the servers handled `)
	// leftTerm matches the observation that a follower left its leader's term.
	leftTerm = regexp.MustCompile(`^S\d had left term \d+, whose leader`)
	// overtaken matches the observation that a snapshot overtook a command.
	overtaken = regexp.MustCompile(`on applyCh after the snapshot up to index (\d+)`)
)

// stepUnderTest returns the step at which the scenario began its test, or the latest position of a sweep.
// For a finding of the set-up, it is the last one.
func (f *Finding) stepUnderTest() source.Step {
	step := source.Step{To: math.MaxInt64, Waited: gaveUp.MatchString(f.Seen)}
	step.Restarted = f.record.Restarted
	step.Crashed = f.crashed()
	step.LeftTerm = leftTerm.MatchString(f.Seen)
	if m := overtaken.FindStringSubmatch(f.Seen); m != nil {
		step.Overtaker, _ = strconv.ParseUint(m[1], 10, 64) // it has only digits
	}
	if f.Violated != nil {
		step.Delivered = invariant(f.Violated.ID).OfDelivery()
		step.Blocked = f.Violated.ID == rig.CallsReturn.ID
		step.Acted = !step.Blocked && f.Violated.ID != rig.Progress.ID
	}
	steps := f.shown.steps[:len(f.Steps)]
	if len(steps) == 0 {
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
	if f.crashed() {
		return step // it may be any server
	}
	seen, _, _ := strings.Cut(f.Seen, ". ") // the state of every server may follow
	names := seen + " " + steps[tested].Text
	if step.Waited {
		names = steps[tested].Text + " " + seen // the observation lists all servers that were waited for
	}
	for _, name := range serverName.FindAllString(names, -1) {
		step.Servers = append(step.Servers, int(name[1]-'0'))
	}
	return step
}

// harmlessRounds returns the range of the steps in a sweep's rounds before the failed one. Both are 0 if there are none.
func (f *Finding) harmlessRounds() (from, to int) {
	if len(f.Steps) == 0 {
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
		return f.record.Offender == rig.Call{From: e.Server, To: e.Peer, Term: int(e.Message.Term), Method: e.Message.Method}
	})
}
