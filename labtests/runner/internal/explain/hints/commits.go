package hints

import (
	"cmp"
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var commitStalled = finding.Rule{
	ID: "commit-stalled", Title: "A majority acknowledged an entry, but leaderCommit stayed below it",
	Section: "§5.3, Figure 2 (Leaders)",
	Says:    "A leader commits an entry of its term once a majority has it, and sends the new commitIndex.",
}

var commitUnannounced = finding.Rule{
	ID: "commit-unannounced", Title: "A leader committed or applied an entry, but did not tell its followers",
	Section: "§5.3, Figure 2 (AppendEntries: leaderCommit)",
	Says:    "Every AppendEntries, including a heartbeat, carries the leader's commitIndex.",
}

// commitLag is a leaderCommit that stays below an entry of the leader's term which a majority has acknowledged.
type commitLag struct {
	leader *model.Leadership
	known  *model.Leadership // with only the acknowledgements that reached it
	index  uint64            // of that entry
	commit uint64            // the highest leaderCommit
	since  model.Step        // the reply with which the lag began
	sent   model.Step        // the leader's last request
	late   *model.Call       // the last reply since then that arrived after one for a higher index
}

// lastCommitLag returns the lag of the last leader if it is overdue at the failure, or else nil.
func lastCommitLag(c *model.Cluster) *commitLag {
	r := latestLeader(c)
	if r == nil || c.Opaque || c.Majority() < 2 {
		return nil
	}
	l := &commitLag{leader: r, known: &model.Leadership{Leader: r.Leader, Acked: map[int]uint64{}}}
	for e, k := range c.History {
		killed := e.Kind == trace.Kill && e.Server == r.Leader && e.Pos > r.Pos
		if killed && !l.isOverdue(e) {
			return nil // it had no time to commit
		}
		if sentBy(r, k) {
			l.update(c, e, k)
		}
	}
	if !l.isOverdue(c.EventAt(c.FailedAt)) || r.EntryTerms[l.index].Term != r.Term {
		return nil
	}
	return l
}

func (l *commitLag) update(c *model.Cluster, e model.Step, k *model.Call) {
	switch acked := k.Acknowledged(); {
	case e.Kind == trace.Send:
		l.commit, l.sent = max(l.commit, k.Request.Commit), e
	case !e.GetsReply() || k.To == k.From:
	case acked >= l.known.Acked[k.To]:
		l.known.Acked[k.To] = acked
	case acked > 0 && k.Request.Entries > 0:
		l.late = k
	}
	l.index = c.MajorityAcked(l.known)
	if l.index <= l.commit {
		l.since, l.late = model.Step{}, nil
	} else if l.since.Event == nil {
		l.since = e
	}
}

func (l *commitLag) isOverdue(now model.Step) bool {
	return l.since.Event != nil && now.At-l.since.At > model.Overdue
}

// value returns a variable of the leader at the failure.
func (l *commitLag) value(c *model.Cluster, field trace.StateField, peer ...int) *model.Write {
	return c.Value(l.leader.Leader, field, c.FailedAt, peer...)
}

// ownProgress says what the leader itself did with the entry: "committed", "applied" or "".
func (l *commitLag) ownProgress(c *model.Cluster) string {
	switch {
	case l.value(c, trace.StateCommit).AtLeast(c.Indexes.Commit(l.index)):
		return "committed"
	case c.Server(l.leader.Leader).Delivered >= l.index:
		return "applied"
	}
	return ""
}

func findUnannouncedCommit(c *model.Cluster, report model.Report) {
	l := lastCommitLag(c)
	if l == nil || l.ownProgress(c) == "" {
		return
	}
	r, state := l.leader, hadAt(c, c.FailedAt, l.value(c, trace.StateCommit))
	if l.sent.Pos < l.since.Pos {
		report(l.since, []int{r.Leader}, nil, "Server %d %s index %d, but sent no request of term %d after %s.%s",
			r.Leader, l.ownProgress(c), l.index, r.Term, c.When(l.sent.Pos), state)
		return
	}
	report(l.sent, []int{r.Leader, l.sent.Peer}, []int{l.since.Pos},
		"Server %d %s index %d, but no request of term %d carried that. Its last one had leaderCommit %v.%s",
		r.Leader, l.ownProgress(c), l.index, r.Term, c.AsSent(l.sent.Pos).Commit, state)
}

func findStalledCommit(c *model.Cluster, report model.Report) {
	l := lastCommitLag(c)
	if l == nil || l.ownProgress(c) != "" {
		return
	}
	r, have := l.leader, c.AckedBy(l.known, l.index)
	report(l.since, append(have, r.Leader), []int{r.EntryTerms[l.index].Pos},
		"Server %d received acknowledgements of index %d from %d of its %d followers in term %d. "+
			"From %s on, they were ahead of its leaderCommit, which never covered index %d.%s",
		r.Leader, l.index, len(have), c.Size-1, r.Term, c.When(l.since.Pos), l.commit+1, l.describeState(c))
}

// describeState describes a commitIndex or a matchIndex that fell, or else all of them.
func (l *commitLag) describeState(c *model.Cluster) string {
	state := []*model.Write{l.value(c, trace.StateCommit)}
	fell := Fall(&c.Run, state[0], c.FailedAt)
	copies := 1 // the leader's own
	for id := range c.Size {
		match := l.value(c, trace.StateMatch, id)
		state = append(state, match)
		switch {
		case match == nil || id == l.leader.Leader:
		case match.AtLeast(l.index):
			copies++
		case l.known.Acked[id] >= l.index && match.Fell() && match.Before > l.leader.Pos:
			fell = cmp.Or(fell, Fall(&c.Run, match, c.FailedAt))
		}
	}
	text := cmp.Or(fell, hadAt(c, c.FailedAt, state...))
	if counted := copies >= c.Majority() && fell == ""; counted || l.late == nil {
		return text
	}
	return fmt.Sprintf(" A reply from server %d for only index %d arrived late (%s).%s",
		l.late.To, l.late.Acknowledged(), c.When(l.late.Returned), text)
}
