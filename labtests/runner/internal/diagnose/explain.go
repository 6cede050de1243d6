package diagnose

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/tracefile"
)

// briefLines is the room for an explanation on the screen. With the test's message and the files, a failure
// then fits into 25 lines.
const briefLines = 13

// condensedLines is that room if the findings of labrun check share the screen.
const condensedLines = 9

// reading is a trace, or a part of a long one, with its findings.
type reading struct {
	trace *trace.Trace
	found []explain.Finding
	part  string // which part it is, or ""
	note  string // says that in a sentence
}

// read explains the trace at a path. First is its beginning if that has been read already. Of a long trace it
// reads the end, where the failure is. Raft's rules need all earlier messages, so they are checked at the beginning.
func (t *Tracer) read(path string, first *trace.Trace, o explain.Options) (*reading, error) {
	if first == nil {
		var err error
		if first, _, err = tracefile.ReadFirst(path, t.most); err != nil {
			return nil, err
		}
	}
	head := &reading{trace: first, found: Findings(first, o)}
	if explain.Failure(first) != "" || len(first.Events) < t.most {
		return head, nil
	}
	until := first.Events[len(first.Events)-1].At.Seconds()
	head.part, head.note = "the beginning", fmt.Sprintf("The trace is long, so Raft's rules were checked only up to %.4f s.", until)
	if trace.CheckLength(path) == nil {
		head.note += "\nTo check all of it: " + passes.ExplainCommand(path)
	}
	t.outlining.Lock()
	defer t.outlining.Unlock()
	if t.ctx.Err() != nil {
		return head, nil
	}
	last, err := tracefile.ReadLast(path, t.most/2)
	if err != nil || t.ctx.Err() != nil {
		return head, nil // even its outline is too long, or the user does not want to wait
	}
	o.Outlined = true
	tail := &reading{last, Findings(last, o), "the end", head.note}
	if len(head.found) == 0 || o.RaftCleared {
		return tail, nil
	}
	if len(tail.found) == 0 || tail.found[0].Harmless {
		return head, nil
	}
	tail.note = fmt.Sprintf("Also found at the beginning: %s (%s). %s", head.found[0].Rule.Title, head.found[0].Rule.ID, tail.note)
	return tail, nil
}

// explain looks for what went wrong in a failed run's trace.
func (t *Tracer) explain(run *passes.Run) {
	recorded, _, err := tracefile.ReadFirst(run.Trace, t.most)
	if err != nil {
		run.Explained = []string{fmt.Sprintf("its trace could not be read: %v", err)}
		return
	}
	if n := len(recorded.Events); n > 0 {
		run.Reached = recorded.Events[n-1].At
	}
	soonest := t.isSoonest(run)
	if soonest {
		recorded = t.replay(run, recorded)
	}
	run.Unread = explain.Unread(recorded)
	r, _ := t.read(run.Trace, recorded, explain.Options{Output: string(run.Output)}) // it has been read
	t.describe(run, r, false)
	if soonest {
		t.subjects.Store(run.Base(), newSubject(r.trace, r.found))
	}
	if t.pages.Add(1) <= mostPages || soonest {
		t.writePage(run, r)
	}
}

// locateViolation finds the lines behind the rule that a passing run broke.
func (t *Tracer) locateViolation(run *passes.Run) {
	recorded, _, err := tracefile.ReadFirst(run.Trace, t.most)
	if err != nil {
		return // the finding stands without them
	}
	if found := explain.Of(t.replay(run, recorded)); len(found) > 0 && !found[0].Suspicion {
		run.Finding = sentence(found[0])
		run.FindingLines = found[0].Brief
		if len(run.FindingLines) == 0 {
			run.FindingLines = found[0].Lines.Lines
		}
	}
}

// writePage writes the timeline of a run next to its trace.
func (t *Tracer) writePage(run *passes.Run, r *reading) {
	title := strings.TrimSuffix(fmt.Sprintf("%s, pass %d, %s, %s", run.Test, run.Pass, t.title, r.part), ", ")
	page := strings.TrimSuffix(run.Trace, filepath.Ext(run.Trace)) + ".html"
	if err := WritePage(page, r.trace, r.found, title); err == nil {
		run.Page = page
	}
}

// describe sets the short and the full explanation of a run.
func (t *Tracer) describe(run *passes.Run, r *reading, raftCleared bool) {
	if raftCleared {
		run.Finding, run.Cause = "", ""
	}
	if len(r.found) > 0 && !r.found[0].Harmless {
		run.Finding, run.Cause = sentence(r.found[0]), explain.Headline(r.trace, r.found[0])
		if explain.IsCause(r.found[0]) {
			run.Blame = "" // load breaks no rule, and causes no panic
		}
	}
	view := explain.View{Embedded: true, Facts: run.Experiments, RaftCleared: raftCleared, Note: r.note, Partial: len(run.Unread) > 0}
	var text bytes.Buffer
	_ = explain.WriteView(&text, r.trace, r.found, view) // a buffer does not fail
	run.Report = strings.Split(strings.TrimRight(text.String(), "\n"), "\n")
	run.Explained = explain.Brief(r.trace, r.found, view, briefLines)
	run.Condensed = explain.Brief(r.trace, r.found, view, condensedLines)
	run.Rules, run.Places = nil, nil
	if len(r.found) > 0 {
		run.Places = r.found[0].Lines.Places
	}
	for _, f := range r.found {
		run.Rules = append(run.Rules, f.Rule.ID)
	}
	t.noteDeadlock(run, r.found)
}

// isSoonest reports whether no earlier run failed sooner in the same way. The report shows that run.
func (t *Tracer) isSoonest(run *passes.Run) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if before, known := t.soonest[run.Kind()]; known && before <= run.FailedAfter() {
		return false
	}
	if t.soonest == nil {
		t.soonest = map[string]time.Duration{}
	}
	t.soonest[run.Kind()] = run.FailedAfter()
	return true
}
