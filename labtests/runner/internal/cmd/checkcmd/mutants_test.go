package checkcmd

import (
	"flag"
	"testing"

	"pontoon.dev/labrun/internal/cmd/testcmd"
)

var withMutants = flag.Bool("mutants", false, "check Pontoon's mutants, which builds the Rust library with them")

// kills has a scenario for each of Pontoon's mutants that labrun check kills.
var kills = map[string]string{
	"accept-stale-leader":     "deposed-leader-sends",
	"ack-own-last-index":      "ack-beyond-request",
	"boundary-term-lost":      "election-after-snapshot",
	"candidate-stays":         "candidate-meets-leader",
	"commit-old-term":         "figure-8",
	"commit-own-last-index":   "commit-beyond-request",
	"commit-without-quorum":   "one-of-three-copies",
	"count-stale-ack":         "late-ack-of-earlier-term",
	"count-stale-vote":        "late-vote",
	"discard-matching-log":    "entries-after-matching-snapshot",
	"fixed-timeout":           "random-timeouts",
	"forget-vote-on-follow":   "vote-after-heartbeat",
	"gap-in-pipeline":         "commands-in-flight",
	"install-old-snapshot":    "outdated-install-after-snapshot",
	"isolated-leader-rejects": "late-rejections",
	"keep-conflicting":        "deposed-leader-returns",
	"keep-log-on-install":     "entries-after-conflicting-snapshot",
	"log-not-persisted":       "all-restart",
	"never-fall-back":         "lost-requests",
	"noop-in-lab":             "start-on-leader",
	"refusal-hides-term":      "first-election",
	"reply-early":             "first-election",
	"skip-consistency-check":  "longer-conflicting-log",
	"stay-leader":             "higher-term-request",
	"term-not-persisted":      "leader-restarts",
	"truncate-on-outdated":    "outdated-append-uncommitted",
	"trust-hint":              "longer-conflicting-log",
	"unsorted-match":          "two-of-five-copies",
	"vote-by-length-only":     "candidate-older-log",
	"vote-for-any-log":        "candidate-shorter-log",
	"vote-not-persisted":      "voter-restarts",
	"vote-twice":              "two-candidates",
}

func TestMutantsAreKilled(t *testing.T) {
	if !*withMutants {
		t.Skip("it builds the Rust library again: -mutants runs it")
	}
	pontoon, err := compile(t.Context(), testcmd.Choice{CargoFeature: "mutants"})
	if err != nil {
		t.Fatal(err)
	}
	defer pontoon.binary.Close()
	for mutant, scenario := range kills {
		t.Run(mutant, func(t *testing.T) {
			results := pontoon.with("PONTOON_MUTANT="+mutant, defaultCount).run(t.Context(), named(scenario))
			killed := false
			for _, f := range collect(pontoon.subject.Tree, results) {
				t.Logf("%s: %s", f.Scenario, f.Seen)
				killed = killed || !f.advice
			}
			if !killed {
				t.Errorf("it survives %s: %+v", scenario, summarize(results))
			}
		})
	}
}
