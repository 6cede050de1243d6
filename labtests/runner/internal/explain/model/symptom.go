package model

import (
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// symptom is the kind of failure that a test reports. It limits which findings can be the cause.
type symptom int

const (
	OtherSymptom symptom = iota
	NoProgress           // no leader, or no agreement
	OutOfOrder           // applyCh skipped or repeated an index
	StateTooLarge
	WrongResult // a client of a service got a wrong value
	TooSlow
	WallTimeout // labrun stopped the test, which says nothing about what the test would have found
)

// symptoms match the failure texts of every year's tests and of the bundled tests.
var symptoms = []struct {
	kind symptom
	text *regexp.Regexp
}{
	{WallTimeout, regexp.MustCompile(`did not end within \S+ of wall`)},
	{NoProgress, regexp.MustCompile(`failed to reach agreement|expected one leader, got none|no connected server became leader|only \d+ (decided|servers applied)`)},
	{OutOfOrder, regexp.MustCompile(`out of order|comes next`)},
	{StateTooLarge, regexp.MustCompile(`Log size too large|logs were not trimmed|RaftStateSize\(\)|Raft state of \d+ bytes`)},
	{WrongResult, regexp.MustCompile(`Get\(.*\): expected:|Get\(.*\) returned "|get wrong value|element .* in Append result|not linearizable|Wrong number of puts|" comes twice`)},
	{TooSlow, regexp.MustCompile(`completed too slowly|operations took .*; the limit`)},
}

func SymptomOf(failure string) symptom {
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
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		net.Update(e)
		switch k := c.Calls[MessageID(e)]; {
		case e.Kind == trace.Receive && e.Index > highest:
			last, highest = e.Pos, e.Index
		case e.Kind == trace.Reply && k != nil && k.HasReply() && decode.FromLeader(k.Request) && k.Reply.Term == k.Request.Term:
			if r := c.Leaders[k.Request.Term]; r != nil && e.At-c.Trace.Events[r.Pos].At >= Overdue && net.reachesMajority(r.Leader) {
				last = e.Pos
			}
		}
	}
	return last
}

// IsRecent reports whether the test may have failed because of what went on at e:
// before that it got on.
func (c *Cluster) IsRecent(e Step) bool {
	return c.FailedAt < 0 || e.Pos >= c.WorkedAt && c.Trace.Events[c.FailedAt].At-e.At <= TestWait
}

var (
	OutOfRange = regexp.MustCompile(`out of range|out of bounds`)
	IsNil      = regexp.MustCompile(`nil pointer|nil map`)
	inService  = regexp.MustCompile(` at (kv|shard|lock|rsm)[\w.-]*/[\w.-]+\.go:\d+$`) // the labs' names; a Raft's directory may have any other
)

// Ending is how a failed test came to its end.
type Ending int

const (
	reported Ending = iota // the test says what is wrong
	hung                   // it was stopped
	Crashed                // by a panic
	Exited                 // the code under test has ended the process
)

func (c *Cluster) Ending() Ending {
	text := c.Trace.Events[c.FailedAt].Text
	switch {
	case strings.Contains(text, "not end"):
		return hung
	case strings.Contains(text, "panic: "), strings.HasPrefix(text, "fatal error: "):
		return Crashed
	}
	for e := range c.Steps {
		if e.Kind == trace.TestEnd {
			return reported
		}
	}
	return Exited
}

// PanicInService reports whether a panic is in the code above Raft. A panic without a
// location is in the test's own goroutine, which runs the clerks if there are any.
func (c *Cluster) PanicInService() bool {
	text := c.Trace.Events[c.FailedAt].Text
	return inService.MatchString(text) || c.Clients && strings.HasPrefix(text, "panic: ") && !strings.Contains(text, ".go:")
}
