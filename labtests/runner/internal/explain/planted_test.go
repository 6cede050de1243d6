package explain_test

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/textbook/planted"
	"pontoon.dev/labrun/internal/virtual"
)

type headline struct{ bug, test, rule string }

// headlines lists planted bugs, with a test and the rule that the first seed with a finding must name.
var headlines = []headline{
	{"no-log", "TestBasicAgree2B", "start-index"},
	{"votes-twice", "TestManyElections2A", "one-vote"},
	{"votes-for-any-log", "TestRejoin2B", "up-to-date-log"},
	{"vote-not-read", "TestHardVoteTwice2C", "one-vote"},
	{"always-truncates", "TestUnreliableAgree2C", "keep-matching"},
	{"commits-old-term", "TestHardFigure8Forced2B", "commit-current-term"},
	{"small-commit-quorum", "TestBasicAgree2B", "commit-majority"},
	{"append-not-saved", "TestPersist12C", "durable-log"},
	{"accepts-old-term", "TestFailNoAgree2B", "older-term"},
	// With fast vote requests, the first of the servers with equal timeouts usually wins.
	{"fixed-timeout+slow-vote-requests", "TestInitialElection2A", "same-timeouts"},
	{"denied-vote-resets-timer", "TestHardOldCandidates2A", "timer-held"},
	{"backs-up-by-one", "TestFigure8Unreliable2C", "slow-backup"},
	{"applies-with-lock", "TestSnapshotBasic2D", "call-stuck"},
	{"appends-again", "TestUnreliableAgree2C", "append-once"},
	{"hints-leaders-term", "TestRejoin2B", "refused-again"},
	{"sends-no-snapshot", "TestSnapshotInstall2D", "starts-behind"},
	{"prev-within-snapshot", "TestSnapshotInstallUnreliable2D", "panic"},
	{"exits-in-snapshot", "TestSnapshotInstall2D", "process-ends"},
}

// A student's Raft records no events of its own, so the rule must follow from what labrpc and the harness saw.
func TestPlantedBugs(t *testing.T) {
	files, err := planted.Files()
	if err != nil {
		t.Fatal(err)
	}
	c := compile(t, replace.RaftOfFiles("the textbook", files), "")
	c.program.Limit = time.Minute // of virtual time, for the tests that hang
	for _, h := range headlines {
		t.Run(h.bug, func(t *testing.T) { expectHeadline(t, h.rule, c.withBug(t, h.bug, h.test), hasFinding) })
	}
	// The fault that ended the test comes before an older one that did no harm.
	for bug, rule := range map[string]string{"votes-twice+prev-within-snapshot": "panic", "votes-twice+exits-in-snapshot": "process-ends"} {
		t.Run(bug, func(t *testing.T) {
			expectHeadline(t, rule, c.withBug(t, bug, "TestSnapshotInstallUnreliable2D"), func(o outcome) bool {
				last := len(o.found) - 1
				return last > 0 && o.found[last].Rule.ID == "one-vote" && o.found[last].Harmless
			})
		})
	}
	// The test fails, but no rule is broken and no server is stuck.
	t.Run("applies-slowly", func(t *testing.T) {
		o := c.withBug(t, "applies-slowly", "TestSnapshotBasic2D")()
		if o.Verdict != virtual.Fail {
			t.Errorf("it passes, and shows nothing: %s", text(o))
		}
		for _, f := range o.found {
			if !f.Suspicion || f.Rule.ID == "call-stuck" || f.Rule.ID == "apply-stalled" {
				t.Error(text(o))
			}
		}
	})
	// Each of the other bugs runs in the tests that suit it. once compares the findings with the recorded state.
	c.program.Wall, c.program.Limit = 3*time.Second, 20*time.Second // some runs never end, and their traces up to then are enough
	for _, bug := range plantedNames(files) {
		if bug == "writes-file" || slices.ContainsFunc(headlines, func(h headline) bool { return h.bug == bug }) {
			continue // the first would write into the bundled lab, and fails no test
		}
		t.Run("recorded/"+bug, func(t *testing.T) {
			t.Parallel()
			for _, test := range testsFor(bug) {
				o := c.in(t).once(test, append(virtual.Seed(1), "BUG="+bug, trace.LinesEnv+"=1")...)
				if o.Verdict == virtual.Fail && len(o.found) > 0 {
					t.Log(strings.Join(append([]string{test + ": " + o.Why()}, explain.Brief(o.trace, o.found, explain.View{}, 13)...), "\n"))
					return
				}
				// Only a failure gets observations, so any other run is explained as if it had failed at several points.
				for part := 1; part <= 4 && len(o.trace.Events) > 5; part++ {
					start := givenUp(o.trace, len(o.trace.Events)*part/5)
					for _, text := range contradictions(start, explain.Of(start)) {
						t.Errorf("%s, after %d events: %s", test, len(start.Events), text)
					}
				}
			}
		})
	}
}

// testsFor returns the cheap tests that run the code of a bug.
func testsFor(bug string) []string {
	switch has := func(words string) bool { return regexp.MustCompile(words).MatchString(bug) }; {
	case has("snapshot|install|base"):
		return []string{"TestSnapshotInstallCrash2D"}
	case has("not-saved|not-read|persist|kill|servers"):
		return []string{"TestPersist12C"}
	case has("vote|timer|timeout|elect|lead|candidate|ticker|step-down|heartbeat|-log$"):
		return []string{"TestRejoin2B"}
	}
	return []string{"TestFailAgree2B", "TestRejoin2B"}
}

// plantedNames returns the names by which the files switch bugs on.
func plantedNames(files map[string]string) []string {
	names := map[string]bool{}
	for _, text := range files {
		for _, m := range regexp.MustCompile(`\b(?:bug|choose|persistUnless)\(((?:"[a-z-]+"(?:, )?)+)`).FindAllStringSubmatch(text, -1) {
			for _, name := range strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(`", `, r) }) {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// tries is how many runs may miss a bug that needs luck.
const tries = 50

func hasFinding(o outcome) bool { return len(o.found) > 0 }

// withBug returns a function that runs a test with a planted bug, each time with the next seed.
func (c *traced) withBug(t *testing.T, bug, test string) func() outcome {
	var seed uint64
	return func() outcome {
		seed++
		o := c.in(t).once(test, append(virtual.Seed(seed), "BUG="+bug, trace.LinesEnv+"=1")...)
		o.trace.Lines = nil // once has checked the findings with them
		o.found = explain.Of(o.trace)
		return o
	}
}

// expectHeadline repeats a run until it shows the bug, and checks that its first finding is one of the rules.
func expectHeadline(t *testing.T, rules string, run func() outcome, shows func(outcome) bool) {
	for range passes() {
		o, runs := run(), 1
		for ; !shows(o); o, runs = run(), runs+1 {
			if runs == tries {
				t.Fatalf("%d runs do not show the bug", tries)
			}
		}
		if t.Logf("run %d: %s", runs, o.found[0].Because); !slices.Contains(strings.Split(rules, " or "), o.found[0].Rule.ID) {
			t.Errorf("not %s, but:\n%s", rules, text(o))
		}
	}
}

// The textbook Raft is right: nothing is to be found.
func TestTextbookIsClean(t *testing.T) {
	compile(t, textbook(t, nil), "", some()...).clean()
}

// So is Pontoon.
func TestPontoonIsClean(t *testing.T) {
	compile(t, replace.Raft{}, "", some()...).clean()
}
