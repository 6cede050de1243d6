package passes

import (
	"encoding/json"
	"io"
	"path/filepath"
	"time"
)

// Schema numbers the form of Document. It grows when a field goes away or
// changes its meaning; new fields do not change it.
const Schema = 1

// Document is what labrun test -json writes. Times are in seconds. What is not
// known is null.
type Document struct {
	Schema      int             `json:"schema"`
	Tool        Tool            `json:"tool"`
	Lab         Lab             `json:"lab"`
	Impl        string          `json:"impl"`
	Flags       []string        `json:"flags"` // as given
	Clock       string          `json:"clock"` // "virtual" or "real"
	Started     time.Time       `json:"started"`
	Wall        float64         `json:"wall_seconds"`
	Passes      int             `json:"passes"` // asked for
	Jobs        int             `json:"jobs"`
	Passed      bool            `json:"passed"`      // every run did, and go test if it ran
	Interrupted bool            `json:"interrupted"` // by a signal
	Abandoned   int             `json:"abandoned"`   // runs that were not begun or not finished, and are not below
	Violations  int             `json:"violations"`  // runs that passed although they broke a rule of Raft
	Tests       []TestRecord    `json:"tests"`
	Failures    []FailureRecord `json:"failures"`
	Runs        []RunRecord     `json:"runs"`
	Machine     MachineRecord   `json:"machine"`

	// CheckTimeouts counts the runs that passed only because their linearizability check timed out.
	CheckTimeouts int `json:"check_timeouts"`

	// Steps names the steps that ran, in order: the clock of the passes, and "go test".
	Steps  []string      `json:"steps"`
	GoTest *GoTestRecord `json:"go_test"` // null if that step did not run

	OldTimers *OldTimers `json:"old_timers,omitempty"`
}

// OldTimers says that the verdict may not hold on the course's Go, whose timers keep a tick after Reset and Stop.
type OldTimers struct {
	Line    string `json:"line"`            // of a call in the student's code
	Method  string `json:"method"`          // Reset, Stop or len
	First   string `json:"first,omitempty"` // what the user must do before the command
	Command string `json:"command"`         // runs the tests with the course's timers
}

// GoTestRecord is the result of the plain go test that follows the passes.
type GoTestRecord struct {
	Passed bool     `json:"passed"`
	Wall   float64  `json:"wall_seconds"`
	Failed []string `json:"failed_tests,omitempty"` // go test names no test after a finding of vet or after most crashes
	Log    string   `json:"log,omitempty"`
	Repeat string   `json:"repeat"`
}

// AddGoTest completes the document of passes in which nothing has failed.
func (d *Document) AddGoTest(record *GoTestRecord, isInterrupted bool) {
	d.Steps, d.GoTest = append(d.Steps, "go test"), record
	d.Passed, d.Interrupted = record.Passed, isInterrupted
	d.Wall += record.Wall
}

// Tool is what wrote the document.
type Tool struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Go      string `json:"go"` // that labrun was built with
}

// Lab is the tree whose tests ran.
type Lab struct {
	Dir     string `json:"dir"`
	Year    int    `json:"year"`
	Package string `json:"package"` // import path
}

// TestRecord is what came of all runs of one test.
type TestRecord struct {
	Test    string   `json:"test"`
	Runs    int      `json:"runs"`
	Passed  int      `json:"passed"`
	Failed  int      `json:"failed"`
	Skipped int      `json:"skipped"`
	P50     *float64 `json:"p50_seconds"` // on the clock in use
	P99     *float64 `json:"p99_seconds"`
	Wall50  *float64 `json:"wall_p50_seconds"`
	Wall99  *float64 `json:"wall_p99_seconds"`
	RPCs    *int     `json:"rpcs"`  // median, as the lab counts them
	Bytes   *int     `json:"bytes"` // median
}

// FailureRecord is runs of one test that failed alike.
type FailureRecord struct {
	Test   string `json:"test"`
	Text   string `json:"text"`
	Passes []int  `json:"passes"`
}

// RunRecord is one run of one test.
type RunRecord struct {
	Test    string   `json:"test"`
	Pass    int      `json:"pass"`
	Verdict string   `json:"verdict"` // "pass", "fail" or "skip"
	How     string   `json:"how"`     // of a failure: "fail" by its own judgement, "hang", "panic" or "exit" of its process
	Seconds *float64 `json:"seconds"` // on the clock in use; null if it did not end by itself
	Wall    float64  `json:"wall_seconds"`
	CPU     float64  `json:"cpu_seconds"`
	RPCs    *int     `json:"rpcs"`
	Bytes   *int     `json:"bytes"`
	Late    float64  `json:"worst_lateness_seconds"` // of a timer, in labrun or in the test's process
	Reason  string   `json:"reason,omitempty"`       // of a failure, in one line
	Blame   string   `json:"blame,omitempty"`        // who else than the Raft may be at fault
	Log     string   `json:"log,omitempty"`          // paths
	Trace   string   `json:"trace,omitempty"`
	Page    string   `json:"page,omitempty"`
	Finding string   `json:"finding,omitempty"` // what the trace shows

	Fallback string   `json:"fallback,omitempty"` // why this run was in real time although the clock is "virtual"
	Unpaced  string   `json:"unpaced,omitempty"`  // why this run was repeated without labrun's charges, pacing and delays
	Notes    []string `json:"notes,omitempty"`    // warnings about virtual time
	// Experiments are the facts that further runs have shown about a failure.
	Experiments []string `json:"experiments,omitempty"`

	// CheckTimedOut is true if the run passed only because its linearizability check timed out.
	CheckTimedOut bool `json:"check_timed_out,omitempty"`

	Seed     uint64 `json:"seed,omitempty"`
	Repeat   string `json:"repeat,omitempty"`   // the command that repeats a run that failed or has a finding
	Diverged string `json:"diverged,omitempty"` // with -verify, the first difference from the second run
}

// MachineRecord is where it ran.
type MachineRecord struct {
	CPUs int     `json:"cpus"`
	Late float64 `json:"worst_lateness_seconds"` // of labrun's own timers
}

// Document completes one with what came of the job.
func (r *Report) Document(d Document) *Document {
	d.Schema = Schema
	d.Clock = "virtual"
	if r.Job.Real {
		d.Clock = "real"
	}
	d.Steps = []string{d.Clock}
	d.Wall, d.Passes, d.Jobs = r.Wall.Seconds(), r.Job.Count, r.Job.Jobs
	d.Abandoned, d.Violations = r.Abandoned, r.Violations()
	d.CheckTimeouts = r.CheckTimeouts()
	d.Passed = !r.Unsuccessful() && r.Abandoned == 0 && len(r.Runs) > 0
	d.Machine = MachineRecord{CPUs: r.CPUs, Late: r.Machine.Worst.Seconds()}
	d.Tests, d.Failures, d.Runs = []TestRecord{}, []FailureRecord{}, []RunRecord{}
	for _, row := range r.Rows() {
		t := TestRecord{Test: row.Test, Runs: row.Runs, Passed: row.Passed, Failed: row.Failed, Skipped: row.Skipped, RPCs: count(row.RPCs), Bytes: count(row.Bytes)}
		if row.Ended > 0 {
			t.P50, t.P99 = seconds(row.P50), seconds(row.P99)
		}
		if row.Runs > 0 {
			t.Wall50, t.Wall99 = seconds(row.Wall50), seconds(row.Wall99)
		}
		d.Tests = append(d.Tests, t)
	}
	for _, g := range r.groups() {
		f := FailureRecord{Test: g.test, Text: g.text()}
		for _, run := range g.runs {
			f.Passes = append(f.Passes, run.Pass)
		}
		d.Failures = append(d.Failures, f)
	}
	for _, run := range r.Runs {
		d.Runs = append(d.Runs, run.record())
	}
	return &d
}

func (r *Run) record() RunRecord {
	rec := RunRecord{
		Test: r.Test, Pass: r.Pass, Verdict: r.Verdict, How: r.how, Wall: r.Wall.Seconds(), CPU: r.CPU.Seconds(),
		Late: max(r.Load.Runner.Worst, r.Probe.Worst).Seconds(), Reason: r.Failure.Text, Blame: r.Blame,
		Log: absolute(r.Log), Trace: absolute(r.Trace), Page: absolute(r.Page), Finding: r.Finding,
		Fallback: r.Fallback, Unpaced: r.Unpaced, Notes: r.Notes, Experiments: r.Experiments, Seed: r.Seed, Diverged: r.Diverged,
		CheckTimedOut: r.CheckTimedOut,
	}
	if r.Failed() || r.Finding != "" {
		rec.Repeat = r.Repeat
	}
	if r.Ended {
		rec.Seconds = seconds(r.Clock)
	}
	if f := r.Figures; f != nil {
		rec.RPCs, rec.Bytes = count(f.RPCs), count(f.Bytes)
	}
	return rec
}

// Write writes the document as JSON.
func (d *Document) Write(w io.Writer) error {
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "\t")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(d)
}

func seconds(d time.Duration) *float64 {
	s := d.Seconds()
	return &s
}

func count(n int) *int {
	if n < 0 {
		return nil
	}
	return &n
}

func absolute(path string) string {
	if path == "" {
		return ""
	}
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
