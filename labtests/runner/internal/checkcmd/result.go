package checkcmd

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/lab/conformance"
	"pontoon.dev/go-shim/lab/conformance/rig"

	"pontoon.dev/labrun/internal/passes"
)

// result is one run of one scenario.
type result struct {
	scenario *conformance.Scenario
	run      *passes.Run
	seed     uint64

	steps        []rig.Record
	observations []observation
	passed       bool   // it ran to its end
	unreached    string // why it did not, if the scenario gave up
	exempt       bool   // it gave up because it does not apply to this Raft
	unfinished   string // why it did not, if labrun gave up
	unusable     string // why no scenario can run
}

// observation is something wrong that a run saw.
type observation struct {
	rig.Record
	invariant *rig.Rule // nil if the scenario's expectation failed
	steps     int       // how many steps came before it
	inSetUp   bool
	details   []string // stack frames
	place     string   // tells crashes apart
}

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
				o.details = lockWaits(run.Failure.Lines)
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
	switch {
	case ended:
	case run.Late:
		r.unfinished = "the run exceeded -timeout on the wall clock"
	case run.Obstacle != "":
		r.unfinished = "the Raft cannot run in virtual time: " + run.Obstacle
	case run.Ended || run.How() == "hang" || run.Wall == 0 || strings.HasSuffix(run.Reason, "signal: killed"):
		r.unfinished = cmp.Or(run.Failure.Text, run.Reason)
	case !started:
		r.unusable = "the process ended before the first call of Make returned: " + run.Failure.Text
	default:
		r.observeCrash()
	}
	if scenario.Servers%2 == 0 { // the labs have no such cluster, and the other scenarios have the same set-ups
		r.observations = slices.DeleteFunc(r.observations, func(o observation) bool { return o.inSetUp })
	}
	return r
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
	if i := slices.IndexFunc(rules, func(rule *rig.Rule) bool { return rule.ID == id }); i >= 0 {
		return rules[i]
	}
	return &rig.Rule{ID: id, Source: "a newer labrun"}
}

// tested reports whether the run got through its set-up.
func (r *result) tested() bool { return len(r.steps) > 0 && r.steps[len(r.steps)-1].Kind == rig.Tested }

func (r *result) observe(record rig.Record) *observation {
	r.observations = append(r.observations, observation{Record: record, steps: len(r.steps), inSetUp: !r.tested()})
	return &r.observations[len(r.observations)-1]
}

var (
	numbers  = regexp.MustCompile(`0x[0-9a-f]+|\d+`)
	ownFrame = regexp.MustCompile(`\b(rig|entry|conformance)/\w+\.go:\d+`)
)

func (r *result) observeCrash() {
	failure := r.run.Failure
	record := rig.Record{Text: "The process ended: " + failure.Text}
	if r.run.How() == "exit" && failure.Text != r.run.Reason {
		record.Text = "The process exited."
		if !strings.HasPrefix(failure.Text, "labrun check") {
			record.Text += " Its last output was: " + failure.Text
		}
	}
	o := r.observe(record)
	o.invariant = rig.NoCrash
	for _, line := range failure.Lines {
		if r.run.How() == "panic" && strings.HasPrefix(line, "    ") && !ownFrame.MatchString(line) {
			o.details = append(o.details, strings.TrimSpace(line))
		}
	}
	// The innermost frame is often an accessor of the log, which many bugs share.
	o.place = cmp.Or(strings.Join(o.details[:min(2, len(o.details))], " "), numbers.ReplaceAllString(record.Text, ""))
}

// lockWaits returns the lines of a failure that say where goroutines wait for a lock.
func lockWaits(lines []string) []string {
	var waits []string
	for _, line := range lines {
		if strings.Contains(line, ": sync.") && strings.Contains(line, "Lock") && !ownFrame.MatchString(line) {
			waits = append(waits, strings.TrimSpace(line))
		}
	}
	return waits
}
