package rules

import (
	"cmp"
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// describeEntry says what a log has at index.
func describeEntry(j *model.Log, index uint64) string {
	switch term := j.Term(index); {
	case index > j.Last():
		return fmt.Sprintf("ends at index %d", j.Last())
	case term == 0:
		return fmt.Sprintf("has an unknown entry at index %d", index)
	default:
		return fmt.Sprintf("has an entry of term %d there", term)
	}
}

var ConflictReplaced = finding.Rule{
	ID: "conflict-replaced", Title: "A follower kept a conflicting entry",
	Section: "§5.3, Figure 2 (AppendEntries 3 and 4)",
	Says:    "A follower that accepts an AppendEntries replaces its conflicting entries with the leader's.",
	Read:    finding.PageOutdated,
}

func checkConflict(c *model.Cluster, report model.Report, e model.Step) {
	if s := c.Server(e.Server); e.Kind == trace.Append && s.Up && e.Index > 0 {
		prev := e.Index - 1
		k := s.Accepting(func(m *trace.Message) bool { return m.Index < prev })
		if log := leaderLog(c, s, e.Peer); k != nil && log != nil && decode.Differ(log.Term(prev), s.Log.Term(prev)) {
			report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled},
				"Server %d received entries from index %d on from server %d. "+
					"It kept its entry of term %d at index %d, where the leader's has term %d, and appended index %d.",
				s.ID, k.Request.Index+1, k.From, s.Log.Term(prev), prev, log.Term(prev), e.Index)
		}
	}
	k := c.RepliedBy(e)
	if !k.AcceptedAppend() || k.Request.Entries == 0 || !c.SelfReports[k.To] {
		return
	}
	to, m, end := c.Server(k.To), k.Request, decode.LastCovered(k.Request)
	if to.Term != m.Term || end <= to.Log.Base || (end <= to.Commit && to.Log.Term(end) == 0) {
		return
	}
	if end > to.Log.Last() || decode.Differ(to.Log.Term(end), m.EntriesTerm) {
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
			"Server %d accepted entries up to index %d, of term %d, from server %d. Its own log %s.",
			k.To, end, m.EntriesTerm, k.From, describeEntry(&to.Log, end))
	}
}

// placed is a command at an index.
type placed struct {
	index   uint64
	command string
}

// startedAt returns the commands that Start accepted, with their indexes.
func startedAt(c *model.Cluster) map[placed]bool {
	all := map[placed]bool{}
	for e := range c.Steps {
		if e.Kind == trace.Propose && e.Flag {
			all[placed{e.Index, e.Text}] = true
		}
	}
	return all
}

// watchKept finds a server that was sent the entry which others apply, and applies another one instead.
func watchKept(c *model.Cluster, report model.Report) Watcher {
	d, starts := newDivergences(c), map[decode.Position]model.Step{}
	return func(e model.Step) {
		if e.AcceptsCommand() {
			starts[decode.Position{Term: e.Term, Index: e.Index}] = e
		}
		before, k := d.see(e)
		if k == nil || d.isRepeat(before) || !k.Carries(e.Index) {
			return
		}
		if e.Text != "" && !d.isInPlace(e) {
			return // see entriesMisplaced
		}
		start := starts[decode.Position{Term: k.Request.Term, Index: e.Index}]
		senderStarted := start.Event != nil && start.Server == k.From && start.Pos < k.Sent && start.Text == before.Text
		if senderStarted || c.Server(k.From).Delivered >= e.Index {
			report(e, []int{e.Server, k.From}, []int{k.Sent, k.Handled, before.Pos},
				"Server %d received %s from server %d in term %d (%s). At index %d, server %d had applied %s. "+
					"Server %d applied %s instead.",
				e.Server, carried(k), k.From, k.Request.Term, c.When(k.Handled),
				e.Index, before.Server, phrase.Command(before.Event), e.Server, phrase.Command(e.Event),
				finding.Retitle("A follower was sent its leader's entry, but applied a conflicting one"))
		}
	}
}

var ackVerified = finding.Rule{
	ID: "ack-verified", Title: "A follower acknowledged more than the request covered",
	Section: "§5.3, Figure 2 (matchIndex)",
	Says:    "A successful reply covers only prevLogIndex and the entries of the request.",
	Read:    finding.PageOutdated,
}

func checkAck(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if k == nil || k.Request.Type != trace.AppendEntries || !k.Reply.OK || !c.SelfReports[k.To] {
		return
	}
	to := c.Server(k.To)
	if most := max(decode.LastCovered(k.Request), to.Commit); k.Reply.Index > most {
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
			"Server %d acknowledged index %d to server %d, but the request covered only up to index %d.",
			k.To, k.Reply.Index, k.From, most)
	}
}

var AckKept = finding.Rule{
	ID: "ack-kept", Title: "A follower rejected entries that it had acknowledged",
	Section: "§5.3, Figure 2 (AppendEntries 2 to 4)",
	Says:    "A follower replies with success only if it has the entry at prevLogIndex and all entries of the request.",
	Read:    finding.PageOutdated,
}

// checkAckKept covers the rejections that no shorter request explains; KeepMatching covers the others.
func checkAckKept(c *model.Cluster, report model.Report, e model.Step) {
	k := c.RepliedBy(e)
	if !rejectedAcked(c, k) || c.SelfReports[k.To] {
		return
	}
	to := c.Server(k.To)
	mayHaveShrunk := (to.TailAt < to.StartedAt || to.Shorter != nil) && !c.LogKept(k.To, to.TailAt, e.Pos)
	if to.TailCall == nil || mayHaveShrunk {
		return
	}
	fact := "It accepted no shorter request in between."
	if log := c.Value(k.To, trace.StateLogLength, e.Pos); log != nil {
		fact = fmt.Sprintf("It had %v.", log)
	}
	report(e, []int{k.To, k.From}, []int{to.TailCall.Sent, to.TailCall.Handled, to.TailAt, k.Sent, k.Handled},
		"Server %d accepted %s from server %d up to index %d (%s), and then rejected %s. %s",
		k.To, phrase.Request(to.TailCall.Request), k.From, k.Tail.Index, c.When(to.TailAt), c.LogFields(k), fact)
}

var LogMatching = finding.Rule{
	ID: "log-matching", Title: "Two logs differ at the same index and term", Section: "§5.3, Figure 3 (Log Matching)",
	Says: "If two logs have an entry with the same index and term, they are identical up to that index.",
}

// knownEntry is what some log holds at an index and term.
type knownEntry struct {
	digest, before uint64 // 0: not known
	server, at     int
}

func watchLogMatching(c *model.Cluster, report model.Report) Watcher {
	entries := map[decode.Position]*knownEntry{}
	meet := func(e model.Step, at decode.Position, digest, before uint64) {
		old := entries[at]
		if old == nil {
			entries[at] = &knownEntry{digest, before, e.Server, e.Pos}
			return
		}
		switch {
		case decode.Differ(old.digest, digest):
			report(e, []int{e.Server, old.server}, []int{old.at},
				"The entry at index %d, of term %d, holds different commands on server %d (%s) and server %d.",
				at.Index, at.Term, old.server, c.When(old.at), e.Server)
		case decode.Differ(old.before, before):
			report(e, []int{e.Server, old.server}, []int{old.at},
				"Server %d (%s) and server %d both stored or sent index %d with term %d. "+
					"They gave the entry before it the terms %d and %d.",
				old.server, c.When(old.at), e.Server, at.Index, at.Term, old.before, before,
				unlessRecorded(e.Kind != trace.Send, "An entry was sent with two different values of prevLogTerm"))
		}
		old.digest, old.before = cmp.Or(old.digest, digest), cmp.Or(old.before, before)
	}
	return func(e model.Step) {
		s := c.Server(e.Server)
		if c.Reports(e, trace.Append) && hasPlausibleEntries(e) {
			before := s.Log.Term(e.Index - 1)
			for index := range c.Entries(e.Index, e.Last) {
				digest := uint64(0)
				if index == e.Last {
					digest = e.Digest
				}
				meet(e, decode.Position{Term: e.LogTerm, Index: index}, digest, before)
				before = e.LogTerm
			}
		}
		if e.Kind == trace.Apply && s.Up && e.LogTerm > 0 { // an Append has only the digest of its last entry
			meet(e, decode.Position{Term: e.LogTerm, Index: e.Index}, e.Digest, 0)
		}
		if e.SendsAppend() && e.Message.Entries == 1 && e.Message.EntriesTerm > 0 {
			meet(e, decode.Position{Term: e.Message.EntriesTerm, Index: decode.LastCovered(e.Message)}, 0, e.Message.LogTerm)
		}
	}
}

// hasPlausibleEntries reports whether an Append has a term and a valid range of indexes.
func hasPlausibleEntries(e model.Step) bool {
	return e.LogTerm > 0 && 0 < e.Index && e.Index <= e.Last && e.Last-e.Index < model.MaxEntries
}
