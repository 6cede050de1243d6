// Package report writes findings as text.
package report

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
	"pontoon.dev/labrun/internal/layout"
)

// clockFormat is how etcd writes times into its log.
const clockFormat = "2006-01-02T15:04:05.000Z"

// Names maps a service's server numbers to its member IDs, and gives the time. It is empty for a lab test.
func Names(t *trace.Trace) string {
	var names []string
	known := map[int]bool{}
	for i := range t.Events {
		if e := &t.Events[i]; e.Kind == trace.Name && !known[e.Server] {
			known[e.Server] = true
			names = append(names, fmt.Sprintf("server %d is %x", e.Server, e.Digest))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("In this trace, %s. Time 0 s is %s.", strings.Join(names, ", "), t.Begin.Format(clockFormat))
}

// View says which events of a finding to show.
type View struct {
	// Around, if not 0: every event so long before and after, instead of the
	// finding's Context.
	Around time.Duration
	// Servers, if not nil: those of these servers instead of the finding's.
	Servers []int
	// Embedded leaves out the test's failure and the notices of Unread, which the caller prints.
	Embedded bool
	// Facts are the results of experiments.
	Facts []string
	// Note says which part of the trace was not checked. Partial is true if the caller prints notices of Unread.
	Note    string
	Partial bool
	// RaftCleared leaves out what concerns Raft, because the test fails in the same way on a correct one.
	RaftCleared bool
}

// IsCause reports whether f may be called the cause of a failure: a proven violation that is tied to
// it, a lock that can never be released, or the panic or exit that ended the test.
func IsCause(f finding.Finding) bool {
	proven := !f.Suspicion || f.Blocks
	return (proven && !f.Harmless) || f.Rule.Is(hints.Panic, hints.ProcessEnds)
}

// Headline returns the line that names a finding as the result of t, without its time.
func Headline(t *trace.Trace, f finding.Finding) string {
	label := "Violation"
	switch {
	case f.Rule.ID == hints.LeaderLost.ID:
		label = "Outage"
	case IsCause(f) && Failure(t) != "":
		label = "Cause"
	case f.Suspicion:
		label = "Observation"
	}
	return fmt.Sprintf("%s: %s (%s)", label, f.Rule.Title, f.Rule.ID)
}

// when returns the time of a finding. The event of a panic or an exit is only its server's last action.
func when(t *trace.Trace, f finding.Finding) string {
	if n := slices.IndexFunc(t.Events[f.At:], func(e trace.Event) bool { return e.Kind == trace.Failure }); n >= 0 && f.Rule.Is(hints.Panic, hints.ProcessEnds) {
		return failureTime(t, f.At+n)
	}
	return phrase.Clock(cmp.Or(f.Time, t.Events[f.At].At))
}

// failureTime prefers the line that ended the process, because its Failure has only the time of the previous event.
func failureTime(t *trace.Trace, at int) string {
	if end := model.EndOf(t); end >= 0 && t.Lines[end].Before <= at {
		return phrase.Clock(max(t.Lines[end].At, t.Events[at].At))
	}
	return phrase.Clock(t.Events[at].At)
}

// WriteView writes the findings of t: the first one with the events that v asks for, and the others briefly.
func WriteView(w io.Writer, t *trace.Trace, f []finding.Finding, v View) error {
	out := newWriter(w, t, v)
	if names := Names(t); names != "" {
		out.wrap("", names)
		out.line("")
	}
	if failure := Failure(t); failure != "" && !v.Embedded {
		out.wrap("", failure)
		out.line("")
	}
	out.unchecked(v)
	if len(f) == 0 || f[0].Harmless {
		out.nothing(len(f) > 0, v)
		out.sections("", source.LastState(t, model.HasService(t))...)
		out.others(f)
	} else {
		out.finding(f[0], v, !slices.ContainsFunc(f, func(f finding.Finding) bool { return !f.Suspicion && f.Rule.Read != finding.PageServices }))
		out.others(f[1:])
	}
	out.sections("", source.Misuses(t))
	if len(f) == 0 || !IsCause(f[0]) {
		out.sections("", source.LongestHold(t))
	}
	for _, fact := range v.Facts {
		out.line("")
		out.wrap("", fact)
	}
	return out.Flush()
}

type writer struct {
	*bufio.Writer
	t     *trace.Trace
	rules string // the rules that were checked, in words
}

const allRules, someRules = "Raft's rules", "the rules that were checked"

func newWriter(w io.Writer, t *trace.Trace, v View) *writer {
	if v.Partial || v.Note != "" || t.Full {
		return &writer{bufio.NewWriter(w), t, someRules}
	}
	return &writer{bufio.NewWriter(w), t, allRules}
}

func (w *writer) line(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func (w *writer) end() string {
	if n := len(w.t.Events); n > 0 {
		return phrase.Clock(w.t.Events[n-1].At)
	}
	return phrase.Clock(0)
}

// Failure returns the test's own failure as a sentence, or "". Its text may be recorded after the test's end.
func Failure(t *trace.Trace) string {
	name, ended := "The test", ""
	for i := range t.Events {
		switch e := &t.Events[i]; {
		case e.Kind == trace.TestStart && ended != "":
			return ended + "."
		case e.Kind == trace.TestStart && e.Text != "":
			name = e.Text
		case e.Kind == trace.Failure && e.Server == trace.None:
			return cmp.Or(ended, name+" failed at "+failureTime(t, i)) + ": " + phrase.Sentence(e.Text)
		case e.Kind == trace.TestEnd && !e.Flag:
			ended = name + " failed at " + phrase.Clock(e.At)
		}
	}
	return phrase.Sentence(ended)
}

// nothing reports that there is no cause to name. Violations is true if harmless ones follow.
func (w *writer) nothing(violations bool, v View) {
	if len(w.t.Events) == 0 {
		w.line("The trace is empty: nothing was recorded.")
		return
	}
	failure, text := Failure(w.t), ""
	switch {
	case model.SymptomOf(failure) == model.WallTimeout:
		w.wrap("", "The test was stopped at its wall-clock timeout, so the trace cannot show a cause. If it was still making progress, use a longer -timeout.")
		return
	case !slices.ContainsFunc(w.t.Events, showsRaft):
		w.line("No Raft server ran in this test.")
		return
	case v.RaftCleared:
		w.wrap("", v.noCause())
		return
	case failure != "":
		text = v.noCause() + " "
	}
	if !violations {
		text += fmt.Sprintf("The trace shows no violation of %s in %s.", w.rules, w.end())
	}
	w.wrap("", text)
	if failure != "" && w.raftWorks() {
		w.wrap("", "Raft applied the last command that it accepted.")
	} else if failure != "" && !slices.ContainsFunc(w.t.Events, isFromPontoon) {
		w.line("A trace shows only what the test provoked. To test the rules one at a time, run: labrun check")
	}
}

// noCause is the headline if no finding fits the failure. In labrun test an experiment may still find the cause,
// even after the report has been printed.
func (v View) noCause() string {
	if v.Embedded {
		return "The trace alone does not show the cause."
	}
	return "No explanation found."
}

// showsRaft reports whether an event shows that a Raft server ran.
func showsRaft(e trace.Event) bool {
	switch e.Kind {
	case trace.State, trace.Propose:
		return true
	case trace.Send:
		return e.Message != nil && decode.IsRaft(e.Message)
	}
	return decode.IsStart(e.Kind) || decode.IsInternal(e.Kind)
}

// isFromPontoon reports whether a server has recorded the event itself, as only Pontoon's Raft does.
func isFromPontoon(e trace.Event) bool {
	return decode.IsInternal(e.Kind) || (e.Kind == trace.Make && e.Flag)
}

// raftWorks reports whether the test is of a service, and Raft applied the last command that Start accepted.
func (w *writer) raftWorks() bool {
	applied := false
	var last *trace.Event
	for i := range w.t.Events {
		switch e := &w.t.Events[i]; {
		case e.Kind == trace.Propose && e.Flag:
			last, applied = e, false
		case e.Kind == trace.Receive && last != nil && e.Group == last.Group && e.Index == last.Index:
			applied = true
		}
	}
	return model.HasService(w.t) && applied
}

// unchecked says what was not checked, and why. It precedes every verdict.
func (w *writer) unchecked(v View) {
	notices := strings.FieldsFunc(v.Note, func(r rune) bool { return r == '\n' })
	if !v.Embedded {
		notices = append(notices, slices.Sorted(maps.Values(Unread(w.t)))...)
	}
	if w.t.Full {
		notices = append(notices, "The recording reached its size limit at "+w.end()+", before the test ended. Later events are missing.")
	}
	for _, notice := range notices {
		if strings.Contains(notice, ": labrun explain ") { // a command stays in one piece
			w.line("%s", notice)
		} else {
			w.wrap("", notice)
		}
		w.rules = someRules
	}
}

// finding writes the headline in full. Sound is true if no rule of Raft was violated.
func (w *writer) finding(f finding.Finding, v View, sound bool) {
	w.wrap("", fmt.Sprintf("%s, at %s.", Headline(w.t, f), when(w.t, f)))
	if sound && f.Rule.ID == hints.LeaderLost.ID && w.rules == allRules {
		w.line("No rule of Raft was violated.")
	} else if sound && f.Rule.Read == finding.PageServices && slices.ContainsFunc(w.t.Events, showsRaft) {
		w.line("The trace shows no violation of %s.", w.rules)
	}
	w.line("")
	w.wrap("  ", "What happened: "+f.Because)
	w.sections("  ", f.Sections...)
	w.line("")
	w.events(f, v)
	if delay := source.Delay(w.t, f.At); delay != "" {
		w.wrap("  ", delay)
		w.line("")
	}
	if len(f.Lines.Lines) > 0 {
		w.section("  ", f.Lines)
		w.line("")
	}
	if !f.Suspicion { // an observation breaks no rule
		w.wrap("", fmt.Sprintf("Rule: %s See %s of the paper.", f.Rule.Says, f.Rule.Section))
	}
	w.line("Usual causes: %s", f.Rule.Guide())
}

// others writes the remaining findings briefly, under a heading for each kind.
func (w *writer) others(rest []finding.Finding) {
	before := ""
	for _, f := range rest {
		heading := "Also found:"
		if f.Fatal {
			heading = "How the test ended:"
		} else if f.Harmless {
			heading = "Also found, but not tied to this failure:"
		}
		if heading != before {
			w.line("")
			w.line("%s", heading)
		}
		before = heading
		w.wrap("  ", fmt.Sprintf("%s  %s (%s): %s", when(w.t, f), f.Rule.Title, f.Rule.ID, f.Because))
		w.sections("    ", f.Sections...)
		w.rows("    ", f.Lines.Lines)
	}
}

func (w *writer) sections(indent string, all ...finding.Section) {
	for _, section := range all {
		if len(section.Lines) > 0 {
			w.line("")
			w.section(indent, section)
		}
	}
}

func (w *writer) section(indent string, section finding.Section) {
	if section.Title != "" {
		w.wrap(indent, section.Title)
	}
	w.rows(indent+"  ", section.Lines)
}

// rows writes the lines of a section. What does not fit in one is indented further.
func (w *writer) rows(indent string, rows []string) {
	for _, row := range rows {
		indent := indent + row[:len(row)-len(strings.TrimLeft(row, " "))]
		for i, line := range layout.Wrap(row, "", "", wide-len(indent)-4) {
			w.line("%s%s%s", indent, strings.Repeat(" ", 4*min(i, 1)), line)
		}
	}
}

// The widths of a line, and of one of two columns.
const (
	wide   = 110
	column = 46
)

// wrap writes text with indent before each line.
func (w *writer) wrap(indent, text string) {
	for _, line := range layout.Wrap(text, "", "", wide-len(indent)) {
		w.line("%s%s", indent, line)
	}
}

// Unread returns a notice for each reason why rules were not checked in t. The keys
// identify the reasons, so that the notices of several traces can be merged.
func Unread(t *trace.Trace) map[string]string {
	notices := map[string]string{}
	for _, g := range model.Groups(t) {
		for _, r := range model.Runs(g.Trace) {
			r.Decoded.Unchecked(r.Indexes, func(key, notice string) { notices[key] = cmp.Or(notices[key], notice) })
		}
	}
	return notices
}
