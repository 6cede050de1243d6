package hints

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var LeaderLost = finding.Rule{
	ID: "leader-lost", Title: "The cluster had no leader", Section: "§5.2",
	Says: "A service makes progress only while a leader can reach a majority of the voters.",
	Read: finding.PageTimers,
}

// maxIdle is longer than a running server goes without an event: see trace.Alive.
const maxIdle = 600 * time.Millisecond

func findLostLeader(c *model.Cluster, report model.Report) {
	if len(c.OutageTracker.Outages) == 0 {
		return
	}
	o := slices.MaxFunc(c.OutageTracker.Outages, func(a, b model.Outage) int { return cmp.Compare(a.Length(), b.Length()) })
	why, at := leaderOutcome(c, o)
	then, evidence := describeElections(c, o)
	var others []string
	for _, other := range c.OutageTracker.Outages {
		if other.From.Pos != o.From.Pos {
			others = append(others, fmt.Sprintf("from %s on for %v",
				c.When(other.From.Pos), phrase.Round(other.Length())))
		}
	}
	if n := len(others); n > 0 {
		then += fmt.Sprintf(" Other outages: %s.", strings.Join(others[max(0, n-maxOutagesShown):], ", "))
	}
	servers := []int{o.Before.Leader}
	if o.After.Term > 0 {
		servers = append(servers, o.After.Leader)
	}
	report(o.From, servers, append(evidence, at, o.To.Pos),
		"For %v, from %s on, no leader reached a majority of the voters. "+
			"Server %d was leader of term %d until then%s. %s",
		phrase.Round(o.Length()), c.When(o.From.Pos), o.Before.Leader, o.Before.Term, why, then)
}

// maxOutagesShown bounds the list of other outages, which keeps the latest.
const maxOutagesShown = 5

// leaderOutcome describes what happened to the leader before an outage, and returns the event that shows it.
func leaderOutcome(c *model.Cluster, o model.Outage) (why string, at int) {
	id, before := o.Before.Leader, model.Step{}
	if c.Unrecorded(id) {
		return ", and is not in the recording", -1
	}
	for e := range c.Run.Steps {
		ofProcess := e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Failure
		if e.Server != id || !(ofProcess || decode.IsInternal(e.Kind)) {
			continue
		}
		if e.Pos <= o.From.Pos || before.Event == nil {
			before = e
			continue
		}
		switch {
		case e.Kind == trace.Kill:
			return ", and was stopped at " + c.When(e.Pos), e.Pos
		case e.Kind == trace.Failure:
			return fmt.Sprintf(", and stopped with an error at %s: %s",
				c.When(e.Pos), strings.TrimSuffix(phrase.Sentence(e.Text), ".")), e.Pos
		case e.Kind == trace.Make:
			return fmt.Sprintf(". Its last event is at %s, with no record of a shutdown. It restarted at %s",
				c.When(before.Pos), c.When(e.Pos)), e.Pos
		case e.At-before.At > maxIdle && e.Kind == trace.Persist:
			return fmt.Sprintf(", and recorded nothing until a write to its disk ended at %s, after %v",
				c.When(e.Pos), phrase.Round(e.At-before.At)), e.Pos
		case e.At-before.At > maxIdle:
			return fmt.Sprintf(", and recorded nothing until %s, for %v",
				c.When(e.Pos), phrase.Round(e.At-before.At)), e.Pos
		case e.Kind == trace.RoleChange && e.Term == o.Before.Term:
			return fmt.Sprintf(", and stepped down at %s, in the same term", c.When(e.Pos)), e.Pos
		case e.Kind == trace.RoleChange:
			return fmt.Sprintf(". It ran until it saw term %d at %s, but no majority recorded its messages",
				e.Term, c.When(e.Pos)), e.Pos
		}
		before = e
	}
	if last := c.Trace.Events[c.End-1].At; last-before.At > maxIdle {
		return fmt.Sprintf(". Its last event is at %s, with no record of a shutdown", c.When(before.Pos)), before.Pos
	}
	return ", and kept running, but no majority recorded its messages", before.Pos
}

// describeElections says what the other servers did during an outage, and which events show it.
func describeElections(c *model.Cluster, o model.Outage) (then string, evidence []int) {
	ran, campaignedAt := map[int]bool{}, map[uint64]bool{}
	missed := model.Step{}
	for e := range c.Between(o.From.Pos+1, o.To.Pos+1) {
		if decode.IsInternal(e.Kind) {
			ran[e.Server] = true
		}
		switch {
		case e.Kind == trace.Timeout && missed.Event == nil:
			missed, evidence = e, append(evidence, e.Pos)
		case e.Kind == trace.RoleChange && e.Role == trace.Candidate:
			campaignedAt[e.Term] = true
			evidence = append(evidence, e.Pos)
		case e.Kind == trace.RoleChange && e.Role == trace.Leader:
			evidence = append(evidence, e.Pos)
		}
	}
	delete(ran, o.Before.Leader)
	evidence = evidence[:min(len(evidence), maxShown)]
	var parts []string
	if missed.Event != nil {
		parts = append(parts, fmt.Sprintf("Server %d timed out first, at %s.", missed.Server, c.When(missed.Pos)))
	}
	if !o.Quorum.Agrees(func(id int) bool { return ran[id] || c.Unrecorded(id) }) {
		parts = append(parts, fmt.Sprintf("Apart from the leader, only %s recorded events, and an election needs %s.",
			phrase.ServerList(model.SortedIDs(ran)), o.Quorum))
	}
	delete(campaignedAt, o.After.Term)
	if len(campaignedAt) > 0 {
		parts = append(parts, "An election failed "+phrase.Times(len(campaignedAt))+".")
	}
	if o.After.Term == 0 {
		return strings.Join(append(parts, "The recording ends without a leader."), " "), evidence
	}
	return strings.Join(append(parts, fmt.Sprintf("Server %d is leader of term %d, and reached a majority at %s.",
		o.After.Leader, o.After.Term, c.When(o.To.Pos))), " "), evidence
}

// maxShown bounds the events of one kind that a finding shows.
const maxShown = 8
