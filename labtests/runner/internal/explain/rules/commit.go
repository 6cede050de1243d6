package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// announcedCommit returns the leader and the leaderCommit of a request, if the leader itself advanced that
// index.
func announcedCommit(c *model.Cluster, e model.Step) (*model.Leadership, uint64) {
	if e.Kind != trace.Send || !decode.FromLeader(e.Message) || e.Message.Type != trace.AppendEntries || c.SelfReports[e.Server] || c.Opaque || c.FromOldTerm(e) {
		return nil, 0
	}
	r := c.Leaders[e.Message.Term]
	if r == nil || r.Leader != e.Server || e.Message.Commit <= max(r.Floor, c.Server(e.Server).CommitReceived) {
		return nil, 0
	}
	return r, e.Message.Commit
}

// announcing returns the leader that applies an entry at e, if its next request announces the commit.
func announcing(c *model.Cluster, e model.Step) *model.Leadership {
	if e.Kind != trace.Receive || e.Flag || !c.SeesAllAcks() {
		return nil
	}
	r := c.Leaders[c.Server(e.Server).SeenTerm]
	if r == nil || r.Leader != e.Server {
		return nil
	}
	for next := range c.After(e.Pos) {
		if next.Kind == trace.Send && next.Server == e.Server && !c.Server(e.Server).Ended(model.SmallInt(next.Last)) && decode.FromLeader(next.Message) && next.Message.Type == trace.AppendEntries {
			if next.Message.Term == r.Term && next.Message.Commit >= e.Index {
				return r
			}
			return nil
		}
	}
	return nil
}

var CommitCurrentTerm = finding.Rule{
	ID: "commit-current-term", Title: "A leader committed an entry of an older term by counting replicas", Section: "§5.4.2, Figure 8, Figure 2 (Leaders)",
	Says:  "A leader commits by counting replicas only if the entry is from its current term.",
	Check: "Before you set commitIndex to N, do you check that log[N].term equals currentTerm?",
	Read:  finding.PageFigure8,
}

// laterEntryCommitted reports whether a later entry of the leader's own term may be committed. A leader may
// limit leaderCommit to what the follower has.
func laterEntryCommitted(c *model.Cluster, r *model.Leadership, index uint64) bool {
	agreed := c.MajorityAcked(r)
	return slices.ContainsFunc(slices.Collect(maps.Keys(r.EntryTerms)), func(i uint64) bool { return r.EntryTerms[i].Term == r.Term && index < i && i <= agreed })
}

func checkCommitTerm(c *model.Cluster, report model.Report, e model.Step) {
	const because = "Server %d, leader of term %d, committed index %d, an entry of term %d. A later leader can still overwrite that entry."
	s := c.Server(e.Server)
	if e.Kind == trace.Commit && s.Up && e.Role == trace.Leader && e.LogTerm > 0 && e.LogTerm < s.Term {
		report(e, []int{s.ID}, []int{s.RoleAt}, because, s.ID, s.Term, e.Index, e.LogTerm)
	}
	r, commit := announcedCommit(c, e)
	if r == nil {
		return
	}
	r.RecordTerms(e.Message, e.Pos)
	everywhere := len(c.AckedBy(r, commit))+1 == c.Size // no later leader can overwrite it, so §5.4.2 allows any term
	if f, known := r.EntryTerms[commit]; known && f.Term < r.Term && !laterEntryCommitted(c, r, commit) && !everywhere && !overstated(c, e) {
		report(e, []int{r.Leader}, []int{r.Pos, f.Pos}, because, r.Leader, r.Term, commit, f.Term)
	}
}

var CommitMajority = finding.Rule{
	ID: "commit-majority", Title: "A leader committed an entry that no majority had", Section: "§5.3, §5.4.2, Figure 2 (Leaders)",
	Says:  "A leader commits an entry only when more than half of all servers have stored it.",
	Check: matchCheck,
}

const matchCheck = "Is matchIndex set only after a successful reply, from that request's prevLogIndex and entries? Is it reset after an election?"

func checkCommitMajority(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if q := c.Quorum(s); e.Kind == trace.Commit && s.Up && e.Role == trace.Leader && (c.Dynamic || c.AllSelfReport()) && q.Known() {
		r := c.Leaders[s.Term]
		var have []int
		for id := range c.Size {
			other := c.Server(id)
			acked := r != nil && r.Leader == s.ID && id != s.ID && r.Acked[id] >= e.Index
			if holds(c, other, e) || acked || other.PersistedAfterKill >= e.Index {
				have = append(have, id)
			}
		}
		if !q.Agrees(func(id int) bool { return slices.Contains(have, id) }) {
			report(e, append(slices.Clone(have), s.ID), []int{s.RoleAt},
				"Server %d, leader of term %d, committed index %d. That entry, of term %d, was stored only on %s. A commit needs %s.",
				s.ID, s.Term, e.Index, e.LogTerm, phrase.ServerList(have), q)
		}
	}
	if r := announcing(c, e); r != nil && e.Index > c.HighestAcked {
		trigger, advice := commitTrigger(c, e)
		report(e, []int{r.Leader}, []int{r.Pos},
			"Server %d, leader of term %d, applied index %d as committed. A majority, %d of %d servers, had acknowledged only up to index %d.%s",
			r.Leader, r.Term, e.Index, c.Majority(), c.Size, c.HighestAcked, trigger, advice)
	}
	r, commit := announcedCommit(c, e)
	if r == nil || c.Majority() == 0 {
		return
	}
	if agreed := c.MajorityAcked(r); commit > agreed {
		evidence := slices.Sorted(maps.Values(r.AckAt))
		trigger, advice := commitTrigger(c, e)
		report(e, append(c.AckedBy(r, commit), r.Leader), evidence,
			"Server %d, leader of term %d, sent leaderCommit %d. A majority, %d of %d servers, had acknowledged only up to index %d.%s",
			r.Leader, r.Term, commit, c.Majority(), c.Size, agreed, trigger, advice)
	}
}

// holds reports whether a server may have persisted the entry of e. A service may record that only after its
// reply, so for it an entry in the log is enough.
func holds(c *model.Cluster, s *model.Server, e model.Step) bool {
	if s.Disk.Has(e.Index, e.LogTerm) || c.Unrecorded(s.ID) {
		return true
	}
	return c.Dynamic && s.ID != e.Server && e.Index <= s.Log.Last() && !decode.Differ(s.Log.Term(e.Index), e.LogTerm)
}

var commitVerified = finding.Rule{
	ID: "commit-verified", Title: "A follower committed an unverified entry", Section: "§5.3, Figure 2 (AppendEntries 5)",
	Says:  "A follower's commitIndex is at most leaderCommit, and at most the last index that the request covered.",
	Check: "Is commitIndex set to min(leaderCommit, prevLogIndex + number of entries)?",
	Read:  finding.PageOutdated,
}

func checkCommitVerified(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind != trace.Commit || !s.Up || e.Role == trace.Leader || !c.AllSelfReport() || s.Restored(e) {
		return
	}
	if e.Index > c.HighestCommitted && e.Index > c.HighestSnapshot {
		report(e, []int{s.ID}, nil, "Server %d, a follower, committed index %d. No leader had committed past index %d.", s.ID, e.Index, c.HighestCommitted)
		return
	}
	if done, known := c.Committed[e.Index]; known && decode.Differ(done.Term, s.Log.Term(e.Index)) {
		report(e, []int{s.ID, done.Server}, []int{done.Pos},
			"Server %d, a follower, committed its entry of term %d at index %d. The entry that server %d committed there (%s) has term %d.",
			s.ID, s.Log.Term(e.Index), e.Index, done.Server, c.When(done.Pos), done.Term)
	}
}

var commitForward = finding.Rule{
	ID: "commit-forward", Title: "commitIndex went down or past the end of the log", Section: "§5.3, Figure 2 (commitIndex)",
	Says:  "commitIndex never decreases and never passes the last log index.",
	Check: "Can a stale request lower commitIndex? Is it limited to the last new entry?",
}

func checkCommitForward(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if e.Kind != trace.Commit || !s.Up {
		return
	}
	switch {
	case e.Index < s.Commit:
		report(e, []int{s.ID}, nil, "Server %d's commitIndex went from %d to %d.", s.ID, s.Commit, e.Index)
	case e.Index > s.Log.Last():
		report(e, []int{s.ID}, nil, "Server %d committed index %d, but its log ends at index %d.", s.ID, e.Index, s.Log.Last())
	}
}

var LeaderCompleteness = finding.Rule{
	ID: "leader-completeness", Title: "A new leader was missing a committed entry", Section: "§5.4, Figure 3 (Leader Completeness)",
	Says:  "The leader of a term has every entry that was committed in an earlier term.",
	Check: "Check the log comparison in RequestVote, and the rule for advancing commitIndex.",
	Read:  finding.PageFigure8,
}

func watchCompleteness(c *model.Cluster, report model.Report) Watcher {
	lacks := func(e model.Step, r *model.Leadership, log *model.Log, index uint64, done model.CommittedEntry, evidence ...int) {
		if index <= log.Base || done.LeaderTerm >= r.Term || index <= log.Last() && !decode.Differ(log.Term(index), done.Term) {
			return
		}
		report(e, []int{r.Leader, done.Server}, evidence,
			"Server %d is leader of term %d, and its log %s. Server %d had committed index %d, of term %d, in term %d.",
			r.Leader, r.Term, describeEntry(log, index), done.Server, index, done.Term, done.LeaderTerm)
	}
	return func(e model.Step) {
		s := c.Server(e.Server)
		switch {
		case e.Kind == trace.RoleChange && s.Up && e.Role == trace.Leader:
			for index := s.Log.Base + 1; index <= c.HighestCommitted; index++ {
				if done, known := c.Committed[index]; known {
					lacks(e, &model.Leadership{Leader: s.ID, Term: e.Term}, &s.Log, index, done, done.Pos)
				}
			}
		case e.Kind == trace.Commit && s.Up && e.Role == trace.Leader && e.Index <= s.Log.Last() && e.Index-min(e.Index, e.Last) < model.MaxEntries:
			for _, term := range slices.Sorted(maps.Keys(c.Leaders)) {
				r := c.Leaders[term]
				if term <= s.Term || !r.LogKnown {
					continue
				}
				for index := e.Last + 1; index <= e.Index; index++ {
					lacks(e, r, &r.Log, index, model.CommittedEntry{Term: s.Log.Term(index), LeaderTerm: s.Term, Server: s.ID, Pos: e.Pos}, r.Pos)
				}
			}
		}
	}
}

// overstated reports whether e sends or applies an index that the server's recorded commitIndex never reached.
func overstated(c *model.Cluster, e model.Step) bool {
	index, own := e.Index, c.Value(e.Server, trace.StateCommit, e.Pos)
	if e.Kind == trace.Send {
		index = e.Message.Commit
	}
	return own != nil && c.Indexes.Plain() && own.Find(func(w *model.Write) bool { return w.AtLeast(index) || w.Fell() }) == nil
}

// commitTrigger says why a server committed too much at e: by its recorded state, or by what last reached it.
func commitTrigger(c *model.Cluster, e model.Step) (string, finding.Adjustment) {
	s, check, fact := c.Server(e.Server), "", ""
	r, own := c.Leaders[s.SeenTerm], c.Value(s.ID, trace.StateCommit, e.Pos)
	switch {
	case overstated(c, e):
		return fmt.Sprintf(" It had only %v.", own), finding.Retitle("A server used an index above its commitIndex as committed", "Does the applier stop at commitIndex? Is leaderCommit set to commitIndex?")
	case r != nil && r.Leader != s.ID || r == nil && c.NeverCampaigned(s.ID, s.SeenTerm):
		return "", finding.Advice("Is a follower's commitIndex at most leaderCommit? Does the applier stop at commitIndex?")
	}
	for id := 0; r != nil && id < c.Size && c.Indexes.Plain(); id++ {
		if match := c.Value(s.ID, trace.StateMatch, e.Pos, id); id != s.ID && match.AtLeast(r.Acked[id]+1) {
			return fmt.Sprintf(" It had %v, but server %d had acknowledged only index %d in this term.", match, id, r.Acked[id]), finding.Advice(matchCheck)
		} else if match != nil && own != nil {
			check = "matchIndex was right. Does the write of commitIndex " + own.Place() + " require more than half of all servers?"
		}
	}
	for at := e.Pos - 1; at > s.StartedAt && fact == "" && e.Pos-at < 1000; at-- {
		before, _ := c.StepAt(at)
		switch k := c.Calls[model.MessageID(before)]; {
		case before.Server != s.ID:
		case before.Kind == trace.Propose && before.Flag && before.Index == e.Index, before.Kind == trace.Enter && before.Text == "Start":
			fact = fmt.Sprintf(" No successful reply had reached it since Start was called (%s).", c.When(at))
			check = "Does Start itself advance commitIndex, or send on applyCh? "
		case before.Kind != trace.Return || !before.Flag || k == nil || k.Request.Term != s.SeenTerm:
		case k.Acknowledged() > 0:
			return "", finding.Advice(check)
		case k.Granted() && (c.Leaders[s.SeenTerm] == nil || len(c.Leaders[s.SeenTerm].Acked) == 0):
			fact = fmt.Sprintf(" It had just won its election (%s), and no AppendEntries of its term had succeeded yet.", c.When(at))
			check = "Does the server change commitIndex when it becomes leader, or start matchIndex above 0? A new leader commits nothing until a majority has an entry of its own term (§5.4.2). "
		}
	}
	return fact, finding.Advice(strings.TrimSpace(check))
}
