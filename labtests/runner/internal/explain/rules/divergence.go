package rules

import (
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// The checks of this file say why two servers applied different commands, for a Raft that
// records nothing itself. They report only where the commands do differ.

var entriesMisplaced = finding.Rule{
	ID: "entries-misplaced", Title: "A follower applied a command at the wrong index",
	Section: "§5.3, Figure 2 (AppendEntries 3 and 4)",
	Says:    "A follower stores the entries of a request at prevLogIndex + 1, prevLogIndex + 2 and so on.",
	Read:    finding.PageOutdated,
}

// divergences finds the deliveries that differ from an earlier one, with the entries that their server was last sent.
type divergences struct {
	*model.Cluster
	started     map[placed]bool
	twice       map[int]duplicate
	mislabelled bool
	latest      map[int]*model.Call // by server
}

func newDivergences(c *model.Cluster) *divergences {
	return &divergences{c, startedAt(c), duplicates(c), len(wrongIndexes(c)) > 0, map[int]*model.Call{}}
}

// see takes each event. For such a delivery it returns the earlier one and the request. Otherwise k is nil.
func (d *divergences) see(e model.Step) (before model.Step, k *model.Call) {
	if k := d.CallAt(e, trace.Handle); k.OfCurrentLeader() && k.Request.Entries > 0 {
		d.latest[k.To] = k
	}
	before, differs := d.AppliedOther(e)
	switch k = d.latest[e.Server]; {
	case !differs || e.Kind != trace.Receive:
	case d.SelfReports[e.Server]: // its own events show more
	case d.mislabelled || d.isRepeat(e): // see ApplyOrder and AppendOnce
	case k != nil && !k.Rejected():
		return before, k
	}
	return before, nil
}

func (d *divergences) isRepeat(e model.Step) bool { return d.twice[e.Pos].start.Event != nil }

// isInPlace reports whether Start returned a delivery's index for its command.
func (d *divergences) isInPlace(e model.Step) bool { return d.started[placed{e.Index, e.Text}] }

// watchMisplaced finds a follower that applies a command of the latest request that it has
// accepted at an index that Start never returned for it.
func watchMisplaced(c *model.Cluster, report model.Report) Watcher {
	d, starts := newDivergences(c), map[string]model.Step{}
	return func(e model.Step) {
		if e.AcceptsCommand() {
			starts[e.Text] = e
		}
		before, k := d.see(e)
		if k == nil || d.isInPlace(e) || !d.isInPlace(before) {
			return
		}
		if start := starts[e.Text]; start.Event != nil && k.Carries(start.Index) {
			report(e, []int{k.To, k.From}, []int{start.Pos, k.Sent, k.Handled, before.Pos},
				"Server %d received %s from server %d (%s), and applied %s at index %d. "+
					"Start returned index %d for that command.",
				k.To, carried(k), k.From, c.When(k.Handled), phrase.Command(e.Event), e.Index, start.Index)
		}
	}
}

// carried names the indexes of a request's entries.
func carried(k *model.Call) string {
	return phrase.Span(k.Request.Index+1, decode.LastCovered(k.Request))
}

// seesAllInput reports whether a server's log is known only from requests, all of which can be read.
func seesAllInput(c *model.Cluster, id int) bool {
	return !c.SelfReports[id] && !c.Opaque && !c.OpaqueSnapshots
}

// watchUnverified finds a follower that applies an old entry of its own because of a
// leaderCommit, although no accepted request had covered that index.
func watchUnverified(c *model.Cluster, report model.Report) Watcher {
	type delivery struct {
		server int
		index  uint64
	}
	verified := map[int]uint64{}    // by server: the highest commit index that finished requests allow
	latest := map[int]*model.Call{} // by server: the latest request with a leaderCommit above that
	unverified := map[delivery]*model.Call{}
	digests := map[delivery]uint64{}
	allows := func(k *model.Call) uint64 {
		if !decode.FromLeader(k.Request) {
			return 0
		}
		return min(k.Commits(), max(decode.LastCovered(k.Request), k.Acknowledged()))
	}
	return func(e model.Step) {
		if k := c.Calls[model.MessageID(e)]; k != nil && decode.FromLeader(k.Request) {
			if e.Kind == trace.Reply {
				verified[k.To] = max(verified[k.To], allows(k))
			} else if e.Kind == trace.Handle && k.Request.Term >= k.SeenTerm && k.Request.Commit > verified[k.To] {
				latest[k.To] = k
			}
		}
		if !e.DeliversCommand() || !seesAllInput(c, e.Server) {
			return
		}
		s := c.Server(e.Server)
		allowed := max(verified[s.ID], s.CommitAsLeader, s.Installed)
		openAllows := func(k *model.Call) bool { return allows(k) >= e.Index }
		digests[delivery{s.ID, e.Index}] = e.Digest
		if k := latest[s.ID]; k != nil && e.Index > allowed && e.Index <= k.Request.Commit && !slices.ContainsFunc(s.Open, openAllows) {
			unverified[delivery{s.ID, e.Index}] = k
		}
		before, differs := c.AppliedOther(e)
		for _, applied := range []model.Step{e, before} {
			if !differs {
				return
			}
			if k := unverified[delivery{applied.Server, e.Index}]; k != nil && decode.Differ(digests[delivery{k.From, e.Index}], applied.Digest) {
				reportUnverified(c, report, e, applied, k)
				return
			}
		}
	}
}

func reportUnverified(c *model.Cluster, report model.Report, e, applied model.Step, k *model.Call) {
	title := "A follower applied an entry beyond what its leader's request covered"
	outcome := fmt.Sprintf("That request covered only up to index %d.", decode.LastCovered(k.Request))
	if k.HasReply() && k.Rejected() {
		title = "A follower applied an entry after the leaderCommit of a request that it rejected"
		outcome = "It rejected that request."
	}
	report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled, k.Replied, applied.Pos},
		"Server %d applied %s at index %d (%s), after %s from server %d with leaderCommit %v. "+
			"%s Server %d applied another command there.",
		k.To, phrase.Command(applied.Event), e.Index, c.When(applied.Pos), phrase.Request(k.Request), k.From,
		c.AsSent(k.Sent).Commit, outcome, k.From, finding.Retitle(title))
}
