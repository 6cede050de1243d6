package diagnose

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/tracefile"
)

// Tracer records each run in a directory of its own, and keeps those of failed
// runs, with a page for each.
type Tracer struct {
	ctx       context.Context // after whose end nothing is explained
	recording string          // where runs that go on record
	keeper    *passes.Keeper
	all       bool // keep those of passed tests too
	real      bool // they run in real time
	most      int  // events of a trace that are looked into at once
	passed    int  // the same of a test that passed; 0: none
	title     string
	fields    string // trace.FieldsEnv
	lines     Lines
	replays   sync.Map // functions that repeat a run into a directory, by the run's directory
	pages     atomic.Int32
	known     sync.Map // rules that broke in tests that passed, by ID

	outlining sync.Mutex // an outline may take gigabytes, so parallel runs take turns

	experiments *Experiments // nil if there are none
	subjects    sync.Map     // of the failed runs that may be shown, by passes.Run.Base
	examined    int          // by the goroutine that shows them

	mu      sync.Mutex
	soonest map[string]time.Duration // by passes.Run.Kind
}

// mostPages is how many pages are written by themselves: labrun explain -html
// writes those of other traces.
const mostPages = 20

// mostExplained is how many events of a trace are looked into at once, which
// takes seconds and some 150 MB: the first rule that breaks is what matters. A
// test that never rests records many more.
const mostExplained = 600_000

// mostPassed is the same of a test that passed. Most have a tenth of it, and
// take some ten milliseconds.
const mostPassed = 100_000

// Options configure a Tracer.
type Options struct {
	Parent string         // directory to record in, on the file system of Keeper's directory
	Keeper *passes.Keeper // where traces are kept
	All    bool           // keep the traces of passed tests too
	Passed bool           // check passed tests for rule violations
	Real   bool           // the tests run in real time
	Title  string         // name of the Raft under test
	Fields string         // the Raft's own names for RPCs and fields, as trace.ParseFieldMap accepts them
	Lines  Lines
	// Experiments is nil if failed runs are not to be repeated in other ways.
	Experiments *Experiments
}

// Lines says when the lines of the code under test are recorded.
type Lines int

const (
	Never    Lines = iota
	InReplay       // when a run that the report shows is repeated: see Replaying
	Always
)

// NewTracer creates the recording directory. The caller must call Close.
func NewTracer(ctx context.Context, o Options) (*Tracer, error) {
	t := &Tracer{ctx: ctx, keeper: o.Keeper, all: o.All, real: o.Real, title: o.Title, fields: o.Fields, lines: o.Lines, most: mostExplained, experiments: o.Experiments}
	if o.Passed {
		t.passed = mostPassed
	}
	var err error
	t.recording, err = os.MkdirTemp(o.Parent, "labrun-recording-")
	return t, err
}

// Close removes the recording directory.
func (t *Tracer) Close() { _ = os.RemoveAll(t.recording) }

// Begin is of passes.Tracer.
func (t *Tracer) Begin(test string, pass int) []string {
	dir := filepath.Join(t.recording, passes.Base(test, pass))
	if err := os.Mkdir(dir, 0o777); err != nil {
		return nil
	}
	lines := trace.LinesEnv + "="
	if t.lines == Always {
		lines = withLines
	}
	return []string{trace.DirEnv + "=" + dir, trace.FieldsEnv + "=" + t.fields, lines}
}

// End is of passes.Tracer.
func (t *Tracer) End(run *passes.Run) {
	dir := filepath.Join(t.recording, run.Base())
	defer os.RemoveAll(dir)
	defer t.replays.Delete(dir)
	earlier := run.Finding // of an abandoned attempt
	files := dirs.Matching(dir, "*"+trace.Extension)
	if len(files) == 0 {
		return
	}
	brokeNewRule := !run.Failed() && t.unnoticed(run, dir)
	if !run.Failed() && !brokeNewRule && !t.all {
		return
	}
	for _, file := range files {
		_ = trace.Trim(file) // one that cannot be read is explained below
	}
	// What the processes of one test recorded stays together.
	from, to := files[0], run.Base()+trace.Extension
	if len(files) > 1 {
		from, to = dir, run.Base()+".traces"
	}
	path := t.keeper.Path(to)
	if path == "" {
		return
	}
	if earlier != "" && run.Trace == path {
		if aside := t.keeper.Path("abandoned-" + to); os.Rename(path, aside) == nil {
			run.Trace = aside
		}
	}
	earlierTrace := run.Trace
	_ = os.RemoveAll(path) // of an earlier labrun that was told the same directory
	if err := os.Rename(from, path); err != nil {
		run.Explained = []string{fmt.Sprintf("its trace could not be kept: %v", err)}
		return
	}
	if earlierTrace == "" || earlier == "" || run.Failed() {
		run.Trace = path
	}
	if brokeNewRule {
		t.locateViolation(run)
	}
	if !run.Failed() {
		return
	}
	// What the hooks in the test do not see, such as a panic of a goroutine.
	err := trace.AddFailure(path, run.Failure.Text, t.end(run))
	if t.ctx.Err() == nil {
		t.explain(run)
	}
	if earlier != "" && earlierTrace != "" && (run.Cause == "" || run.Finding != earlier) {
		abandoned := []string{"The abandoned attempt broke a rule: " + earlier, "for more: " + passes.ExplainCommand(earlierTrace)}
		run.Explain(abandoned...)
		run.Report = append(run.Report, abandoned...)
	}
	if err != nil {
		run.Explain(fmt.Sprintf("the failure could not be added to its trace: %v", err))
	}
}

// unnoticed looks for a rule that a test broke, and passed all the same: it
// breaks more often than tests fail of it. The result tells whether it is the
// first test in which this one did, so that its trace is worth keeping.
func (t *Tracer) unnoticed(run *passes.Run, dir string) bool {
	if t.passed == 0 || t.ctx.Err() != nil {
		return false
	}
	recorded, more, err := tracefile.ReadFirst(dir, t.passed)
	if err != nil {
		run.Unread = map[string]string{"trace": fmt.Sprintf("No rule of Raft was checked in %s: its trace could not be read: %v.", run.Test, err)}
		return false
	}
	run.Unread = explain.Unread(recorded)
	if more {
		run.Unread["length"] = fmt.Sprintf("Rules were checked only in the first %d events of long runs that passed, such as %s. To check all events, use -trace DIR and labrun explain.", t.passed, run.Test)
	}
	if run.Finding != "" {
		return false // an abandoned attempt has one
	}
	found := explain.Of(recorded)
	if len(found) == 0 || found[0].Suspicion {
		return false
	}
	run.Finding = sentence(found[0])
	_, before := t.known.LoadOrStore(found[0].Rule.ID, true)
	return !before
}

// sentence is what a finding says, in short.
func sentence(f explain.Finding) string {
	return fmt.Sprintf("%s (%s): %s", f.Rule.Title, f.Rule.Section, f.Because)
}

// end is when a run ended, on the clock of its recording; zero if that has
// another.
func (t *Tracer) end(run *passes.Run) time.Time {
	if !t.real && run.Fallback == "" {
		return time.Time{}
	}
	return run.Started().Add(run.Wall)
}
