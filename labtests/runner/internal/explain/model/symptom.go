package model

import (
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// Symptom is the kind of failure that a test reports. It limits which findings can be the cause.
type Symptom int

const (
	OtherSymptom Symptom = iota
	NoProgress           // no leader, or no agreement
	OutOfOrder           // applyCh skipped or repeated an index
	StateTooLarge
	WrongResult // a client of a service got a wrong value
	TooSlow
	TooManyRPCs
	WallTimeout // labrun stopped the test, which says nothing about what the test would have found
)

// symptoms match the failure texts of every year's tests and of the bundled tests.
var symptoms = []struct {
	kind Symptom
	text *regexp.Regexp
}{
	{WallTimeout, regexp.MustCompile(`did not end within \S+ of wall`)},
	{NoProgress, regexp.MustCompile(`failed to reach agreement|expected one leader, got none|no connected server became leader|only \d+ (decided|servers applied)`)},
	{OutOfOrder, regexp.MustCompile(`out of order|comes next`)},
	{StateTooLarge, regexp.MustCompile(`Log size too large|logs were not trimmed|RaftStateSize\(\)|Raft state of \d+ bytes`)},
	{WrongResult, regexp.MustCompile(`Get\(.*\): expected:|Get\(.*\) returned "|get wrong value|element .* in Append result|not linearizable|Wrong number of puts|" comes twice|` +
		`Wrong (value|version)|wrong (expecting|version)|value err|expected (Put|Get) to fail|puts on server|more than once|ErrMaybe|two clients acquired`)},
	{TooManyRPCs, regexp.MustCompile(`(?i)too many rpc|rpcs|rpc bytes`)},
	{TooSlow, regexp.MustCompile(`completed too slowly|operations took .*; the limit`)},
}

func SymptomOf(failure string) Symptom {
	for _, s := range symptoms {
		if s.text.MatchString(failure) {
			return s.kind
		}
	}
	return OtherSymptom
}

// Failure returns the test's own failure text, or "" if it passed.
func (r *Run) Failure() string {
	if !r.Failed() {
		return ""
	}
	for _, e := range r.Trace.Events[r.FailedAt:r.End] {
		if e.Kind == trace.Failure && e.Server == trace.None {
			return e.Text
		}
	}
	return ""
}

// LastWorked returns the position of the last sign of a working leader before the failure:
// a newly applied index, or a reply to a leader that has held its term for a while. An
// election problem before that position is over. It returns -1 if there is no such sign.
func (c *Cluster) LastWorked() int {
	last, highest, net := -1, uint64(0), NewLinks(c)
	for e, k := range c.History {
		switch net.Update(e); {
		case e.Kind == trace.Receive && e.Index > highest:
			last, highest = e.Pos, e.Index
		case e.Kind == trace.Reply && k.OfLeader() && k.HasReply() && k.Reply.Term == k.Request.Term:
			if r := c.Leaders[k.Request.Term]; r != nil && e.At-c.Trace.Events[r.Pos].At >= Overdue && net.reachesMajority(r.Leader) {
				last = e.Pos
			}
		}
	}
	return last
}

// IsRecent reports whether e is shortly before the failure, with no progress in between.
func (c *Cluster) IsRecent(e Step) bool {
	return e.Pos >= c.WorkedAt && c.Trace.Events[c.FailedAt].At-e.At <= TestWait
}

var (
	OutOfRange = regexp.MustCompile(`out of range|out of bounds`)
	IsNil      = regexp.MustCompile(`nil pointer|nil map`)
	ofRuntime  = regexp.MustCompile(`runtime error|fatal error|nil map|(closed|nil) channel|sync: |interface conversion`)
	inService  = regexp.MustCompile(` at (kv|shard|lock|rsm)[\w.-]*/[\w.-]+\.go:\d+( < \S+)*$`) // the labs' names; a Raft's directory may have any other
)

// Ending is how a failed test ended.
type Ending int

const (
	Reported Ending = iota // the test reported a failure
	hung                   // it was stopped
	Crashed                // by a panic
	Exited                 // the code under test has ended the process
)

func (r *Run) Ending() Ending {
	text := r.Trace.Events[r.FailedAt].Text
	switch {
	case strings.Contains(text, "not end"):
		return hung
	case strings.Contains(text, "panic: "), strings.HasPrefix(text, "fatal error: "):
		return Crashed
	case r.Trace.Events[r.FailedAt].Flag, r.EndedAt() != "":
		return Exited
	case r.hasTestEnd, r.outlivedFailure():
		return Reported
	}
	return Exited
}

// outlivedFailure reports whether a test without a recorded end kept running after its failure, and did not panic.
// labrun adds the message of an exit as the last event, so a failure that other events follow is the test's own.
func (r *Run) outlivedFailure() bool {
	if r.Output.PanicText != "" {
		return r.Output.TimedOut()
	}
	return r.FailedAt < r.End-1
}

// ProcessEnded reports whether the code under test panicked or exited.
func (r *Run) ProcessEnded() bool { return r.Ending() == Crashed || r.Ending() == Exited }

// EndedAt returns the recorded stack with which the code under test ended the process by the time of the failure, or "".
func (r *Run) EndedAt() (stack string) {
	if i := r.Recorded.end; i >= 0 && r.Trace.Lines[i].Before <= r.FailedAt+1 {
		stack = r.Trace.Lines[i].Stack
	}
	return stack
}

// PanicInService reports whether a panic or an exit is in the code above Raft. A panic without a
// location is in the test's own goroutine, which runs the clerks if there are any.
func (r *Run) PanicInService() bool {
	text := r.Trace.Events[r.FailedAt].Text
	if g, printed := r.Output.Panicking(); printed && g.Frames[0].OfService() {
		return true
	}
	inClerk := r.Clients && strings.HasPrefix(text, "panic: ") && !strings.Contains(text, ".go:")
	place, _, _ := strings.Cut(r.EndedAt(), " ")
	return inClerk || strings.Contains(place, "/") || inService.MatchString(text)
}

// MayBeAboutAnIndex reports whether a wrong index can explain the text of a crash. An accessor may panic with any text of its own.
func MayBeAboutAnIndex(text string) bool {
	return OutOfRange.MatchString(text) || !ofRuntime.MatchString(text)
}
