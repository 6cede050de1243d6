package core

import (
	"slices"
	"testing"
)

// The PONTOON_EVENT numbers, which a test file cannot import from C.
const eventAppend, eventPersist, eventCommit, eventApply = 5, 7, 8, 9

func TestEventsAreKeptUntilTakenAndReturnedOnce(t *testing.T) {
	for _, trace := range []bool{true, false} {
		n, err := Make(Config{ID: 7, Voters: []uint64{7}, Seed: 1, Trace: trace}, &Stored{}, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Free()
		takeKinds := func() (kinds []uint32) {
			events, err := n.Events()
			if err != nil {
				t.Fatal(err)
			}
			for _, event := range events {
				kinds = append(kinds, event.Kind)
			}
			return kinds
		}
		now := lead(t, n)
		takeKinds()
		if _, step, err := n.Start(now, []byte("x")); err != nil || step.Events != trace {
			t.Fatalf("Trace %v: Start returned %+v, %v", trace, step, err)
		}
		settle(t, n, now)
		if _, err := n.Apply(1); err != nil {
			t.Fatal(err)
		}
		var want []uint32
		if trace {
			want = []uint32{eventAppend, eventPersist, eventCommit, eventApply}
		}
		if got := takeKinds(); !slices.Equal(got, want) {
			t.Errorf("Trace %v: events %v, want %v", trace, got, want)
		}
		if step, err := n.Tick(now); err != nil || step.Events || takeKinds() != nil {
			t.Errorf("Trace %v: events remain: %+v, %v", trace, step, err)
		}
	}
}
