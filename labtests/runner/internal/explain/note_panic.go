package explain

import (
	"fmt"
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
)

var panicRule = Rule{
	ID: "panic", Title: "An index was out of range", Section: "§7, Figure 2 (AppendEntries 2)",
	Says:  "An index is checked against both ends of the log before it is used.",
	Check: "Can the index be below the snapshot or past the end of the log? Look at the line that the panic names.",
	Read:  pageSnapshots,
}

var (
	panicked  = note{panicRule, func(c *cluster, report report) { c.tellPanic(report, false) }}
	goneIndex = note{panicRule, func(c *cluster, report report) { c.tellPanic(report, true) }}
)

var processEnds = note{
	Rule{
		ID: "process-ends", Title: "The code panicked or exited", Section: "Figure 2 (Rules for Servers)",
		Says:  "A panic, log.Fatal or os.Exit ends the process, with all servers in it.",
		Check: "Look at the line that the message or the stack trace names.",
	}, lookForExits,
}

// serverPanicked is processEnds for the labs whose servers are processes.
var serverPanicked = note{processEnds.rule, func(c *cluster, report report) {
	where := ""
	if g, known := c.output.panicking(); known {
		where = fmt.Sprintf(" in %s (%s)", g.frames[0].function, g.frames[0].place)
	}
	report(step{c.bad, &c.t.Events[c.bad]}, nil, nil, "A server's process ended with %q%s. The test went on without that server, and then failed.", c.output.panicText, where)
}}

var (
	outOfRange = regexp.MustCompile(`out of range|out of bounds`)
	isNil      = regexp.MustCompile(`nil pointer|nil map`)
	inService  = regexp.MustCompile(` at (kv|shard|lock|rsm)[\w.-]*/[\w.-]+\.go:\d+$`) // the labs' names; a Raft's directory may have any other
)

// ending is how a failed test came to its end.
type ending int

const (
	judged  ending = iota // the test says what is wrong
	hung                  // it was stopped
	crashed               // by a panic
	exited                // the code under test has ended the process
)

func (c *cluster) ending() ending {
	text := c.t.Events[c.bad].Text
	switch {
	case strings.Contains(text, "not end"):
		return hung
	case strings.Contains(text, "panic: "), strings.HasPrefix(text, "fatal error: "):
		return crashed
	}
	for e := range c.steps {
		if e.Kind == trace.TestEnd {
			return judged
		}
	}
	return exited
}

// ofService reports whether a panic is in the code above Raft. A panic without a
// location is in the test's own goroutine, which runs the clerks if there are any.
func (c *cluster) ofService() bool {
	text := c.t.Events[c.bad].Text
	return inService.MatchString(text) || c.clients && strings.HasPrefix(text, "panic: ") && !strings.Contains(text, ".go:")
}

// deed is what a server did last before the process ended.
type deed struct {
	step
	server   int
	snapshot step // the latest that its log begins behind
}

// lastDeed prefers what was still going on at that moment.
func (c *cluster) lastDeed() (deed, bool) {
	type key struct {
		kind   trace.Kind
		server int
		number uint64
	}
	open := map[key]step{}      // requests that are handled, and calls of a server's methods
	snapshots := map[int]step{} // by server
	var last step
	service := c.ofService()
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		owner := Owner(e.Event)
		if strings.HasSuffix(e.Text, "Snapshot") && e.Kind == trace.Enter || e.Kind == trace.Receive && e.Flag {
			if old := snapshots[owner]; old.Event == nil || old.Index < e.Index {
				snapshots[owner] = e
			}
		}
		switch e.Kind {
		case trace.Handle:
			open[key{trace.Handle, owner, messageID(e)}] = e
		case trace.Reply:
			delete(open, key{trace.Handle, owner, messageID(e)})
		case trace.Enter:
			open[key{trace.Enter, owner, e.Last}] = e
		case trace.Leave, trace.Propose, trace.State:
			delete(open, key{trace.Enter, owner, e.Last})
		case trace.Kill:
			for k := range open {
				if k.server == owner {
					delete(open, k)
				}
			}
		case trace.Make:
			last = e
		case trace.Return:
			if e.Flag && owner >= 0 {
				last = e
			}
		case trace.Receive:
			if service {
				last = e
			}
		}
	}
	for _, e := range open {
		if last.Event == nil || e.At > last.At || e.At == last.At && (e.at > last.at || last.Kind != trace.Handle && last.Kind != trace.Enter) {
			last = e
		}
	}
	if last.Event == nil {
		return deed{}, false
	}
	owner := Owner(last.Event)
	return deed{last, owner, snapshots[owner]}, true
}

// deedWords says what a deed's server did.
func (c *cluster) deedWords(d deed) string {
	k := c.calls[messageID(d.step)]
	switch {
	case d.Kind == trace.Enter:
		return "was in " + called(d.Event)
	case d.Kind == trace.Receive:
		return fmt.Sprintf("had applied index %d", d.Index)
	case k == nil:
		return "was started"
	case d.Kind == trace.Handle && k.from < 0:
		return "began to handle a client's " + requestWords(k.request)
	case d.Kind == trace.Handle:
		return fmt.Sprintf("began to handle server %d's %s", k.from, requestWords(k.request))
	}
	return fmt.Sprintf("received server %d's reply to its %s", k.to, requestWords(k.request))
}

// behind tells of the snapshot that a server's log begins behind.
func (c *cluster) behind(d deed) (why string, witnesses []int) {
	if d.snapshot.Event == nil || d.snapshot.at == d.at {
		return "", nil
	}
	return fmt.Sprintf(" It has a snapshot up to index %d (%s).", d.snapshot.Index, c.when(d.snapshot.at)), []int{d.snapshot.at}
}

// tellPanic is for an index that is not in a log. With gone it speaks only where the
// message names one that is in a snapshot: that happens with every other server in order.
func (c *cluster) tellPanic(report report, gone bool) {
	if c.bad < 0 || c.panicExplained() || c.ending() != crashed || c.ofService() || !outOfRange.MatchString(c.t.Events[c.bad].Text) {
		return
	}
	d, known := c.lastDeed()
	if !known {
		return
	}
	why, witnesses := c.behind(d)
	if k := c.calls[messageID(d.step)]; k != nil && plain(k.request) && k.request.Type == trace.AppendEntries && d.snapshot.Event != nil && k.request.Index < d.snapshot.Index {
		why += fmt.Sprintf(" prevLogIndex %d is inside that snapshot. Such a request is valid, and the handler must expect it.", k.request.Index)
	} else if gone {
		return
	}
	if index, negative := c.output.indexBelowZero(); negative && !negativeIndex.MatchString(c.failure()) {
		why += fmt.Sprintf(" The index was %d.", index)
	}
	report(d.step, []int{d.server}, witnesses, "The test ended with %q. Just before that, at %s, server %d %s.%s", c.failure(), c.when(d.at), d.server, c.deedWords(d), why, c.panicAdvice(d))
}

// negativeIndex matches a panic at an index below 0.
var negativeIndex = regexp.MustCompile(`\[:?-\d+`)

// panicAdvice fits the panic rule to the index, and to whether the server has a snapshot.
func (c *cluster) panicAdvice(d deed) adjustment {
	return func(r *Rule) {
		if d.snapshot.Event != nil || c.server(d.server).installed > 0 {
			return
		}
		r.Section, r.Read = "§5.3, Figure 2 (AppendEntries 2)", pageBackingUp
		r.Check = "Did nextIndex fall below 1, or is prevLogIndex or nextIndex past the end of the log? Look at the line that the panic names."
		if negativeIndex.MatchString(c.failure() + c.output.panicText) {
			r.Check = "The index is negative. Did nextIndex fall below 1? Look at the line that the panic names."
		}
	}
}

func lookForExits(c *cluster, report report) {
	if c.bad < 0 || c.panicExplained() {
		return
	}
	text, how := c.t.Events[c.bad].Text, c.ending()
	if how != exited && how != crashed || how == crashed && outOfRange.MatchString(text) && !c.ofService() {
		return
	}
	d, known := c.lastDeed()
	if !known {
		return
	}
	why, witnesses := "", []int(nil)
	switch {
	case isNil.MatchString(text):
		why = " Look for a field that is set after the goroutines start, a map that was never made, or the reply of a failed call."
	case !c.ofService():
		why, witnesses = c.behind(d)
	}
	report(d.step, []int{d.server}, witnesses, "The test ended with %q. Just before that, at %s, server %d %s.%s", text, c.when(d.at), d.server, c.deedWords(d), why)
}
