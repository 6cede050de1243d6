package checkcmd

import (
	"strings"
	"testing"

	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/labtree"
)

func TestRareViolationInSetUpHidesNoRule(t *testing.T) {
	for setUps, want := range map[int]string{1: "election-safety persists-vote", 20: "election-safety"} {
		var results []*result
		for i, s := range conformance.Scenarios {
			r := &result{scenario: s}
			if i < setUps || s.Name == "voter-restarts" {
				record := rig.Record{Facts: &rig.Facts{}}
				r.observations = []observation{{Record: record, invariant: invariant("election-safety"), inSetUp: i < setUps}}
			}
			results = append(results, r)
		}
		var ids []string
		for _, f := range collect(&labtree.Tree{}, results) {
			ids = append(ids, f.ID)
		}
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("%d set-ups: got %s, want %s", setUps, got, want)
		}
	}
}
