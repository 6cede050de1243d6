package diagnose

import (
	"testing"
	"time"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/explain/rules"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/seeds"
)

func TestWhichFailuresAreTriedOnTheReference(t *testing.T) {
	for name, c := range map[string]struct {
		cpu             time.Duration
		harmless, tried bool
	}{
		"Raft's divergence is not tied to the failure": {time.Second, true, true},
		"it is tied":           {time.Second, false, false},
		"the run is expensive": {time.Minute, true, false},
	} {
		tr, announced, tried := newTestTracer(t, 10), false, false
		tr.experiments = &Experiments{Reference: func() seeds.Once {
			if tried = true; !announced {
				t.Errorf("%s: the compilation starts before it is announced", name)
			}
			return nil
		}}
		found := []explain.Finding{{Rule: rules.StateMachineSafety, Harmless: c.harmless}}
		if tr.onReference(&passes.Run{CPU: c.cpu}, subject{found: found}, func() { announced = true }); tried != c.tried || announced != tried {
			t.Errorf("%s: tried is %v, and announced is %v", name, tried, announced)
		}
	}
}
