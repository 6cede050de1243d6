package rules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// announcedCommit returns the leader and the leaderCommit of a request, if the leader itself advanced that
// index.
func announcedCommit(c *model.Cluster, e model.Step) (*model.Leadership, uint64) {
	if !e.SendsAppend() || c.SelfReports[e.Server] || c.Opaque || c.FromOldTerm(e) {
		return nil, 0
	}
	r := c.Leaders[e.Message.Term]
	if r == nil || r.Leader != e.Server {
		return nil, 0
	}
	if e.Message.Commit <= max(r.Floor, c.Server(e.Server).CommitReceived, committedElsewhere(c, e.Server)) {
		return nil, 0
	}
	return r, e.Message.Commit
}

// committedElsewhere returns the highest index that another server knows to be committed. A leader has all those
// entries, so it may adopt that index from a reply.
func committedElsewhere(c *model.Cluster, leader int) (index uint64) {
	for id := range c.Size {
		if other := c.Server(id); id != leader {
			index = max(index, other.CommitReceived, other.Delivered)
		}
	}
	return index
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
	next, sends := c.NextAppend(c.Server(e.Server), e.Pos)
	if sends && next.Message.Term == r.Term && next.Message.Commit >= e.Index {
		return r
	}
	return nil
}

var CommitCurrentTerm = finding.Rule{
	ID: "commit-current-term", Title: "A leader committed an entry of an older term by counting replicas",
	Section: "§5.4.2, Figure 8, Figure 2 (Leaders)",
	Says:    "A leader commits by counting replicas only if the entry is from its current term.",
	Read:    finding.PageFigure8,
}

// laterEntryCommitted reports whether a later entry of the leader's own term may be committed. A leader may
// limit leaderCommit to what the follower has.
func laterEntryCommitted(c *model.Cluster, r *model.Leadership, index uint64) bool {
	return r.SentOwnEntry(index+1, c.MajorityAcked(r))
}

// leaderCommits reports whether a self-reporting leader advances its commit index at e.
func leaderCommits(c *model.Cluster, e model.Step) bool {
	return c.Reports(e, trace.Commit) && e.Role == trace.Leader
}

// followerCommits is like leaderCommits for the other roles.
func followerCommits(c *model.Cluster, e model.Step) bool {
	return c.Reports(e, trace.Commit) && e.Role != trace.Leader
}

func checkCommitTerm(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if leaderCommits(c, e) && e.LogTerm > 0 && e.LogTerm < s.Term {
		report(e, []int{s.ID}, []int{s.RoleAt},
			"Server %d, leader of term %d, committed index %d, an entry of term %d.", s.ID, s.Term, e.Index, e.LogTerm)
	}
	r, commit := announcedCommit(c, e)
	if r == nil {
		return
	}
	r.RecordTerms(e.Message, e.Pos)
	entry, known := r.EntryTerms[commit]
	if !known || entry.Term >= r.Term || isSafeAnyway(c, r, commit) || overstated(c, e) {
		return
	}
	report(e, []int{r.Leader}, []int{r.Pos, entry.Pos},
		"In term %d, server %d sent leaderCommit %v. A request at %s gives that entry term %d.",
		r.Term, r.Leader, c.AsSent(e.Pos).Commit, c.When(entry.Pos), entry.Term,
		unlessRecorded(commitRecorded(c, e), "A leader advanced leaderCommit to an entry of an older term"))
}

// isSafeAnyway reports whether no later leader can overwrite an entry, so that §5.4.2 allows any term.
func isSafeAnyway(c *model.Cluster, r *model.Leadership, index uint64) bool {
	everywhere := len(c.AckedBy(r, index))+1 == c.Size
	return everywhere || laterEntryCommitted(c, r, index)
}

// commitRecorded reports whether the recorded commitIndex covers the leaderCommit that e sends.
func commitRecorded(c *model.Cluster, e model.Step) bool {
	return c.Value(e.Server, trace.StateCommit, e.Pos).AtLeast(c.Indexes.Commit(e.Message.Commit))
}

var CommitMajority = finding.Rule{
	ID: "commit-majority", Title: "A leader committed an entry that no majority had",
	Section: "§5.3, §5.4.2, Figure 2 (Leaders)",
	Says:    "A leader commits an entry only when more than half of all servers have stored it.",
}

// checkStoredMajority checks the commit of a self-reporting leader against what the servers have stored.
func checkStoredMajority(c *model.Cluster, report model.Report, e model.Step) {
	if !leaderCommits(c, e) {
		return
	}
	s := c.Server(e.Server)
	q := c.Quorum(s)
	if seesStorage := c.Dynamic || c.AllSelfReport(); !seesStorage || !q.Known() {
		return
	}
	have := holders(c, s, e)
	if !q.Agrees(func(id int) bool { return slices.Contains(have, id) }) {
		report(e, append(slices.Clone(have), s.ID), []int{s.RoleAt},
			"Server %d, leader of term %d, committed index %d. That entry, of term %d, was stored only on %s. "+
				"A commit needs %s.",
			s.ID, s.Term, e.Index, e.LogTerm, phrase.ServerList(have), q)
	}
}

// holders returns the servers that may have stored the entry which a leader commits at e.
func holders(c *model.Cluster, leader *model.Server, e model.Step) (have []int) {
	r := c.Led(leader.ID, leader.Term)
	for id := range c.Size {
		other := c.Server(id)
		acked := r != nil && id != leader.ID && r.Acked[id] >= e.Index
		if holds(c, other, e) || acked || other.PersistedAfterKill >= e.Index {
			have = append(have, id)
		}
	}
	return have
}

// checkAckedMajority checks what a leader applies and announces against the replies to its requests.
func checkAckedMajority(c *model.Cluster, report model.Report, e model.Step) {
	const acked = " A majority, %d of %d servers, had acknowledged only up to index %d.%s"
	if r := announcing(c, e); r != nil && e.Index > c.HighestAcked {
		trigger, title := commitTrigger(c, e, "A leader applied an entry that no majority had acknowledged")
		report(e, []int{r.Leader}, []int{r.Pos},
			"Server %d, which sent the AppendEntries of term %d, applied index %d."+acked,
			r.Leader, r.Term, e.Index, c.Majority(), c.Size, c.HighestAcked, trigger, title)
	}
	r, commit := announcedCommit(c, e)
	if r == nil || c.Majority() == 0 {
		return
	}
	if agreed := c.MajorityAcked(r); commit > agreed {
		trigger, title := commitTrigger(c, e, "A leaderCommit covered an entry that no majority had acknowledged")
		report(e, append(c.AckedBy(r, commit), r.Leader), slices.Sorted(maps.Values(r.AckAt)),
			"In term %d, server %d sent leaderCommit %v."+acked,
			r.Term, r.Leader, c.AsSent(e.Pos).Commit, c.Majority(), c.Size, agreed, trigger, title)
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
	ID: "commit-verified", Title: "A follower committed an unverified entry",
	Section: "§5.3, Figure 2 (AppendEntries 5)",
	Says:    "A follower's commitIndex is at most leaderCommit, and at most the last index that the request covered.",
	Read:    finding.PageOutdated,
}

func checkCommitVerified(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	if !followerCommits(c, e) || !c.AllSelfReport() || s.Restored(e) {
		return
	}
	if e.Index > c.HighestCommitted && e.Index > c.HighestSnapshot && !mayPrecedeLeader(c, s, e.Index) {
		report(e, []int{s.ID}, nil,
			"Server %d, a follower, committed index %d. No leader had committed past index %d.",
			s.ID, e.Index, c.HighestCommitted)
		return
	}
	if done, known := c.Committed[e.Index]; known && decode.Differ(done.Term, s.Log.Term(e.Index)) {
		report(e, []int{s.ID, done.Server}, []int{done.Pos},
			"Server %d, a follower, committed its entry of term %d at index %d. "+
				"The entry that server %d committed there (%s) has term %d.",
			s.ID, s.Log.Term(e.Index), e.Index, done.Server, c.When(done.Pos), done.Term)
	}
}

// mayPrecedeLeader reports whether the leader of a service's follower is entitled to commit an index. Such a leader
// announces the commit of a removal before it advances its own commit index.
func mayPrecedeLeader(c *model.Cluster, follower *model.Server, index uint64) bool {
	r := c.Leaders[follower.Term]
	if !c.Dynamic || r == nil {
		return false
	}
	leader := c.Server(r.Leader)
	log := &leader.Log
	if r.LogKnown {
		log = &r.Log // the leader may have been deposed since
	}
	if decode.Differ(log.Term(index), follower.Log.Term(index)) {
		return false
	}
	for decode.Differ(log.Term(index), r.Term) {
		index++ // replicas count only for an entry of the leader's own term
	}
	commit := model.Step{Event: &trace.Event{Server: leader.ID, Index: index, LogTerm: r.Term}}
	have := holders(c, leader, commit)
	return index <= log.Last() && c.Quorum(leader).Agrees(func(id int) bool { return slices.Contains(have, id) })
}

var commitForward = finding.Rule{
	ID: "commit-forward", Title: "commitIndex went down or past the end of the log",
	Section: "§5.3, Figure 2 (commitIndex)",
	Says:    "commitIndex never decreases and never passes the last log index.",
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
		report(e, []int{s.ID}, nil,
			"Server %d committed index %d, but its log ends at index %d.", s.ID, e.Index, s.Log.Last())
	}
}

var LeaderCompleteness = finding.Rule{
	ID: "leader-completeness", Title: "A new leader was missing a committed entry",
	Section: "§5.4, Figure 3 (Leader Completeness)",
	Says:    "The leader of a term has every entry that was committed in an earlier term.",
	Read:    finding.PageFigure8,
}

// completeness compares the logs of self-reporting leaders with the committed entries.
type completeness struct {
	*model.Cluster
	report  model.Report
	checked map[int]checkedLog // by server, at its latest election
}

// checkedLog is a log that had every committed entry up to an index.
type checkedLog struct {
	log   model.Log
	index uint64
}

func watchCompleteness(c *model.Cluster, report model.Report) Watcher {
	w := completeness{c, report, map[int]checkedLog{}}
	return func(e model.Step) {
		s := c.Server(e.Server)
		switch {
		case e.Kind == trace.RoleChange && s.Up && e.Role == trace.Leader:
			w.checkElected(s, e)
		case leaderCommits(c, e) && e.Index <= s.Log.Last() && e.Index-min(e.Index, e.Last) < model.MaxEntries:
			for _, r := range c.LeadersAfter(s.Term) {
				w.checkLaterLeader(r, s, e)
			}
		}
	}
}

// checkElected checks a new leader's log, except for the part that is unchanged since its last election.
func (w completeness) checkElected(s *model.Server, e model.Step) {
	good := checkedLog{s.Log, s.Log.Base}
	if before := w.checked[s.ID]; s.Log.Shares(&before.log, before.index) {
		good.index = max(good.index, before.index)
	}
	complete := true
	for _, index := range w.CommittedAfter(good.index) {
		done := w.Committed[index]
		missing := lacks(&s.Log, index, done)
		if missing && done.LeaderTerm < e.Term {
			w.reportMissing(e, &model.Leadership{Leader: s.ID, Term: e.Term, Log: s.Log}, index, done, done.Pos)
			break
		}
		if complete = complete && !missing; complete {
			good.index = index
		}
	}
	w.checked[s.ID] = good
}

// checkLaterLeader checks the entries that s commits at e against the log of a leader of a later term.
func (w completeness) checkLaterLeader(r *model.Leadership, s *model.Server, e model.Step) {
	if !r.LogKnown {
		return
	}
	for index := range w.Entries(e.Last+1, e.Index) {
		done := model.CommittedEntry{Term: s.Log.Term(index), LeaderTerm: s.Term, Server: s.ID, Pos: e.Pos}
		if lacks(&r.Log, index, done) {
			w.reportMissing(e, r, index, done, r.Pos)
			return
		}
	}
}

// lacks reports whether a committed entry is neither in a log nor in its snapshot.
func lacks(log *model.Log, index uint64, done model.CommittedEntry) bool {
	return index > log.Base && (index > log.Last() || decode.Differ(log.Term(index), done.Term))
}

func (w completeness) reportMissing(e model.Step, r *model.Leadership, index uint64, done model.CommittedEntry, evidence int) {
	w.report(e, []int{r.Leader, done.Server}, []int{evidence},
		"Server %d is leader of term %d, and its log %s. Server %d had committed index %d, of term %d, in term %d.",
		r.Leader, r.Term, describeEntry(&r.Log, index), done.Server, index, done.Term, done.LeaderTerm)
}

// overstated reports whether e sends or applies an index that the server's recorded commitIndex never reached.
func overstated(c *model.Cluster, e model.Step) bool {
	index, own := e.Index, c.Value(e.Server, trace.StateCommit, e.Pos)
	if e.Kind == trace.Send {
		index = e.Message.Commit
	}
	return own != nil && c.Indexes.Plain() && own.Highest < int64(index) && own.LastFall() == nil
}

// commitTrigger describes the recorded state with which a server applied or announced too much at e, or else
// what last reached it. It replaces the title if that state shows more.
func commitTrigger(c *model.Cluster, e model.Step, title string) (string, finding.Adjustment) {
	s := c.Server(e.Server)
	r := c.Led(s.ID, s.SeenTerm)
	switch {
	case overstated(c, e):
		return fmt.Sprintf(" It had only %v.", c.Value(s.ID, trace.StateCommit, e.Pos)),
			finding.Retitle("A server used an index above its commitIndex as committed")
	case r == nil && (c.HadLeader(s.SeenTerm) || c.NeverCampaigned(s.ID, s.SeenTerm)):
		return "", finding.Retitle(title) // a follower counts no replies
	}
	return cmp.Or(unearnedMatch(c, r, e), lastInput(c, s, e)), finding.Retitle(title)
}

// unearnedMatch describes a matchIndex above what its follower had acknowledged, or returns "".
func unearnedMatch(c *model.Cluster, r *model.Leadership, e model.Step) string {
	if r == nil || !c.Indexes.Plain() {
		return ""
	}
	for id := range c.Size {
		if match := c.Value(r.Leader, trace.StateMatch, e.Pos, id); id != r.Leader && match.AtLeast(r.Acked[id]+1) {
			return fmt.Sprintf(" It had %v, but server %d had acknowledged only index %d in this term.",
				match, id, r.Acked[id])
		}
	}
	return ""
}

// maxLookBack bounds the events that lastInput examines.
const maxLookBack = 1000

// lastInput describes a Start or a vote that reached a server after its last acknowledgement, or returns "".
func lastInput(c *model.Cluster, s *model.Server, e model.Step) string {
	r := c.Leaders[s.SeenTerm]
	for at := e.Pos - 1; at > max(s.StartedAt, e.Pos-maxLookBack, c.Begin-1); at-- {
		before, _ := c.StepAt(at)
		switch k := c.Calls[model.MessageID(before)]; {
		case before.Server != s.ID:
		case before.AcceptsCommand() && before.Index == e.Index, before.Enters("Start"):
			return fmt.Sprintf(" No successful reply had reached it since Start was called (%s).", c.When(at))
		case !before.GetsReply() || k == nil || k.Request.Term != s.SeenTerm:
		case k.Acknowledged() > 0:
			return ""
		case k.Granted() && (r == nil || len(r.Acked) == 0):
			return fmt.Sprintf(" It had received a vote at %s, and no entry had been acknowledged in its term.",
				c.When(at))
		}
	}
	return ""
}
