package checkcmd

import (
	"flag"
	"testing"

	"pontoon.dev/labrun/internal/textbook/planted"
)

var variantSeeds = flag.String("variant-seeds", "1", "the number of seeds for each correct variant of the textbook Raft")

func TestCorrectVariantsGetNoFindingOrAdvice(t *testing.T) {
	raft := buggyRaft(t)
	for _, variant := range []string{
		"check-quorum", "pre-vote", "short-timeouts", "first-entry-has-term", "snapshot-after-rejection", "learns-commit",
		"one-way-snapshots", "rejection-deletes-conflict", "ignores-candidates",
		"check-quorum+short-timeouts", "check-quorum+pre-vote+short-timeouts+first-entry-has-term",
	} {
		t.Run(variant, func(t *testing.T) {
			if !planted.Has(variant) {
				t.Fatal("the variant does not exist")
			}
			report, err := raft.check(t, "BUG="+variant, "-count", *variantSeeds)
			if err != nil {
				t.Fatal(err)
			}
			t.Log(printed(report))
			if !report.Passed || len(report.Advice) > 0 {
				t.Fail()
			}
		})
	}
}

// With some seeds, the leader sends no other request whose reply could have the higher term.
func TestHigherTermMayArriveInAnAcknowledgement(t *testing.T) {
	report, err := buggyRaft(t).check(t, "BUG=one-way-snapshots", "-run", "higher-term-snapshot-reply", "-count", "50")
	if err != nil {
		t.Fatal(err)
	}
	if !report.Passed || len(report.Advice) > 0 {
		t.Error(printed(report))
	}
}
