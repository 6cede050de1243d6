package checkcmd

import (
	"cmp"
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"pontoon.dev/inject/conformance"

	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/passes"
)

// The scenarios may add 15 s of CPU time to labrun test. What these limits leave is for reading the last trace.
const (
	searchCPU = 10 * time.Second // for the compilation and the scenarios
	replayCPU = 2 * time.Second  // for recording the lines of the findings
	// scenarioCPU ends one run, so that it leaves time for the others.
	scenarioCPU = time.Second
	// experimentWall ends the experiment for a Raft that waits for I/O, which uses no CPU time.
	experimentWall = 2 * time.Minute
	// maxReplayed is how many findings get their lines.
	maxReplayed = 6
)

// AfterFailure runs the scenarios as an experiment of labrun test. It implements testcmd.Scenarios.
func AfterFailure(ctx context.Context, raft testcmd.FailedRaft) passes.Checked {
	limited, cancel := context.WithTimeout(ctx, experimentWall)
	defer cancel()
	e := runExperiment(limited, raft, newBudget(searchCPU))
	if ctx.Err() != nil {
		return nil
	}
	return e
}

// experiment is what the scenarios found after a failed test.
type experiment struct {
	err      error // why none could run
	parts    []PartRecord
	planned  int        // scenarios
	tested   int        // those of them that got through their set-up
	cutShort bool       // a limit left a scenario without a result
	findings []*Finding // with advice; the most related first
	failure  evidence
}

func runExperiment(ctx context.Context, raft testcmd.FailedRaft, cpu *budget) *experiment {
	binary, err := raft.Compile(ctx)
	if err != nil {
		return &experiment{err: err}
	}
	r := &runner{binary: binary, jobs: 1, cpu: scenarioCPU, budget: cpu, quiet: true}
	o := &options{pattern: regexp.MustCompile(""), repeated: raft.Flags, part: "all"}
	selected, _ := o.selectScenarios(raft.Tree) // every lab has some
	selected = upToFailedParts(slices.DeleteFunc(selected, isRandom), raft)
	e := &experiment{failure: evidenceOf(raft.Runs[0], partOf(raft.Tree, raft.Runs[0].Test))}
	e.parts, e.err = probeParts(ctx, r, raft.Tree, selected, true)
	if e.err != nil {
		return e
	}
	e.cutShort = r.lost || cpu.spent()
	selected = inCheckedParts(selected, e.parts)
	r.costly = nil // the scenarios get their own chance after the probes
	results := r.search(ctx, nearestFirst(selected, e.failure.part))
	sortResults(results, selected)
	e.count(selected, results)
	e.findings = collect(raft.Tree, results)

	cpu.limit += replayCPU
	e.failure.rank(e.findings)
	keeper := &passes.Keeper{Dir: filepath.Join(binary.Work, "findings"), Warn: func(string) {}}
	for i, f := range e.findings {
		f.Replay = o.replayCommand(f.shown)
		if i < maxReplayed {
			r.record(ctx, []*Finding{f}, keeper)
		}
	}
	e.failure.rank(e.findings) // now also by their lines
	return e
}

func (e *experiment) count(scenarios []*conformance.Scenario, results []*result) {
	e.planned = len(scenarios)
	for _, s := range scenarios {
		finished := slices.DeleteFunc(resultsOf(s, results), func(r *result) bool { return r.unfinished != "" })
		switch summarize(finished).Result {
		case notRun:
			e.cutShort = true
		case passed, failed, advised:
			e.tested++
		}
	}
}

// partOf returns the part of a test. A test that names no part may need all of them.
func partOf(tree *labtree.Tree, name string) conformance.Part {
	for _, test := range tree.Tests {
		if test.Name == name && len(test.Part) == 2 {
			return conformance.Part(test.Part[1])
		}
	}
	return conformance.Snapshots
}

// upToFailedParts drops the scenarios of the parts after the last one in which a test failed.
func upToFailedParts(scenarios []*conformance.Scenario, raft testcmd.FailedRaft) []*conformance.Scenario {
	last := conformance.Elections
	for _, run := range raft.Runs {
		last = max(last, partOf(raft.Tree, run.Test))
	}
	return slices.DeleteFunc(scenarios, func(s *conformance.Scenario) bool { return s.Part > last })
}

// distance orders the parts by how likely they are to have the bug: the failed test's own, then the earlier
// ones backwards, then the later ones.
func distance(part, failed conformance.Part) int {
	if part > failed {
		return int(part - conformance.Elections)
	}
	return int(failed - part)
}

// nearestFirst returns the scenarios in groups of one part, in the order in which they get their time.
func nearestFirst(scenarios []*conformance.Scenario, failed conformance.Part) (groups [][]*conformance.Scenario) {
	for i, s := range scenarios {
		if i == 0 || s.Part != scenarios[i-1].Part {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], s)
	}
	slices.SortFunc(groups, func(a, b []*conformance.Scenario) int {
		return cmp.Compare(distance(a[0].Part, failed), distance(b[0].Part, failed))
	})
	return groups
}

// search runs the scenarios with the first seeds until the budget is spent. Each gets its first seed before
// any gets its second, and one that has shown a fault gets no further seed. Nor does a sweep, which takes
// longer and depends less on the schedule.
func (r *runner) search(ctx context.Context, groups [][]*conformance.Scenario) (results []*result) {
	isSettled := func(s *conformance.Scenario) bool {
		return slices.ContainsFunc(resultsOf(s, results), func(earlier *result) bool {
			return len(earlier.observations) > 0 || earlier.unfinished != ""
		})
	}
	for seed := uint64(1); seed <= defaultCount; seed++ {
		for _, group := range groups {
			rest := slices.DeleteFunc(slices.Clone(group), func(s *conformance.Scenario) bool {
				return isSettled(s) || (seed > 1 && s.IsSweep())
			})
			results = append(results, r.searchSeed(ctx, rest, seed)...)
		}
	}
	return results
}

// searchSeed runs scenarios in short series, and repeats alone those that saw a fault or ended the process.
func (r *runner) searchSeed(ctx context.Context, rest []*conformance.Scenario, seed uint64) (results []*result) {
	const length = 12 // a fault in a series counts only if there is time left to repeat it
	for len(rest) > 0 && ctx.Err() == nil && !r.givenUp("") {
		inSeries, _ := r.series(ctx, rest[:min(len(rest), length)], seed)
		begun := rest[:max(len(inSeries), 1)]
		alone := map[string][]uint64{}
		for i, s := range begun {
			if i < len(inSeries) && inSeries[i].uneventful() {
				results = append(results, inSeries[i])
			} else {
				alone[s.Name] = []uint64{seed}
			}
		}
		results = append(results, (&batch{runner: r, scenarios: begun}).do(ctx, alone)...)
		rest = rest[len(begun):]
	}
	return results
}
