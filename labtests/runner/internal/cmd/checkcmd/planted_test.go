package checkcmd

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/inject/conformance"

	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/textbook/planted"
)

// compiled is a Raft in the bundled lab.
type compiled struct {
	subject *testcmd.Subject
	binary  *testcmd.Binary
}

func compile(ctx context.Context, choice testcmd.Choice) (c compiled, err error) {
	if c.subject, err = testcmd.Open(choice); err == nil {
		c.binary, err = c.subject.Compile(ctx)
	}
	return c, err
}

// with returns a runner whose processes have a setting in their environment.
func (c compiled) with(setting string, count int) *runner {
	binary, program := *c.binary, *c.binary.Program
	binary.Program, program.Env = &program, append(slices.Clone(program.Env), setting)
	return &runner{binary: &binary, jobs: runtime.NumCPU(), seed: 1, count: count}
}

// check is labrun check after the compilation.
func (c compiled) check(t *testing.T, setting string, args ...string) (*Report, error) {
	t.Helper()
	return c.checkWithin(t, 0, setting, args...)
}

// checkWithin is check with a limit of CPU time for each run.
func (c compiled) checkWithin(t *testing.T, cpu time.Duration, setting string, args ...string) (*Report, error) {
	t.Helper()
	o, err := parseOptions(append([]string{"-count", "1"}, args...))
	if err != nil {
		t.Fatal(err)
	}
	subject := *c.subject
	subject.Out = t.TempDir()
	selected, err := o.selectScenarios(subject.Tree)
	if err != nil {
		t.Fatal(err)
	}
	r := c.with(setting, o.count)
	r.cpu = cpu
	return newChecker(r, o, &subject, nil).check(t.Context(), selected)
}

var cleanups []func()

func TestMain(m *testing.M) {
	m.Run()
	for _, cleanup := range cleanups {
		cleanup()
	}
}

// buggyRaft returns the textbook Raft with the planted bugs. All tests share one build.
func buggyRaft(t *testing.T) compiled {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles a lab tree: make test-release runs it")
	}
	c, err := buildBuggyRaft()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var buildBuggyRaft = sync.OnceValues(func() (compiled, error) {
	dir, err := os.MkdirTemp("", "buggy-raft-")
	if err != nil {
		return compiled{}, err
	}
	cleanups = append(cleanups, func() { os.RemoveAll(dir) })
	files, err := planted.Files()
	if err != nil {
		return compiled{}, err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			return compiled{}, err
		}
	}
	c, err := compile(context.Background(), testcmd.Choice{Impl: dir})
	if err == nil {
		cleanups = append(cleanups, c.binary.Close)
	}
	return c, err
})

// detects lists, for each planted bug, scenarios whose experiment must expose it.
var detects = map[string]string{
	"campaigns-once":           "election-timeout",
	"fixed-timeout":            "random-timeouts",
	"small-vote-quorum":        "one-of-three-votes two-of-five-votes two-of-four-votes",
	"never-votes":              "first-election",
	"own-vote-not-counted":     "two-of-three-votes three-of-five-votes",
	"heartbeat-keeps-timer":    "idle-leader",
	"keeps-vote":               "leader-isolated split-vote",
	"one-call-at-a-time":       "vote-request-hangs heartbeat-hangs",
	"leader-stays":             "higher-term-request heartbeat-terms-at-leader",
	"candidate-stays":          "candidate-meets-leader",
	"ticker-ends":              "deposed-leader-timeout",
	"heartbeats-once":          "second-leadership",
	"votes-twice":              "two-candidates",
	"own-vote-not-recorded":    "candidates-ask-each-other",
	"heartbeat-clears-vote":    "vote-after-heartbeat",
	"step-down-clears-vote":    "vote-after-stepping-down",
	"counts-late-votes":        "late-vote late-vote-at-follower",
	"old-term-resets-timer":    "deposed-heartbeats",
	"ignores-reply-term":       "higher-term-reply higher-term-vote-reply higher-term-snapshot-reply",
	"fast-heartbeats":          "idle-requests",
	"heartbeats-wait":          "slow-reply",
	"ignores-kill":             "killed-server",
	"denied-vote-resets-timer": "denied-votes",

	"pre-vote+keeps-vote":            "split-vote",
	"pre-vote+votes-twice":           "two-candidates",
	"pre-vote+own-vote-not-recorded": "candidates-ask-each-other",
	"pre-vote+heartbeat-clears-vote": "vote-after-heartbeat",
	"pre-vote+counts-late-votes":     "late-vote late-vote-at-follower",
	"pre-vote+vote-not-saved":        "voter-restarts",

	"start-returns-id":       "start-on-leader",
	"start-keeps-lock":       "start-on-follower",
	"follower-appends":       "start-on-follower",
	"padded-entries":         "three-commands",
	"followers-never-commit": "three-commands-five-servers",
	"index-after-unlock":     "concurrent-starts",
	"matches-own-last":       "late-ack commands-in-flight",
	"applies-in-goroutines":  "slow-service",
	"small-commit-quorum":    "one-of-three-copies two-of-five-copies two-of-four-copies",
	"needs-all-copies":       "two-of-three-copies three-of-five-copies",
	"gives-up":               "lost-requests lost-replies",
	"commits-on-election":    "elected-with-uncommitted",
	"skips-inherited":        "inherited-entries",
	"commits-old-term":       "figure-8",
	"votes-for-any-log":      "candidate-shorter-log",
	"votes-by-length":        "candidate-older-log",
	"wants-longer-log":       "candidate-equal-log",
	"wants-equal-log":        "candidate-longer-log",
	"term-or-index-lower":    "candidate-newer-log",
	"never-backs-up":         "short-follower empty-follower follower-returns",
	"keeps-conflicting":      "deposed-leader-returns shorter-conflicting-log",
	"skips-term-check":       "longer-conflicting-log",
	"overwrites-in-place":    "entries-after-conflict",
	"commits-own-last":       "commit-beyond-request",
	"commits-whole-request":  "commit-beyond-leader",
	"keeps-resending":        "requests-after-command",
	"acks-own-last":          "ack-beyond-request ack-of-heartbeat",
	"accepts-old-term":       "deposed-leader-sends",
	"always-truncates":       "outdated-append outdated-append-uncommitted",
	"backs-up-on-late-reply": "late-rejections",
	"keeps-match":            "ack-of-earlier-term",
	"counts-late-acks":       "late-ack-of-earlier-term",
	"resends-all":            "heartbeat-size",
	"backs-up-by-one":        "long-conflict",
	"waits-for-command":      "idle-catch-up",
	"applies-with-lock":      "paused-service snapshot-while-applying",

	"rejection-deletes-term":        "rejection-after-commit",
	"rejection-deletes-uncommitted": "rejection-after-commit",

	"denies-before-adopting":    "outdated-candidate-term",
	"rival-resets-timer":        "denied-rival",
	"rejection-keeps-timer":     "rejected-heartbeats",
	"entries-stop-heartbeats":   "slow-reply-to-entries",
	"snapshot-stops-heartbeats": "slow-reply-to-snapshot",
	"fills-gap-by-one":          "long-gap",

	"term-not-read":    "leader-restarts",
	"term-not-saved":   "term-from-heartbeat term-from-denied-vote",
	"vote-not-saved":   "voter-restarts",
	"log-not-read":     "all-restart",
	"append-not-saved": "follower-crashes-at-ack crash-after-conflict",
	"start-not-saved":  "leader-crashes-at-commit",

	"snapshot-not-saved":        "snapshot-saved",
	"snapshot-drops-suffix":     "snapshot-of-prefix",
	"start-forgets-base":        "snapshot-of-whole-log",
	"candidate-forgets-base":    "election-after-snapshot",
	"voter-forgets-base":        "voter-with-snapshot",
	"snapshot-not-read":         "restart-from-snapshot install-from-restarted",
	"prev-within-snapshot":      "append-within-snapshot outdated-append-after-snapshot",
	"wrong-snapshot-index":      "install-prefix install-whole-log install-over-conflict",
	"install-drops-data":        "install-from-installer",
	"install-not-saved":         "crash-at-install",
	"install-keeps-conflicting": "entries-after-conflicting-snapshot",
	"install-discards-all":      "entries-after-matching-snapshot",
	"installs-old-snapshot":     "outdated-install outdated-install-after-snapshot",
	"snapshot-overtakes":        "install-behind-commands",
	"install-wakes-no-applier":  "idle-install",
	"ignores-applied-index":     "snapshot-of-applied-index",
	"old-snapshot-call":         "outdated-snapshot-call",

	"votes-in-old-term":          "vote-request-terms",
	"any-candidate-deposes":      "vote-request-terms-at-leader",
	"leader-votes":               "rival-asks-leader",
	"candidate-keeps-term":       "heartbeat-terms",
	"installs-from-old-term":     "snapshot-terms",
	"snapshot-keeps-role":        "snapshot-terms-at-leader",
	"vote-reply-lowers-term":     "vote-reply-terms",
	"append-reply-lowers-term":   "append-reply-terms",
	"snapshot-reply-lowers-term": "snapshot-reply-terms",

	"installs-applied":      "install-at-each-index install-at-each-index-paused",
	"install-keeps-commit":  "installs-out-of-order",
	"snapshot-at-base":      "snapshot-at-each-index snapshot-of-installed-index",
	"keeps-covered-entries": "append-around-snapshot",
	"sends-snapshot-early":  "short-log-after-snapshot short-log-at-snapshot conflict-after-snapshot",
	"sends-snapshot-late":   "short-log-before-snapshot",
	"hint-enters-snapshot":  "conflict-at-snapshot",
	"sends-no-snapshot":     "conflict-before-snapshot",
	"reply-reads-log":       "compaction-overtakes-rejection compaction-overtakes-ack",
	"matches-own-snapshot":  "compaction-overtakes-install",

	"snapshot-after-rejection+installs-applied": "delayed-installs",
	"install-trusts-last-entry":                 "conflicting-installs",
	"two-senders":                               "held-before-apply",
	"clears-pending-late":                       "one-message-at-a-time",
	"commits-old-term+counts-itself-late":       "old-entry-on-most-followers",

	"erases-before-save":            "each-save-of-append each-save-of-election each-save-of-conflict",
	"saves-state-first":             "each-save-of-snapshot each-save-of-install",
	"saves-before-reading-snapshot": "each-save-of-restart",

	"sender-does-not-recheck":          "deposed-before-lock",
	"heartbeat-after-unlock":           "deposed-before-lock",
	"append-term-read-late":            "deposed-before-lock",
	"append-index-read-early":          "deposed-before-lock",
	"snapshot-sender-does-not-recheck": "deposed-before-sending-snapshot",
	"reads-log-after-relock":           "compacted-before-lock",
	"campaigns-later":                  "heartbeat-before-lock vote-before-lock",
	"entries-alias-log":                "deposed-before-encoding",
}

func named(names ...string) []*conformance.Scenario {
	return slices.DeleteFunc(slices.Clone(conformance.Scenarios), func(s *conformance.Scenario) bool { return !slices.Contains(names, s.Name) })
}

func TestEveryScenarioHasAPlantedBug(t *testing.T) {
	if _, err := planted.Files(); err != nil {
		t.Fatal(err)
	}
	var covered []string
	for bug, scenarios := range detects {
		covered = append(covered, strings.Fields(scenarios)...)
		if !planted.Has(bug) || len(named(strings.Fields(scenarios)...)) != len(strings.Fields(scenarios)) {
			t.Errorf("the bug %s or one of %q does not exist", bug, scenarios)
		}
	}
	for _, s := range conformance.Scenarios {
		if !slices.Contains(covered, s.Name) || len(named(s.Name)) != 1 {
			t.Errorf("scenario %s has no planted bug, or its name is not unique", s.Name)
		}
	}
}

func TestEveryScenarioDetectsItsBug(t *testing.T) {
	raft := buggyRaft(t)
	for bug, names := range detects {
		t.Run(bug, func(t *testing.T) {
			scenarios := named(strings.Fields(names)...)
			results := raft.with("BUG="+bug, defaultCount).run(t.Context(), scenarios)
			for _, s := range scenarios {
				want := failed
				if s.Rule.Advice {
					want = advised
				}
				if got := summarize(resultsOf(s, results)); got.Result != want {
					t.Errorf("%s: %+v, want %s", s.Name, got, want)
				}
			}
			for _, f := range collect(raft.subject.Tree, results) {
				t.Logf("%s: %s", f.Scenario, f.Seen)
			}
		})
	}
}
