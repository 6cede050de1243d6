package rig

import (
	"fmt"
	"time"
)

// Require checks a precondition of the scenario. If ok is false, it ends the scenario as
// [Unreached], which is not a failure of the Raft. Do not name a server in the reason, because the
// report groups runs whose reasons have the same text.
func (c *Cluster) Require(ok bool, reason string) {
	if !ok {
		c.end(Unreached, reason)
	}
	c.stopIfEnded()
}

// AppliesIf is [Cluster.Require] for a premise that some correct designs never meet. A check can pass even if
// all its scenarios end here.
func (c *Cluster) AppliesIf(ok bool, reason string) {
	if !ok {
		c.exempt(reason)
	}
	c.stopIfEnded()
}

// Assume is [Cluster.AppliesIf] before a verdict that only asks for progress. If ok is false the scenario
// continues, because a bug may have prevented the premise. Whatever it then sees counts against the
// invariants and not against its own rule, and it cannot pass. A later call replaces the premise.
func (c *Cluster) Assume(ok bool, reason string) {
	c.unmet = ""
	if !ok {
		c.unmet = reason
	}
}

// Expect ends the scenario as [Failed] if ok is false. format and args give the failure message,
// which should state what was observed and not guess at the cause. It must make sense without the steps.
func (c *Cluster) Expect(ok bool, format string, args ...any) {
	if !ok {
		c.Fail(nil, Facts{}, format, args...)
	}
	c.stopIfEnded()
}

// Fail reports an observation with facts that its arguments do not show. Without a rule, it ends the
// scenario as [Cluster.Expect] does. With a rule, the scenario continues, as after [Cluster.Advise].
func (c *Cluster) Fail(rule *Rule, facts Facts, format string, args ...any) {
	if rule != nil {
		c.report(rule, facts, format, args...)
		return
	}
	c.conclude(c.observation(Failed, facts.with(format, args...)))
	c.stopIfEnded()
}

// Blame ends the scenario as [Failed] because of a request. The finding shows the line that sent it.
func (c *Cluster) Blame(r *Request, format string, args ...any) {
	term, _ := r.TermField()
	failure := c.observation(Failed, Facts{}.with(format, args...))
	failure.Offender = Call{From: r.From.ID, To: r.To.ID, Term: term, Method: r.method}
	c.conclude(failure)
	c.stopIfEnded()
}

// Advise reports a deviation from a rule that is only advice, unless ok is true. The scenario continues.
func (c *Cluster) Advise(advice *Rule, ok bool, format string, args ...any) {
	if !ok {
		c.report(advice, Facts{}, format, args...)
	}
}

// Eventually checks that something happens in time. The callback should wait for the event, and
// report whether it happened. If it did not, the scenario ends as [Failed]. The failure message is
// built from format and args, followed by the elapsed time and the servers' states.
func (c *Cluster) Eventually(attempt func() bool, format string, args ...any) {
	begin := time.Now()
	c.awaited = Facts{Waited: true}.with(format, args...)
	if !attempt() {
		c.giveUp(fmt.Sprint("within ", time.Since(begin).Round(time.Second/10)))
	}
	c.stopIfEnded()
	c.awaited = nil
}

// giveUp ends the scenario because the event that Eventually waits for has not happened.
func (c *Cluster) giveUp(when string) {
	c.awaited.Brief += " " + when + "."
	c.conclude(c.observation(Failed, c.awaited))
}

// ExpectProgress is like [Cluster.Expect], for routine steps such as committing a command. If ok is
// false, it reports a violation of the general rule [Progress], with the servers' states. It does not blame
// the rule that the scenario tests, because many other bugs can make such a step fail.
func (c *Cluster) ExpectProgress(ok bool, format string, args ...any) {
	if !ok {
		c.violate(Progress, Facts{Waited: true}, format, args...)
	}
	c.stopIfEnded()
}

// conclude ends the scenario with its verdict, provided that its premise holds.
func (c *Cluster) conclude(verdict Record) {
	if c.unmet == "" {
		c.finish(verdict)
		return
	}
	if verdict.Kind == Failed && verdict.Facts.Waited {
		verdict.Kind, verdict.Invariant = Violated, Progress.ID
		c.record(verdict)
	}
	c.exempt(c.unmet)
}

func (c *Cluster) exempt(reason string) {
	c.finish(Record{Kind: Unreached, Text: reason, Exempt: true})
}

// report records the first violation of an invariant. The scenario continues.
func (c *Cluster) report(invariant *Rule, facts Facts, format string, args ...any) {
	if !c.violated[invariant] {
		c.violated[invariant] = true
		violation := c.observation(Violated, facts.with(format, args...))
		violation.Invariant = invariant.ID
		c.record(violation)
	}
}

// violate reports a violation and ends the scenario.
func (c *Cluster) violate(invariant *Rule, facts Facts, format string, args ...any) {
	c.report(invariant, facts, format, args...)
	c.end(Unreached, "another finding ended the scenario")
}
