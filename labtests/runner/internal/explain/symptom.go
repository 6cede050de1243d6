package explain

import (
	"regexp"
	"slices"

	"pontoon.dev/go-shim/trace"
)

// symptom is the kind of failure that a test reports. It limits which findings can be the cause.
type symptom int

const (
	otherSymptom symptom = iota
	noProgress           // no leader, or no agreement
	outOfOrder           // applyCh skipped or repeated an index
	stateTooLarge
	wrongResult // a client of a service got a wrong value
	tooSlow
	wallTimeout // labrun stopped the test, which says nothing about what the test would have found
)

// symptoms match the failure texts of every year's tests and of the bundled tests.
var symptoms = []struct {
	kind symptom
	text *regexp.Regexp
}{
	{wallTimeout, regexp.MustCompile(`did not end within \S+ of wall`)},
	{noProgress, regexp.MustCompile(`failed to reach agreement|expected one leader, got none|no connected server became leader|only \d+ (decided|servers applied)`)},
	{outOfOrder, regexp.MustCompile(`out of order|comes next`)},
	{stateTooLarge, regexp.MustCompile(`Log size too large|logs were not trimmed|RaftStateSize\(\)|Raft state of \d+ bytes`)},
	{wrongResult, regexp.MustCompile(`Get\(.*\): expected:|Get\(.*\) returned "|get wrong value|element .* in Append result|not linearizable|Wrong number of puts|" comes twice`)},
	{tooSlow, regexp.MustCompile(`completed too slowly|operations took .*; the limit`)},
}

func symptomOf(failure string) symptom {
	for _, s := range symptoms {
		if s.text.MatchString(failure) {
			return s.kind
		}
	}
	return otherSymptom
}

// failure returns the test's own failure text, or "" if it passed.
func (r *run) failure() string {
	if !r.failed() {
		return ""
	}
	for _, e := range r.t.Events[r.bad:r.end] {
		if e.Kind == trace.Failure && e.Server == trace.None {
			return e.Text
		}
	}
	return ""
}

// fitsSymptom reports whether a violation can produce the failure that the test reported.
func (c *cluster) fitsSymptom(b breach) bool {
	is := func(checks ...check) bool {
		return slices.ContainsFunc(checks, func(k check) bool { return k.rule.ID == b.Rule.ID })
	}
	switch c.symptom {
	case stateTooLarge, tooSlow, wallTimeout:
		return false
	case outOfOrder:
		return is(applyOrder, startIndex, noNoop, installForward, snapshotApplied, selfCheck)
	case wrongResult: // a service sees Raft only through Start and applyCh
		return c.diverged || is(applyOrder) && b.Index > 0
	case noProgress:
		if is(commitCurrentTerm) || is(applyOrder) && c.repeatsEntry(b.step) {
			return false
		}
		if is(olderTerm, termFalls) && b.at < c.workedAt && !c.superseded(b) {
			return false
		}
		if is(noNoop) { // the test waits at the index that Start returned, so only a different index matters
			first := c.first[handed{trace.Receive, b.Index - 1}]
			return first.Event != nil && first.Text == b.Text
		}
		return is(startIndex) || !c.recovered(b)
	}
	return true
}

// superseded reports whether a term later than that of a violation already had a leader.
// If none had, going back to the older term cannot have replaced any entry.
func (c *cluster) superseded(b breach) bool {
	old, _, _ := c.concerns(b.step)
	for term, r := range c.reigns {
		if term > old && r.at < b.at {
			return true
		}
	}
	return false
}

// repeatsEntry reports whether e delivers the command that was delivered at its index before.
// A test that does not fail on that with "out of order" ignores it.
func (c *cluster) repeatsEntry(e step) bool {
	first := c.first[handed{e.Kind, e.Index}]
	return e.Kind == trace.Receive && first.Event != nil && first.at < e.at && first.Digest == e.Digest
}

// recovered reports whether every server of a violation has since applied a newer command.
func (c *cluster) recovered(b breach) bool {
	return b.at < c.workedAt && !slices.ContainsFunc(b.Servers, func(id int) bool { return id >= 0 && c.server(id).received <= b.highest })
}

// lastWorked returns the position of the last sign of a working leader before the failure:
// a newly applied index, or a reply to a leader that has held its term for a while. An
// election problem before that position is over. It returns -1 if there is no such sign.
func (c *cluster) lastWorked() int {
	last, highest, net := -1, uint64(0), newLinks(c)
	for e := range c.steps {
		if e.at >= c.bad {
			break
		}
		net.take(e)
		switch k := c.calls[messageID(e)]; {
		case e.Kind == trace.Receive && e.Index > highest:
			last, highest = e.at, e.Index
		case e.Kind == trace.Reply && k != nil && k.answered() && fromLeader(k.request) && k.reply.Term == k.request.Term:
			if r := c.reigns[k.request.Term]; r != nil && e.At-c.t.Events[r.at].At >= overdue && net.central(r.leader) {
				last = e.at
			}
		}
	}
	return last
}

// fittingNotes returns the suspicions that can produce the failure that the test reported.
func (c *cluster) fittingNotes() []note {
	if c.output.survived {
		return []note{serverPanicked}
	}
	switch c.symptom {
	case stateTooLarge:
		return []note{logNotCompacted}
	case tooSlow:
		return []note{slowReplication}
	case outOfOrder:
		return []note{startsBehind, snapshotNotDelivered}
	case wrongResult:
		return nil // see serviceFindings
	case wallTimeout:
		return nil
	}
	return notes
}
