package checkcmd

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/lab/conformance/rig"

	"pontoon.dev/labrun/internal/explain/source"
)

var (
	serverName = regexp.MustCompile(`\bS\d\b`)
	// gaveUp matches the observations of rig.Cluster.Eventually and its like.
	gaveUp = regexp.MustCompile(` within \d| while the servers handled `)
)

// stepUnderTest returns the step at which the scenario began its test, or the latest position of a sweep.
// For a finding of the set-up, it is the last one.
func (f *Finding) stepUnderTest() source.Step {
	step := source.Step{To: math.MaxInt64, Waited: gaveUp.MatchString(f.Seen)}
	if f.Violated != nil {
		step.Blocked = f.Violated.ID == rig.CallsReturn.ID
		step.Acted = !step.Blocked && f.Violated.ID != rig.Progress.ID
	}
	steps := f.shown.steps[:len(f.Steps)]
	if len(steps) == 0 {
		return step
	}
	tested := len(steps) - 1
	for i, r := range steps {
		if r.Begins {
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
