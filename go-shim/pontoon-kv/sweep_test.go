package main

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// A server of an earlier release visits every shard, and must report the same DBSIZE.
func TestSweepFreesTheSameKeysWhenItSkipsShards(t *testing.T) {
	random, skipping, visiting := rand.New(rand.NewPCG(1, 2)), newDatabase(), newDatabase()
	skipped, freed := 0, 0
	for step := range 5000 {
		key, commands := fmt.Append(nil, random.IntN(3000)), []int{0, 1, 1, 7, 63, 64, 65}[random.IntN(7)]
		var expires int64
		if random.IntN(8) == 0 {
			expires = int64(step + 1 + random.IntN(200))
		}
		for _, d := range []*database{skipping, visiting} {
			d.now = int64(step + 1)
			d.put(key, value{expires: expires})
		}
		if !skipping.keys.isDue(skipping.now) {
			skipped++
		}
		before := visiting.keys.count
		visiting.keys.earliest = 1
		visiting.sweep(commands)
		skipping.sweep(commands)
		freed += before - visiting.keys.count
		state := func(d *database) [3]int { return [3]int{d.keys.count, d.swept, d.credit} }
		if state(skipping) != state(visiting) {
			t.Fatalf("step %d: keys, position and credit are %v, want %v", step, state(skipping), state(visiting))
		}
	}
	if skipped < 1000 || freed < 100 {
		t.Errorf("%d sweeps were skipped, and %d keys freed", skipped, freed)
	}
}
