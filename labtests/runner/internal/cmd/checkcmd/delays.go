package checkcmd

import (
	"context"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/inject/conformance"
)

// undelayedSeeds is how many seeds must pass without labrun's delays before a finding mentions them.
const undelayedSeeds = 8

// noteDelays adds a note to a finding whose scenario passes when labrun delays no goroutine. It names no line,
// because it has isolated none. The finding still counts, because a correct Raft tolerates the delays. A finding that
// needs no delay usually costs one run.
func (r *runner) noteDelays(ctx context.Context, f *Finding) {
	if !f.delayed {
		return
	}
	scenario := []*conformance.Scenario{f.shown.scenario}
	passed := 0
	for i := range uint64(undelayedSeeds) {
		seed := 1 + (f.Seed-1+i)%trace.MaxSeed
		results, _ := r.series(ctx, scenario, seed, protocol.DelaysEnv+"=")
		if !slices.ContainsFunc(results, (*result).uneventful) {
			return
		}
		if results[0].passed {
			passed++
		}
	}
	if passed > undelayedSeeds/2 {
		const note = "labrun delayed goroutines, as a busy machine may. Without that, none of %d seeds showed this."
		f.needsDelay = true
		f.Details = append(slices.Clip(f.Details), fmt.Sprintf(note, passed), "A correct Raft tolerates these delays.")
	}
}
