package diagnose

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/explain/rules"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/seeds"
	"pontoon.dev/labrun/internal/virtual"
)

const (
	// maxExamined is how many failures of one command get experiments.
	maxExamined = 3
	// experimentCPU is the CPU time after which an experiment starts no further run.
	experimentCPU = 5 * time.Second
	// experimentWall ends a run of an experiment, which then proves nothing.
	experimentWall = 20 * time.Second
	// maxReferenceCPU is the CPU time of a failed run above which it is not tried on the correct Raft.
	maxReferenceCPU = 3 * experimentCPU
	// referenceSeeds is how many seeds are tried on the correct Raft.
	referenceSeeds = 3
	// leastRaceRuns is how many runs must fit into experimentCPU for a search for a race to be worth starting.
	leastRaceRuns = 30
)

// Experiments are the ways in which a Tracer can run a failed test again.
type Experiments struct {
	Once seeds.Once // the same program
	// Reference compiles the student's services on Pontoon's Raft. It or its result is nil if that is not possible.
	Reference func() seeds.Once
	GoRoot    string
}

// subject is what the experiments need to know about a failed run.
type subject struct {
	found  []explain.Finding
	delays map[uint32]string // the lines of the scheduling points at which it had delays
}

func newSubject(t *trace.Trace, found []explain.Finding) subject {
	s := subject{found, map[uint32]string{}}
	for _, l := range t.Lines {
		if place, _, _ := strings.Cut(l.Stack, " < "); l.Kind == trace.LineDelay && place != "" {
			s.delays[uint32(l.Value)] = place
		}
	}
	return s
}

// Examine runs experiments on a failed run that is about to be shown, and adds what they prove to its report.
// It calls announce before each experiment.
func (t *Tracer) Examine(run *passes.Run, announce func()) {
	known, explained := t.subjects.Load(run.Base())
	if !explained || t.experiments == nil || run.Seed == 0 || run.Late || t.examined == maxExamined || t.ctx.Err() != nil {
		return
	}
	t.examined++
	s := known.(subject)
	fact := t.onReference(run, s, announce)
	cleared := fact != ""
	for _, fact := range []string{fact, t.onDelays(run, s, announce)} {
		if fact != "" {
			run.Experiments = append(run.Experiments, fact)
		}
	}
	if run.Experiments == nil {
		return
	}
	log, _ := os.ReadFile(run.Log) // the trace can be explained without it
	if r, err := t.read(run.Trace, nil, explain.Options{Output: string(passes.TestOutput(log)), RaftCleared: cleared}); err == nil {
		t.describe(run, r, cleared)
		if cleared && run.Page != "" {
			t.writePage(run, r)
		}
	}
}

// attempt runs a test once for an experiment. With traced, it also returns the findings.
func (t *Tracer) attempt(once seeds.Once, test string, seed uint64, traced bool, settings ...string) (*passes.Run, []explain.Finding) {
	ctx, cancel := context.WithTimeout(t.ctx, experimentWall)
	defer cancel()
	dir := ""
	if traced {
		dir, _ = os.MkdirTemp(t.recording, "experiment-") // without it there are no findings
		defer os.RemoveAll(dir)
	}
	run := &passes.Run{Outcome: once(ctx, test, slices.Concat(virtual.Seed(seed), settings, []string{trace.DirEnv + "=" + dir, trace.FieldsEnv + "=" + t.fields})...)}
	if run.Failed() {
		run.Failure = failure.Fold(&run.Outcome, t.experiments.GoRoot)
	}
	if dir == "" || run.Failed() && trace.AddFailure(dir, run.Failure.Text, time.Time{}) != nil {
		return run, nil
	}
	r, err := t.read(dir, nil, explain.Options{Output: string(run.Output)})
	if err != nil {
		return run, nil
	}
	return run, r.found
}

// failsAlike reports whether another run failed with the same message as run, apart from numbers.
func failsAlike(run, other *passes.Run) bool {
	return other.Failed() && !other.Late && other.Overrun == nil && other.Obstacle == "" && (other.Kind() == run.Kind() || run.Hung() && other.Hung())
}

// onReference runs a service's test on Pontoon's Raft. A pass or another failure proves nothing, because that
// Raft has another timing.
func (t *Tracer) onReference(run *passes.Run, s subject, announce func()) string {
	// Two wrong results can have the same message and different causes, so a divergence keeps Raft in the report.
	diverged := slices.ContainsFunc(s.found, func(f explain.Finding) bool { return f.Rule.ID == rules.StateMachineSafety.ID && !f.Harmless })
	if t.experiments.Reference == nil || diverged || run.CPU > maxReferenceCPU || strings.Contains(run.Failure.Text, " at raft") {
		return ""
	}
	announce()
	once, used := t.experiments.Reference(), time.Duration(0)
	for i := uint64(0); once != nil && i < referenceSeeds && used < experimentCPU && t.ctx.Err() == nil; i++ {
		// Any fault can make a test wait, so such a failure also needs the same finding about the service.
		waited := explain.Waited(run.Failure.Text)
		other, found := t.attempt(once, run.Test, run.Seed+i, waited, withLines)
		used += other.CPU
		if failsAlike(run, other) && (!waited || len(found) > 0 && !found[0].Harmless && explain.OfService(found[0]) &&
			slices.ContainsFunc(s.found, func(f explain.Finding) bool { return f.Rule.ID == found[0].Rule.ID })) {
			return "Experiment: your service fails this test in the same way on Pontoon's Raft, so the bug is in the service or its clerk."
		}
	}
	return ""
}

// onDelays looks for the delays without which a failure does not happen.
func (t *Tracer) onDelays(run *passes.Run, s subject, announce func()) string {
	if len(s.delays) == 0 || run.CPU > experimentCPU/4 {
		return ""
	}
	announce()
	// A rule is broken far more often than a test fails.
	rule, outcome := "", "fail in this way"
	if len(s.found) > 0 && !s.found[0].Suspicion && !s.found[0].Harmless && !explain.OfService(s.found[0]) {
		rule, outcome = s.found[0].Rule.ID, "break this rule"
	}
	var points []uint32
	for point := range s.delays {
		points = append(points, point)
	}
	slices.Sort(points)
	used, runs := time.Duration(0), 0
	try := func(points []uint32, seed uint64) (failed, stop bool) {
		other, found := t.attempt(t.experiments.Once, run.Test, seed, rule != "", protocol.DelaysEnv+"="+strings.Trim(fmt.Sprint(points), "[]"))
		used, runs = used+other.CPU, runs+1
		failed = rule == "" && failsAlike(run, other) || slices.ContainsFunc(found, func(f explain.Finding) bool { return f.Rule.ID == rule })
		return failed, used > experimentCPU || runs == 1 && used > experimentCPU/leastRaceRuns || t.ctx.Err() != nil
	}
	r := findRace(points, run.Seed, try)
	if r == nil {
		return ""
	}
	used = min(used, experimentCPU/2) // the isolation needs half as many runs as the confirmation
	if !r.isolated(s.delays, try) {
		const fact = "Experiment: this needed labrun's delays of goroutines, which a busy machine can cause too. " +
			"With them %d of %d seeds %s, and without them none. No single line was isolated."
		return fmt.Sprintf(fact, r.failed, r.seeds, outcome)
	}
	var places []string
	for _, point := range r.points {
		places = append(places, s.delays[point])
	}
	slices.Sort(places)
	return fmt.Sprintf("Experiment: this is a race. With labrun's delays only at %s, %d of %d seeds %s, and without delays none of them. Plain go test will rarely show it.",
		strings.Join(slices.Compact(places), " and "), r.failed, r.seeds, outcome)
}
