package hints

import (
	"fmt"
	"regexp"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var panicRule = finding.Rule{
	ID: "panic", Title: "An index was out of range", Section: "§7, Figure 2 (AppendEntries 2)",
	Says:  "An index is checked against both ends of the log before it is used.",
	Check: "Can the index be below the snapshot or past the end of the log? Look at the line that the panic names.",
	Read:  finding.PageSnapshots,
}

var (
	panicked  = Hint{panicRule, func(c *model.Cluster, report model.Report) { reportPanic(c, report, false) }}
	goneIndex = Hint{panicRule, func(c *model.Cluster, report model.Report) { reportPanic(c, report, true) }}
)

var ProcessEnds = Hint{
	finding.Rule{
		ID: "process-ends", Title: "The code panicked or exited", Section: "Figure 2 (Rules for Servers)",
		Says:  "A panic, log.Fatal or os.Exit ends the process, with all servers in it.",
		Check: "Look at the line that the message or the stack trace names.",
	}, lookForExits,
}

// serverPanicked is processEnds for the labs whose servers are processes.
var serverPanicked = Hint{ProcessEnds.Rule, func(c *model.Cluster, report model.Report) {
	where := ""
	if g, known := c.Output.Panicking(); known {
		where = fmt.Sprintf(" in %s (%s)", g.Frames[0].Function, g.Frames[0].Place)
	}
	report(model.Step{Pos: c.FailedAt, Event: &c.Trace.Events[c.FailedAt]}, nil, nil, "A server's process ended with %q%s. The test went on without that server, and then failed.", c.Output.PanicText, where)
}}

// describeAction says what a deed's server did.
func describeAction(c *model.Cluster, d model.Action) string {
	k := c.Calls[model.MessageID(d.Step)]
	switch {
	case d.Kind == trace.Enter:
		return "was in " + phrase.MethodCall(d.Event)
	case d.Kind == trace.Receive:
		return fmt.Sprintf("had applied index %d", d.Index)
	case k == nil:
		return "was started"
	case d.Kind == trace.Handle && k.From < 0:
		return "began to handle a client's " + phrase.RequestFields(k.Request)
	case d.Kind == trace.Handle:
		return fmt.Sprintf("began to handle server %d's %s", k.From, phrase.RequestFields(k.Request))
	}
	return fmt.Sprintf("received server %d's reply to its %s", k.To, phrase.RequestFields(k.Request))
}

// describeSnapshot tells of the snapshot that a server's log begins behind.
func describeSnapshot(c *model.Cluster, d model.Action) (why string, witnesses []int) {
	if d.Snapshot.Event == nil || d.Snapshot.Pos == d.Pos {
		return "", nil
	}
	return fmt.Sprintf(" It has a snapshot up to index %d (%s).", d.Snapshot.Index, c.When(d.Snapshot.Pos)), []int{d.Snapshot.Pos}
}

// reportPanic is for an index that is not in a log. With gone it speaks only where the
// message names one that is in a snapshot: that happens with every other server in order.
func reportPanic(c *model.Cluster, report model.Report, gone bool) {
	if c.FailedAt < 0 || panicExplained(c) || c.Ending() != model.Crashed || c.PanicInService() || !model.OutOfRange.MatchString(c.Trace.Events[c.FailedAt].Text) {
		return
	}
	d, known := c.LastAction()
	if !known {
		return
	}
	why, witnesses := describeSnapshot(c, d)
	if k := c.Calls[model.MessageID(d.Step)]; k != nil && decode.Readable(k.Request) && k.Request.Type == trace.AppendEntries && d.Snapshot.Event != nil && k.Request.Index < d.Snapshot.Index {
		why += fmt.Sprintf(" prevLogIndex %d is inside that snapshot. Such a request is valid, and the handler must expect it.", k.Request.Index)
	} else if gone {
		return
	}
	if index, negative := c.Output.IndexBelowZero(); negative && !negativeIndex.MatchString(c.Failure()) {
		why += fmt.Sprintf(" The index was %d.", index)
	}
	report(d.Step, []int{d.Server}, witnesses, "The test ended with %q. Just before that, at %s, server %d %s.%s", c.Failure(), c.When(d.Pos), d.Server, describeAction(c, d), why, panicAdvice(c, d))
}

// negativeIndex matches a panic at an index below 0.
var negativeIndex = regexp.MustCompile(`\[:?-\d+`)

// panicAdvice fits the panic rule to the index, and to whether the server has a snapshot.
func panicAdvice(c *model.Cluster, d model.Action) finding.Adjustment {
	return func(r *finding.Rule) {
		if d.Snapshot.Event != nil || c.Server(d.Server).Installed > 0 {
			return
		}
		r.Section, r.Read = "§5.3, Figure 2 (AppendEntries 2)", finding.PageBackingUp
		r.Check = "Did nextIndex fall below 1, or is prevLogIndex or nextIndex past the end of the log? Look at the line that the panic names."
		if negativeIndex.MatchString(c.Failure() + c.Output.PanicText) {
			r.Check = "The index is negative. Did nextIndex fall below 1? Look at the line that the panic names."
		}
	}
}

func lookForExits(c *model.Cluster, report model.Report) {
	if c.FailedAt < 0 || panicExplained(c) {
		return
	}
	text, how := c.Trace.Events[c.FailedAt].Text, c.Ending()
	if how != model.Exited && how != model.Crashed || how == model.Crashed && model.OutOfRange.MatchString(text) && !c.PanicInService() {
		return
	}
	d, known := c.LastAction()
	if !known {
		return
	}
	why, witnesses := "", []int(nil)
	switch {
	case model.IsNil.MatchString(text):
		why = " Look for a field that is set after the goroutines start, a map that was never made, or the reply of a failed call."
	case !c.PanicInService():
		why, witnesses = describeSnapshot(c, d)
	}
	report(d.Step, []int{d.Server}, witnesses, "The test ended with %q. Just before that, at %s, server %d %s.%s", text, c.When(d.Pos), d.Server, describeAction(c, d), why)
}
