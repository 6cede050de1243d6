package passes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/layout"
)

// plainEvery is how often progress is told where there is no terminal.
const plainEvery = 10 * time.Second

// mostAnnounced is how many failures of one test get a line while the passes run.
const mostAnnounced = 10

// view says what happens, as it happens.
type view struct {
	job       *Job
	next      int               // of a single pass: index of the test to be told of
	early     map[string]func() // of a single pass: ended before one that stands before it
	explained explanations
	failed    map[string]int
	order     []string // the tests that failed
	plain     time.Duration
	warned    map[string]bool
	noticed   map[string]bool // the keys of Run.Unread that were printed
	toldCause bool            // of the first failure of several passes
	ended     int             // runs
	unchecked []*Run          // the failures for which the scenarios of labrun check are due
}

// state is what there is to tell in between.
type state struct {
	done, total   int
	pass, passes  int
	elapsed, left time.Duration
	running       []running
}

type running struct {
	test string
	age  time.Duration
}

func newView(job *Job) *view {
	return &view{job: job, early: map[string]func(){}, failed: map[string]int{}, warned: map[string]bool{}, noticed: map[string]bool{}}
}

// write prints results, above what is drawn.
func (v *view) write(format string, args ...any) {
	v.job.Screen.Erase()
	fmt.Fprintf(v.job.Out, format, args...)
}

// warn prints a line on standard error, unless it has been printed before.
func (v *view) warn(text string) {
	if !v.warned[text] {
		v.warned[text] = true
		v.job.Screen.Erase()
		fmt.Fprintf(v.job.Err, "labrun: %s\n", text)
	}
}

// status shows what labrun is busy with. On a terminal, the next output replaces it.
func (v *view) status(text string) {
	if v.job.Screen.Draw(text); v.job.Screen == nil {
		fmt.Fprintf(v.job.Err, "labrun: %s\n", text)
	}
}

// add tells of a run, if it is worth telling.
func (v *view) add(run *Run) {
	for _, note := range run.Notes {
		v.warn(note)
	}
	if run.Failed() {
		if v.failed[run.Test] == 0 {
			v.order = append(v.order, run.Test)
		}
		v.failed[run.Test]++
	}
	if v.job.Count > 1 {
		// Details wait for the end, when it is known which run failed soonest.
		if v.job.Verbose {
			v.tell(run)
		} else if run.Failed() && v.failed[run.Test] <= mostAnnounced {
			v.write("%s: %s\n", v.heading(run), run.Failure.Text)
			v.tellFirstCause(run)
		}
		return
	}
	output, timed := run.Output, run.Timed // the engine drops them
	v.early[run.Test] = func() {
		run.Output, run.Timed = output, timed
		v.tell(run)
		run.Output, run.Timed = nil, nil
	}
	v.ended++
	isLast := v.ended == v.job.total() || (v.job.FailFast && len(v.order) > 0)
	if isLast && v.job.Checker != nil {
		return // close prints it, with the scenarios
	}
	for v.next < len(v.job.Tests) && v.early[v.job.Tests[v.next]] != nil {
		v.early[v.job.Tests[v.next]]()
		delete(v.early, v.job.Tests[v.next])
		v.next++
	}
}

// flush tells of what waits for a test that has not ended, and will not.
func (v *view) flush() {
	for _, test := range v.job.Tests {
		if tell := v.early[test]; tell != nil {
			tell()
		}
	}
}

// progress tells how far the job is.
func (v *view) progress(s state) {
	if v.job.Screen != nil {
		v.job.Screen.Draw(v.lines(s)...)
		return
	}
	if v.job.Count > 1 && s.elapsed >= v.plain+plainEvery && s.done < s.total {
		v.plain = s.elapsed
		fmt.Fprintf(v.job.Err, "labrun: %s\n", strings.Join(v.lines(s), "; "))
	}
}

// lines are how far the job is, what failed, and what runs now.
func (v *view) lines(s state) []string {
	noun := "test"
	if s.passes > 1 {
		noun = "run"
	}
	head := fmt.Sprintf("%d of %s done", s.done, layout.Count(s.total, noun))
	if s.passes > 1 {
		head += fmt.Sprintf(" (pass %d of %d)", s.pass, s.passes)
	}
	head += ", " + v.failures() + ", " + short(s.elapsed)
	if s.left >= 0 {
		head += ", about " + short(s.left) + " left"
	}
	var now []string
	for _, r := range s.running {
		now = append(now, fmt.Sprintf("%s %s", r.test, short(r.age)))
	}
	return []string{head, "running: " + strings.Join(now, ", ")}
}

func (v *view) failures() string {
	if len(v.order) == 0 {
		return "none failed"
	}
	tests := slices.Clone(v.order)
	slices.SortStableFunc(tests, func(a, b string) int { return v.failed[b] - v.failed[a] })
	var each []string
	n := 0
	for _, test := range tests {
		each = append(each, fmt.Sprintf("%s %d", strings.TrimPrefix(test, "Test"), v.failed[test]))
		n += v.failed[test]
	}
	return fmt.Sprintf("%d failed (%s)", n, strings.Join(each, ", "))
}

// close prints the results.
func (v *view) close(r *Report) {
	v.planCheck(r)
	v.flush()
	if v.job.Count > 1 && !v.job.Verbose {
		v.tellSoonest(r)
	}
	v.tellCheck()
	for _, row := range r.Rows() {
		if row.Skipped > 0 {
			v.warn(row.Test + " was skipped: it called t.Skip")
		}
	}
	var text strings.Builder
	if v.job.Count > 1 || r.Abandoned > 0 {
		r.table(&text)
	}
	if v.job.total() > 1 && (r.Skipped == 0 || r.Failed() > 1) {
		r.failures(&text, &v.explained)
	}
	v.unread(&text, "", r.Runs...)
	r.unnoticed(&text)
	r.listCheckTimeouts(&text)
	r.divergences(&text)
	r.suggestCheck(&text)
	if v.job.Real && (v.job.Count > 1 || r.Abandoned > 0 || r.Failed() > 0) {
		r.machine(&text)
	}
	if r.Abandoned > 0 {
		fmt.Fprintf(&text, "interrupted: %s abandoned, of %d\n", layout.Count(r.Abandoned, "run"), len(r.Runs)+r.Abandoned)
	}
	if r.Skipped > 0 {
		fmt.Fprintf(&text, "-failfast: %s left out\n", layout.Count(r.Skipped, "run"))
	}
	seconds := r.Wall.Seconds()
	switch {
	case r.Unsuccessful():
		fmt.Fprintf(&text, "FAIL\nFAIL\t%s\t%.3fs\nFAIL\n", v.job.Pkg, seconds)
	case r.Abandoned > 0:
	case v.job.GoTest == GoTestFollows:
		fmt.Fprintf(&text, "no test of %s failed in %s\n", v.job.Pkg, short(r.Wall))
	default:
		fmt.Fprintf(&text, "PASS\nok  \t%s\t%.3fs%s\n", v.job.Pkg, seconds, Remarks(r.Violations(), v.job.GoTest))
	}
	v.write("%s", text.String())
}

// Remarks returns the end of the last line of a successful command.
func Remarks(violations int, goTest GoTest) (text string) {
	if violations > 0 {
		text += fmt.Sprintf(" [but %s broke a rule of Raft; -strict makes that a failure]", layout.Count(violations, "run"))
	}
	if goTest == GoTestSkipped {
		text += " [go test has not run]"
	}
	return text
}
