package checkcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/diagnose"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/source"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/tracefile"
)

// mostEvents limits the part of a trace that a page is made from.
const mostEvents = 150_000

// quietEvents limits it for labrun test, which needs only the step under test and has little time.
const quietEvents = 30_000

// record repeats the run of each finding with tracing, and keeps its log, trace and timeline
// page. Tracing only these runs keeps the others cheap.
func (r *runner) record(ctx context.Context, findings []*Finding, keeper *passes.Keeper) {
	r.replay(ctx, findings, keeper)
	for _, f := range findings {
		switch {
		case f.Trace == "" || ctx.Err() != nil || r.budget.spent():
		case r.quiet:
			_, _, _ = f.readLines(quietEvents) // the finding stands without them
		default:
			r.addPage(f, strings.TrimSuffix(f.Trace, trace.Extension)+"-"+f.ID)
		}
	}
	for _, f := range findings {
		r.noteDelays(ctx, f)
	}
}

// addPage writes the timeline of a finding to a path that has no extension yet.
func (r *runner) addPage(f *Finding, path string) {
	if err := f.writePage(path+".html", r.binary.Label); err != nil {
		fmt.Fprintf(os.Stderr, "labrun: the page of %s was not written: %v\n", f.Scenario, err)
		return
	}
	f.Page = path + ".html"
}

// replay repeats the run of each finding with tracing, and gives it the log and the trace if it shows the fault again.
func (r *runner) replay(ctx context.Context, findings []*Finding, keeper *passes.Keeper) {
	b, seeds := &batch{runner: r, keeper: keeper}, map[string][]uint64{}
	r.done, r.total, r.unit = 0, 0, "replays of findings"
	for _, f := range findings {
		if seeds[f.Scenario] == nil {
			b.scenarios = append(b.scenarios, f.shown.scenario)
			b.kept = f.shown.kept // only a random schedule has it, and each is recorded alone
		}
		if !slices.Contains(seeds[f.Scenario], f.Seed) {
			seeds[f.Scenario] = append(seeds[f.Scenario], f.Seed)
			r.total++
		}
	}
	repeated := b.do(ctx, seeds)
	for _, f := range findings {
		again, fault := f.repetition(repeated)
		if again == nil || ctx.Err() != nil || r.budget.spent() {
			continue // a Raft that a seed does not control may behave differently this time
		}
		f.Log, f.Trace, f.isRepeatable = again.run.Log, again.run.Trace, true
		f.fault.Text = fault.Text
		if first := again.firstFault(); first != nil && first.traced && !first.isLike(fault) {
			f.cause = first.Invariant // some rules need the recorded lines
			f.Details = append(slices.Clip(f.Details), first.asDetailOf(fault))
		}
	}
}

// repetition returns the run among some that has repeated a finding, and its observation. It returns nil if there is none.
func (f *Finding) repetition(results []*result) (*result, observation) {
	for _, again := range results {
		i := slices.IndexFunc(again.observations, f.fault.isLike)
		if again.scenario == f.shown.scenario && again.seed == f.Seed && i >= 0 {
			return again, again.observations[i]
		}
	}
	return nil, observation{}
}

// keepTrace moves the trace of a run out of its directory. It returns the new path, or "".
func keepTrace(dir string, keeper *passes.Keeper, run *passes.Run) string {
	file := traceFile(dir)
	if file == "" {
		return ""
	}
	path := keeper.Path(run.Base() + trace.Extension)
	if path == "" {
		return "" // the keeper has said why
	}
	err := trace.Trim(file)
	var data []byte
	if err == nil {
		data, err = os.ReadFile(file)
	}
	if err == nil {
		err = os.WriteFile(path, data, 0o666) // -out may be on another file system
	}
	if err == nil && run.Failed() && !run.Ended {
		err = trace.AddFailure(path, run.Failure.Text, time.Time{})
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "labrun: the trace of %s was not kept: %v\n", run.Test, err)
		return ""
	}
	return path
}

// writePage writes the timeline with this finding alone. The rules of labrun explain are not
// applied to a scenario, because they assume the lab's network, which never repeats a request.
func (f *Finding) writePage(path, raft string) error {
	recorded, found, err := f.readLines(mostEvents)
	if err != nil {
		return err
	}
	title := fmt.Sprintf("scenario %s, %s", f.Scenario, raft)
	return diagnose.WritePage(path, recorded, []explain.Finding{found}, title)
}

// readLines sets the finding's lines from its trace. It returns the trace, and the finding in the terms of the trace.
func (f *Finding) readLines(events int) (*trace.Trace, explain.Finding, error) {
	recorded, more, err := tracefile.ReadFirst(f.Trace, events)
	if err != nil {
		return nil, explain.Finding{}, err
	}
	if found, ok := f.readViolation(recorded); ok {
		return recorded, found, nil
	}
	at := slices.IndexFunc(recorded.Events, func(e trace.Event) bool { return e.Kind == trace.Failure && e.Text == f.fault.Text })
	step := f.stepUnderTest()
	if at < 0 {
		step.Waited = step.Waited || more // the lines before the fault were not read
		step.Delivered = false
		step.LeftTerm = false
		at = len(recorded.Events) - 1
	}
	if sent := f.offendingSend(recorded.Events); sent >= 0 {
		at = sent
		step.Call = recorded.Events[sent].Message.ID
		step.From = min(step.From, recorded.Events[sent].At)
	}
	f.locate(source.PlaceOf(recorded, at, step))
	if f.crashed() && model.MayBeAboutAnIndex(f.fault.Text) {
		f.place = f.place.AfterStrayIndex(recorded)
	}
	rule := cmp.Or(f.Violated, ruleRecord(f.shown.scenario.Rule))
	found := explain.Finding{Rule: explain.Rule{ID: rule.ID, Title: "labrun check: " + rule.ID, Section: rule.Source, Says: rule.Text}, At: at, Because: f.Seen}
	found.Lines, f.keyLine = source.OfStep(recorded, at, step)
	f.delayed = slices.ContainsFunc(recorded.Lines, func(l trace.Line) bool { return l.Kind == trace.LineDelay })
	f.Lines, f.places = found.Lines.Lines, found.Lines.Places
	return recorded, found, nil
}

// readViolation is readLines for a finding that a rule of labrun explain has made.
func (f *Finding) readViolation(recorded *trace.Trace) (explain.Finding, bool) {
	if !f.fault.traced {
		return explain.Finding{}, false
	}
	found := slices.DeleteFunc(explain.Violations(recorded), func(v explain.Finding) bool { return v.Rule.ID != f.ID })
	if len(found) == 0 {
		return explain.Finding{}, false
	}
	source.Attach(recorded, found)
	f.Seen, f.facts.Brief = found[0].Because, found[0].Rule.Title+"." // the lines can add to both
	f.Lines, f.places = found[0].Lines.Lines, found[0].Lines.Places
	f.locate(source.PlaceOf(recorded, slices.Max(append(found[0].Evidence, found[0].At)), f.stepUnderTest()))
	return found[0], true
}
