package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

var leaderLost = note{
	Rule{
		ID: "leader-lost", Title: "The cluster had no leader", Section: "§5.2",
		Says:  "A service makes progress only while a leader can reach a majority of the voters.",
		Check: "Check the old leader's process, disk and network at that time.",
		Read:  pageTimers,
	}, lookForLostLeader,
}

// standstill is longer than a server that runs is silent: see trace.Alive.
const standstill = 600 * time.Millisecond

func lookForLostLeader(c *cluster, report report) {
	if len(c.office.outages) == 0 {
		return
	}
	o := slices.MaxFunc(c.office.outages, func(a, b outage) int { return cmp.Compare(a.length(), b.length()) })
	why, at := c.lost(o)
	then, witnesses := c.elections(o)
	var others []string
	for _, other := range c.office.outages {
		if other.from.at != o.from.at {
			others = append(others, fmt.Sprintf("from %s on for %v", c.when(other.from.at), round(other.length())))
		}
	}
	more := ""
	if n := len(others); n > 0 {
		more = fmt.Sprintf(" Other outages: %s.", strings.Join(others[max(0, n-mostOutages):], ", "))
	}
	servers := []int{o.before.leader}
	if o.after.term > 0 {
		servers = append(servers, o.after.leader)
	}
	report(o.from, servers, append(witnesses, at, o.to.at), "For %v, from %s on, no leader reached a majority of the voters. Server %d was leader of term %d until then%s. %s%s",
		round(o.length()), c.when(o.from.at), o.before.leader, o.before.term, why, then, more)
}

func round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }

// mostOutages is how many others are told, the latest.
const mostOutages = 5

// lost says what became of the leader before an outage, and which event shows it.
func (c *cluster) lost(o outage) (why string, at int) {
	id, before := o.before.leader, step{}
	if c.unseen(id) {
		return ", and is not in the recording", -1
	}
	for e := range c.run.steps {
		if e.Server != id || e.Kind != trace.Make && e.Kind != trace.Kill && e.Kind != trace.Failure && !inside(e.Kind) {
			continue
		}
		if e.at <= o.from.at || before.Event == nil {
			before = e
			continue
		}
		switch {
		case e.Kind == trace.Kill:
			return ", and was stopped at " + c.when(e.at), e.at
		case e.Kind == trace.Failure:
			return fmt.Sprintf(", and stopped with an error at %s: %s", c.when(e.at), strings.TrimSuffix(sentence(e.Text), ".")), e.at
		case e.Kind == trace.Make:
			return fmt.Sprintf(". Its last event is at %s, so it was killed or its machine went down. It restarted at %s", c.when(before.at), c.when(e.at)), e.at
		case e.At-before.At > standstill && e.Kind == trace.Persist:
			return fmt.Sprintf(", and was writing to its disk until %s, for %v: the disk was slow", c.when(e.at), round(e.At-before.At)), e.at
		case e.At-before.At > standstill:
			return fmt.Sprintf(", and did nothing until %s, for %v: its process or its machine was frozen", c.when(e.at), round(e.At-before.At)), e.at
		case e.Kind == trace.RoleChange && e.Term == o.before.term:
			return fmt.Sprintf(", and stepped down at %s, because it had no contact with a majority: the network was partitioned", c.when(e.at)), e.at
		case e.Kind == trace.RoleChange:
			return fmt.Sprintf(". It ran until it saw term %d at %s, but its messages did not arrive: the network was partitioned", e.Term, c.when(e.at)), e.at
		}
		before = e
	}
	if last := c.t.Events[c.end-1].At; last-before.At > standstill {
		return fmt.Sprintf(". Its last event is at %s, so it was killed or its machine went down", c.when(before.at)), before.at
	}
	return ", and kept running, but its messages did not arrive: the network was partitioned", before.at
}

// elections says what the other servers did during an outage, and which events show it.
func (c *cluster) elections(o outage) (then string, witnesses []int) {
	ran, stood := map[int]bool{}, map[uint64]bool{}
	missed := step{}
	for e := range c.after(o.from.at) {
		if e.at > o.to.at {
			break
		}
		if inside(e.Kind) {
			ran[e.Server] = true
		}
		switch {
		case e.Kind == trace.Timeout && missed.Event == nil:
			missed, witnesses = e, append(witnesses, e.at)
		case e.Kind == trace.RoleChange && e.Role == trace.Candidate:
			stood[e.Term] = true
			witnesses = append(witnesses, e.at)
		case e.Kind == trace.RoleChange && e.Role == trace.Leader:
			witnesses = append(witnesses, e.at)
		}
	}
	delete(ran, o.before.leader)
	witnesses = witnesses[:min(len(witnesses), mostRefused)]
	var parts []string
	if missed.Event != nil {
		parts = append(parts, fmt.Sprintf("Server %d timed out first, at %s.", missed.Server, c.when(missed.at)))
	}
	if !o.quorum.agrees(func(id int) bool { return ran[id] || c.unseen(id) }) {
		parts = append(parts, fmt.Sprintf("Apart from the leader, only %s ran, and an election needs %s.", serverList(sorted(ran)), o.quorum))
	}
	delete(stood, o.after.term)
	if len(stood) > 0 {
		parts = append(parts, "An election failed "+times(len(stood))+".")
	}
	if o.after.term == 0 {
		return strings.Join(append(parts, "The recording ends without a leader."), " "), witnesses
	}
	return strings.Join(append(parts, fmt.Sprintf("Server %d is leader of term %d, and reached a majority at %s.", o.after.leader, o.after.term, c.when(o.to.at))), " "), witnesses
}
