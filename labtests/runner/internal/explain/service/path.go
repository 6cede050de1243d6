package service

import (
	"regexp"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var (
	// stalled matches the failure of a test that waited for an operation.
	stalled = regexp.MustCompile(`(?i)not end|took longer than|timed out|(not|n't) (yet )?(complete|return|stop|finish|recover|make progress|succeed)|no progress|stuck`)
	// ofClerk matches the failure of a test that checked the result of an operation.
	ofClerk = regexp.MustCompile(`(?i)\b(get|put|append)s?\b|value|version|\bkey|Err[A-Z]`)
)

// Waited reports whether the message of a failure says that something did not happen.
func Waited(failure string) bool { return stalled.MatchString(failure) }

// Path is what led to the failure of a service's test, found by working backwards from what the test checked
// or waited for. For any other test it is empty.
type Path struct {
	Waited bool // the test failed because something did not happen

	test          *test
	contradiction *contradiction
	gaveUp        bool // some operations could not be checked
	differences   []difference
}

// Follow returns the path to the failure of a test.
func Follow(r *model.Run) *Path {
	p := &Path{Waited: Waited(r.Failure())}
	if r.Failed() && r.Service {
		p.test = newTest(r)
		p.contradiction, p.gaveUp = p.test.checkHistory()
		p.differences = p.test.differences()
	}
	return p
}

// Precedes reports whether an event is early enough to have led to the wrong result, if there is one.
func (p *Path) Precedes(e model.Step) bool {
	// The server that replied may have applied its command before the one that shows the difference did.
	return p.contradiction == nil || e.At <= p.test.Trace.Events[p.contradiction.At].At+model.TestWait
}

// Contains reports whether a wrong delivery to a server's service is on the path. Highest is the highest index
// until then. The delivery is of a command or else of a snapshot, and may repeat an earlier one.
func (p *Path) Contains(e model.Step, server int, highest uint64, command, repeated bool) bool {
	t, c := p.test, p.contradiction
	if t == nil || (c != nil && e.At > t.Trace.Events[c.At].At) {
		return false
	}
	if t.Ending() == model.Crashed && t.Trace.Events[t.FailedAt].At-e.At <= model.Instant {
		return true
	}
	// If the replicas were compared, they show whether it had an effect.
	if slices.ContainsFunc(t.linesOf(trace.LineStored), func(l trace.Line) bool { return l.Name != "" }) {
		return slices.ContainsFunc(p.differences, func(d difference) bool {
			return d.involves(member{e.Group, server}) && d.mayFollow(e, highest, repeated)
		})
	}
	return command && p.mayFollowCommand(e, member{e.Group, server}, repeated)
}

// mayFollow reports whether the time and the index of a difference fit a wrong delivery.
func (d difference) mayFollow(e model.Step, highest uint64, repeated bool) bool {
	if repeated && d.restored.Event != nil {
		return false // the restore explains it better
	}
	return e.At <= d.seen.At+model.TestWait && int64(e.Index)-1 <= d.Value && d.Value <= int64(highest)+1
}

// mayFollowCommand is Contains for a command, if the replicas were not compared.
func (p *Path) mayFollowCommand(e model.Step, to member, repeated bool) bool {
	switch t, c := p.test, p.contradiction; {
	case c == nil && (p.Waited || len(t.operations) > 0):
		return false // no result was wrong
	case c == nil:
		return !t.Clients || !repeated // a service with clerks detects duplicates
	case c.last.last != nil && c.last.last.member != to:
		return false // another server gave the wrong result
	case repeated:
		return c.Rule.Is(appliedTwice) && hasKey(e.Text, c.last.Operation)
	}
	return true
}

// failedOnResult reports whether the test failed because it checked the result of an operation.
// Measured is true if it failed on a limit.
func (p *Path) failedOnResult(measured bool) bool {
	switch t, c := p.test, p.contradiction; {
	case model.SymptomOf(t.Failure()) == model.WrongResult:
		return true
	case t.Ending() != model.Reported:
		return false
	case c != nil && t.BeforeFailure(c.At) <= model.Instant:
		return true
	}
	return !p.Waited && !measured && ofClerk.MatchString(p.test.Failure())
}

// Explain adds the findings about the service to those about its Raft. The first wrong step of a failed
// operation comes first, or else what the test was still waiting for.
func (p *Path) Explain(raft []finding.Finding) []finding.Finding {
	t := p.test
	if t == nil {
		return raft
	}
	symptom := model.SymptomOf(t.Failure())
	measured := symptom == model.StateTooLarge || symptom == model.TooSlow || symptom == model.TooManyRPCs
	checked := p.failedOnResult(measured)
	var tied, others []finding.Finding
	add := func(f *finding.Finding, onPath bool) {
		if f == nil {
			return
		}
		if f.Harmless = !onPath; onPath {
			tied = append(tied, finish(*f))
		} else {
			others = append(others, finish(*f))
		}
	}
	c := p.contradiction
	if f, op := t.valueChanged(); f != nil {
		// A test that repeats an operation until it succeeds waits for ever.
		sameKey := c != nil && c.last.Key == op.Key && op.Invoked < c.At
		f.Suspicion = f.Suspicion || !sameKey
		otherKeyFailed := checked && c != nil && !sameKey
		add(f, !measured && !otherKeyFailed && t.Ending() != model.Crashed)
	}
	differs := t.stateDiffers(c)
	if differs != nil && !differs.Suspicion {
		add(differs, checked || c == nil)
		differs = nil
	}
	if c != nil {
		add(&c.Finding, checked)
	}
	applier := t.stuckApplier()
	add(applier, !measured)
	pending, blocked := t.pendingCalls()
	if blocked {
		add(pending, p.Waited)
	}
	add(t.wrongConfig(), !measured)
	add(differs, !measured)
	if p.Waited {
		add(t.repeatedRequests(len(raft) == 0 || raft[0].Harmless), true)
	}
	if !blocked {
		add(pending, p.Waited)
	}
	if symptom == model.WrongResult && len(tied) == 0 && (len(raft) == 0 || raft[0].Harmless) {
		add(t.unexplained(p.gaveUp), true)
	}
	// Raft's findings are tied only if it misled the service or kept it waiting, which a stuck applier makes it do.
	n := slices.IndexFunc(append(raft, finding.Finding{Harmless: true}), func(f finding.Finding) bool { return f.Harmless })
	if n > 0 && applier != nil && !raft[0].Fatal && p.Waited {
		for i := range raft {
			raft[i].Harmless = true
		}
		n = 0
	}
	return slices.Concat(raft[:n], tied, others, raft[n:])
}
