package checkcmd

import (
	"cmp"
	"encoding/json"
	"math"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/passes/failure"
)

// result is one run of one scenario.
type result struct {
	scenario *conformance.Scenario
	run      *passes.Run
	seed     uint64
	kept     string // the steps that a random schedule was limited to, as in -steps

	steps        []rig.Record
	observations []observation
	hasEnded     bool   // its journal is complete
	passed       bool   // it ran to its end
	unreached    string // why it did not, if the scenario gave up
	exempt       bool   // it gave up because it does not apply to this Raft
	unfinished   string // why it did not, if labrun gave up
	unusable     string // why no scenario can run
	isMissing    bool   // the process ended normally without running the scenario
}

// observation is something wrong that a run saw.
type observation struct {
	rig.Record
	invariant *rig.Rule // nil if the scenario's expectation failed
	steps     int       // how many steps came before it
	inSetUp   bool
	traced    bool            // a rule of labrun explain saw it in the trace
	details   []string        // for the full report
	stack     []failure.Frame // of a panic
	site      string          // tells crashes apart
}

// isLike reports whether two observations are of the same kind.
func (o observation) isLike(other observation) bool {
	return o.Kind == other.Kind && o.Invariant == other.Invariant && o.site == other.site
}

func (o observation) isPrecondition() bool { return o.Facts.Precondition }

func readJournal(dir string) []rig.Record {
	file, err := os.Open(filepath.Join(dir, rig.JournalFile))
	if err != nil {
		return nil // the process ended before the scenario began
	}
	defer file.Close()
	var journal []rig.Record
	for decoder := json.NewDecoder(file); ; {
		var record rig.Record
		if decoder.Decode(&record) != nil {
			return journal
		}
		journal = append(journal, record)
	}
}

func newResult(scenario *conformance.Scenario, run *passes.Run, journal []rig.Record) *result {
	r := &result{scenario: scenario, run: run, seed: run.Seed}
	started, ended := false, false
	for _, record := range journal {
		switch record.Kind {
		case rig.Unusable:
			r.unusable, ended = record.Text, true
		case rig.Started:
			started = true
		case rig.SetUp, rig.Tested:
			r.steps = append(r.steps, record)
		case rig.Violated:
			o := r.observe(record)
			o.invariant = invariant(record.Invariant)
			if o.invariant == rig.CallsReturn {
				o.details = lockWaits(run.Failure)
			}
		case rig.Failed:
			r.observe(record)
			ended = true
		case rig.Unreached:
			r.unreached, r.exempt, ended = record.Text, record.Exempt, true
		case rig.Aborted:
			r.unfinished, ended = record.Text, true
		case rig.Passed:
			r.passed, ended = true, true
		}
	}
	r.hasEnded = ended
	switch {
	case ended:
	case len(journal) == 0 && run.Ended && !run.Failed():
		r.isMissing = true
	case run.Late:
		r.unfinished = "the run exceeded -timeout on the wall clock"
	case run.Obstacle != "":
		r.unfinished = "the Raft cannot run in virtual time: " + run.Obstacle
	case run.Ended || run.How() == "hang" || run.Wall == 0 || strings.HasSuffix(run.Reason, "signal: killed"):
		r.unfinished = cmp.Or(run.Failure.Text, run.Reason, "the process ended before the scenario did")
	case !started:
		r.unusable = "the process ended before the first call of Make returned: " + earlyError(run.Failure)
	default:
		r.observeCrash()
	}
	if scenario.Servers%2 == 0 { // the labs have no such cluster, and the other scenarios have the same set-ups
		r.observations = slices.DeleteFunc(r.observations, func(o observation) bool { return o.inSetUp })
	}
	if isRandom(scenario) { // its first election is that of the scenarios
		r.observations = slices.DeleteFunc(r.observations, observation.isPrecondition)
	}
	return r
}

var errorLine = regexp.MustCompile(`(?i)\b(error|fatal|failed|cannot|invalid|no such|denied)\b`)

// earlyError says why a process ended before its scenario. The last line stays, because an earlier error may be harmless.
func earlyError(ending failure.Summary) string {
	if i := slices.IndexFunc(ending.Lines, errorLine.MatchString); i >= 0 && i < len(ending.Lines)-1 && ending.Crash == nil {
		return ending.Lines[i] + " … " + ending.Text
	}
	return ending.Text
}

// whyNotStarted returns why the run could not start its scenario, or "".
func (r *result) whyNotStarted() string {
	switch {
	case r.isMissing:
		return "the compiled tests do not have this scenario"
	case r.scenario.Servers%2 == 0:
		return "" // the labs have no such cluster, so Make may reject it
	default:
		return r.unusable
	}
}

// clean reports whether the run passed and saw nothing wrong.
func (r *result) clean() bool { return r.passed && len(r.observations) == 0 }

// uneventful reports whether the run saw nothing wrong, and either passed or did not reach its set-up.
func (r *result) uneventful() bool {
	return len(r.observations) == 0 && (r.passed || r.unreached != "")
}

// invariant returns the invariant with an ID. With -root, the scenarios may be newer than labrun.
func invariant(id string) *rig.Rule {
	rules := slices.Concat(rig.Invariants, conformance.SideAdvice)
	for _, s := range conformance.Scenarios { // another scenario's precondition can report these
		rules = append(rules, s.Rule)
	}
	if i := slices.IndexFunc(rules, func(rule *rig.Rule) bool { return rule.ID == id }); i >= 0 {
		return rules[i]
	}
	return &rig.Rule{ID: id, Source: "a newer labrun"}
}

// tested reports whether the run got through its set-up.
func (r *result) tested() bool { return len(r.steps) > 0 && r.steps[len(r.steps)-1].Kind == rig.Tested }

func (r *result) observe(record rig.Record) *observation {
	inSetUp := !r.tested() || record.Exempt || record.Facts.Precondition
	r.observations = append(r.observations, observation{Record: record, steps: len(r.steps), inSetUp: inSetUp})
	return &r.observations[len(r.observations)-1]
}

// isOwn reports whether a frame is in the code of the scenarios.
func isOwn(f failure.Frame) bool {
	return slices.Contains([]string{"rig", "entry", "conformance"}, path.Dir(f.Place))
}

// afterAll is the time of a crash, which has no record in the journal.
const afterAll = time.Duration(math.MaxInt64)

func (r *result) observeCrash() {
	ending := r.run.Failure
	text, site := "The process ended: "+ending.Text, ""
	switch {
	case ending.Crash != nil:
		text = "The process ended: " + ending.Crash.Reason
	case r.run.How() != "exit" || ending.Text == r.run.Reason:
	case strings.HasPrefix(ending.Text, "labrun check"): // the last output is a step
		text = "The process exited."
	default:
		text = "The process exited. Its last output was: " + ending.Text
	}
	facts := &rig.Facts{Brief: phrase.Sentence(text)}
	o := r.observe(rig.Record{Kind: rig.Violated, At: afterAll, Invariant: rig.NoCrash.ID, Text: text, Facts: facts})
	o.invariant = rig.NoCrash
	if ending.Crash != nil {
		o.Facts.Brief = phrase.Sentence(ending.Crash.Reason)
		o.stack = slices.DeleteFunc(slices.Clone(ending.Crash.Stack), isOwn)
	}
	for i, frame := range o.stack {
		o.details = append(o.details, frame.String())
		if i < siteFrames {
			site += frame.Place + " "
		}
	}
	o.site = cmp.Or(site, strings.Map(withoutDigits, text)) // an exit has only the Raft's own message
}

// siteFrames is how many frames identify a panic. The innermost is often an accessor of the log, which many bugs share.
const siteFrames = 2

func withoutDigits(r rune) rune {
	if unicode.IsDigit(r) {
		return -1
	}
	return r
}

// lockWaits says where the Raft's goroutines wait for a lock.
func lockWaits(ending failure.Summary) (waits []string) {
	for _, frame := range ending.LockWaits {
		if !isOwn(frame) {
			waits = append(waits, "a goroutine waits for a lock at "+frame.String())
		}
	}
	return waits
}
