package hints

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
)

var CallStuck = finding.Rule{
	ID: "call-stuck", Title: "A call into Raft never returned", Section: "Figure 2 (and the labs' interface)",
	Says: "Start, GetState, Snapshot and Kill hold Raft's lock only briefly. " +
		"The lock is not held while sending on applyCh.",
	Read: finding.PageApplies,
}

// virtualLimit matches the failure of a test that hung. Its trace ends with the last event, which may be much earlier.
var virtualLimit = regexp.MustCompile(`not ended after (\S+) of virtual time`)

// pendingCalls returns for each server a call that began long before the failure and never returned:
// one that blocks the receiver of applyCh, or else the first.
func pendingCalls(c *model.Cluster) map[int]model.Step {
	open := map[model.CallKey]model.Step{}
	for e := range c.History {
		switch key := (model.CallKey{Server: e.Server, Number: e.Last}); e.Kind {
		case trace.Make, trace.Kill:
			maps.DeleteFunc(open, func(key model.CallKey, _ model.Step) bool { return key.Server == e.Server })
		case trace.Enter:
			open[key] = e
		case trace.Propose, trace.State, trace.Leave:
			delete(open, key)
		}
	}
	stuck, limit := map[int]model.Step{}, time.Duration(0)
	if m := virtualLimit.FindStringSubmatch(c.Failure()); m != nil {
		limit, _ = time.ParseDuration(m[1])
	}
	for _, e := range slices.SortedFunc(maps.Values(open), func(a, b model.Step) int { return a.Pos - b.Pos }) {
		other := stuck[e.Server]
		preferred := other.Event == nil || (blocksReceiver(e) && !blocksReceiver(other))
		if preferred && max(c.BeforeFailure(e.Pos), limit-e.At) > model.MaxStall {
			stuck[e.Server] = e
		}
	}
	return stuck
}

// blocksReceiver reports whether services make a call in the goroutine that receives from applyCh.
func blocksReceiver(call model.Step) bool { return strings.HasSuffix(call.Text, "Snapshot") }

func findStuckCalls(c *model.Cluster, report model.Report) {
	stuck := pendingCalls(c)
	if c.Diverged && c.Symptom != model.NoProgress && !virtualLimit.MatchString(c.Failure()) {
		return // the test did not wait for it
	}
	for _, receiver := range []bool{true, false} { // the other servers may be waiting for such a one
		for id := range c.Size {
			if call := stuck[id]; call.Event != nil && blocksReceiver(call) == receiver {
				where := source.Blocked(&c.Run, id, "\n"+call.Text+"\n")
				report(call, []int{id}, nil,
					"On server %d, %s was called at %s and had not returned when the test failed.%s",
					id, phrase.MethodCall(call.Event), c.When(call.Pos), where)
			}
		}
	}
}

var applyStalled = finding.Rule{
	ID: "apply-stalled", Title: "Committed entries were not applied",
	Section: "§5.3, Figure 2 (All Servers: lastApplied)",
	Says:    "Committed entries are sent on applyCh promptly, without holding the lock.",
	Read:    finding.PageApplies,
}

// backlog is how far applyCh lags behind a server's commit index.
type backlog struct {
	commit, received uint64
	learned          model.Step // the first event that showed commit
	since            model.Step // when the lag began, or the latest delivery
	restarted        bool
	delivered        bool // since the server started
}

// backlogs returns the backlog of each server at the failure.
func backlogs(c *model.Cluster) map[int]backlog {
	all := map[int]backlog{}
	saved := map[int]uint64{} // how far a restarted service may get its state from a snapshot
	hasRun := map[int]bool{}
	knows := func(e model.Step, id int, commit uint64) {
		p := all[id]
		if p.commit <= p.received && commit > p.received {
			p.since = e
		}
		if commit > p.commit {
			p.commit, p.learned = commit, e
		}
		all[id] = p
	}
	for e, k := range c.History {
		mayHideSnapshot := e.Kind == trace.Receive && c.HiddenSnapshots
		if e.Enters("Snapshot") || e.DeliversSnapshot() || mayHideSnapshot {
			saved[e.Server] = max(saved[e.Server], e.Index)
		}
		switch {
		case e.Kind == trace.Make:
			all[e.Server] = backlog{received: saved[e.Server], restarted: hasRun[e.Server]}
			hasRun[e.Server] = true
		case e.Kind == trace.Kill:
			delete(all, e.Server)
			hasRun[e.Server] = true
		case e.Kind == trace.Receive:
			p := all[e.Server]
			p.received, p.since, p.delivered = max(p.received, e.Index), e, true
			all[e.Server] = p
		case e.Kind == trace.Commit:
			knows(e, e.Server, e.Index)
		case e.SendsAppend():
			knows(e, e.Server, e.Message.Commit)
		case e.Kind == trace.Reply && k.AcceptedAppend() && k.ReceiverAlive():
			knows(e, k.To, min(k.Request.Commit, decode.LastCovered(k.Request)))
		}
	}
	return all
}

func findStalledApply(c *model.Cluster, report model.Report) {
	mayBeUnrecorded := len(c.FirstApplied) == 0 && c.Symptom != model.NoProgress
	if mayBeUnrecorded || c.HasNoOps() { // with no-ops, the indexes on applyCh are not those of the messages
		return
	}
	behind, stuck := backlogs(c), pendingCalls(c)
	for id := range c.Size {
		if p := behind[id]; stuck[id].Event == nil && p.isOverdue(c) {
			state, title := applierState(c, id, p)
			report(p.since, []int{id}, nil,
				"Server %d %s (%s), but %s. "+
					"It applied nothing after %s, %v before the failure.%s",
				id, p.describeCommit(c), c.When(p.learned.Pos), p.describeApplied(), c.When(p.since.Pos),
				ms(c.BeforeFailure(p.since.Pos)),
				state, finding.Retitle(title))
		}
	}
}

func (p backlog) isOverdue(c *model.Cluster) bool {
	return p.commit > p.received && p.since.Event != nil && c.BeforeFailure(p.since.Pos) > model.MaxStall
}

func (p backlog) describeApplied() string {
	switch {
	case !p.restarted:
		return fmt.Sprintf("applied nothing beyond index %d", p.received)
	case !p.delivered:
		return "has applied nothing since its restart"
	}
	return fmt.Sprintf("has applied nothing beyond index %d since its restart", p.received)
}

func (p backlog) describeCommit(c *model.Cluster) string {
	switch p.learned.Kind {
	case trace.Send:
		return fmt.Sprintf("sent leaderCommit %v", c.AsSent(p.learned.Pos).Commit)
	case trace.Reply:
		return fmt.Sprintf("accepted a request with leaderCommit %v",
			c.AsSent(c.CallAt(p.learned, trace.Reply).Sent).Commit)
	}
	return fmt.Sprintf("committed index %d", p.commit)
}

// applierState describes a server's recorded state at the failure. The title names the first step from
// leaderCommit to applyCh that this state shows to be missing, if any.
func applierState(c *model.Cluster, id int, p backlog) (state, title string) {
	commit, applied := c.Value(id, trace.StateCommit, c.FailedAt), c.Value(id, trace.StateApplied, c.FailedAt)
	behind := c.Indexes.Plain() && commit.Below(p.received+1)
	blocked := cmp.Or(source.Blocked(&c.Run, id, "(nil chan)"), source.Blocked(&c.Run, id, "chan send"))
	switch fell := Fall(&c.Run, commit, c.FailedAt); {
	case fell != "" && (behind || !c.Indexes.Plain()):
		return fell, "commitIndex went down, and committed entries were not applied"
	case behind && c.LogBelow(id, c.FailedAt, p.commit):
		return hadAt(c, c.FailedAt, c.Value(id, trace.StateLogLength, c.FailedAt), commit),
			"A server's log ended before the entries that leaderCommit covered"
	case behind:
		title, blocked = "commitIndex did not follow leaderCommit", ""
	case blocked == "" && applied.AtLeast(max(p.commit, c.Indexes.Commit(p.commit))):
		title = "lastApplied moved without a delivery on applyCh"
	}
	return hadAt(c, c.FailedAt, commit, applied) + blocked, title
}

// hadAt is like has, for values that were read at another event than the finding's.
func hadAt(c *model.Cluster, at int, values ...*model.Write) string {
	return strings.Replace(has(values...), " Server", " At "+c.When(at)+", server", 1)
}

// has lists those variables of one server that were recorded, as a sentence.
func has(values ...*model.Write) string {
	var texts []string
	for _, w := range slices.DeleteFunc(values, func(w *model.Write) bool { return w == nil }) {
		texts = append(texts, w.String())
	}
	if texts == nil {
		return ""
	}
	return fmt.Sprintf(" Server %d had %s.", values[0].Server, strings.Join(texts, ", "))
}
