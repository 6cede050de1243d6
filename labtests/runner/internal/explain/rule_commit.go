package explain

import (
	"maps"
	"slices"

	"pontoon.dev/go-shim/trace"
)

// agreed is the highest index that a majority's logs share with the leader's,
// as far as answers tell.
func (c *cluster) agreed(r *reign) uint64 {
	others := c.majority() - 1
	if others <= 0 {
		return absurd
	}
	var acked []uint64
	for id, index := range r.acked {
		if id != r.leader {
			acked = append(acked, index)
		}
	}
	if len(acked) < others {
		return 0
	}
	slices.Sort(acked)
	return acked[len(acked)-others]
}

// announced returns the reign and the commit index that a leader's message
// tells, if it is higher than what the leader can have come with.
func (c *cluster) announced(e step) (*reign, uint64) {
	if e.Kind != trace.Send || !fromLeader(e.Message) || e.Message.Type != trace.AppendEntries || c.tells[e.Server] || c.opaque || c.past(e) {
		return nil, 0
	}
	r := c.reigns[e.Message.Term]
	if r == nil || r.leader != e.Server || e.Message.Commit <= max(r.floor, c.server(e.Server).heard) {
		return nil, 0
	}
	return r, e.Message.Commit
}

// announcing returns the reign of a leader that hands over an entry, and says
// in its next message that it has committed it.
func (c *cluster) announcing(e step) *reign {
	if e.Kind != trace.Receive || e.Flag || !c.hearsAll() {
		return nil
	}
	r := c.reigns[c.server(e.Server).shown]
	if r == nil || r.leader != e.Server {
		return nil
	}
	for next := range c.after(e.at) {
		if next.Kind == trace.Send && next.Server == e.Server && !c.server(e.Server).left(small(next.Last)) && fromLeader(next.Message) && next.Message.Type == trace.AppendEntries {
			if next.Message.Term == r.term && next.Message.Commit >= e.Index {
				return r
			}
			return nil
		}
	}
	return nil
}

// hearsAll reports whether all acknowledgements are seen, so that what was not
// is not there.
func (c *cluster) hearsAll() bool {
	return !c.opaque && c.majority() > 0 && !c.told() && c.requests > 0
}

var commitCurrentTerm = check{
	Rule{
		ID: "commit-current-term", Title: "A leader committed an entry of an older term by counting replicas", Section: "§5.4.2, Figure 8, Figure 2 (Leaders)",
		Says:  "A leader commits by counting replicas only if the entry is from its current term.",
		Check: "Before you set commitIndex to N, do you check that log[N].term equals currentTerm?",
		Read:  pageFigure8,
	}, watchCommitTerm,
}

// follows reports whether an entry behind index, of the leader's own term, may
// be committed, so that those before it are: a leader may tell a follower of the
// part that it has.
func (c *cluster) follows(r *reign, index uint64) bool {
	agreed := c.agreed(r)
	for other, f := range r.said {
		if f.term == r.term && other > index && other <= agreed {
			return true
		}
	}
	return false
}

// everywhere reports whether every follower has acknowledged an index. No later leader
// can overwrite such an entry, so §5.4.2 allows committing it whatever its term.
func (c *cluster) everywhere(r *reign, index uint64) bool {
	have := c.having(r, index)
	have[r.leader] = true
	return len(have) == c.n
}

func watchCommitTerm(c *cluster, report report) watch {
	const because = "Server %d, leader of term %d, committed index %d, an entry of term %d. A later leader can still overwrite that entry."
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind == trace.Commit && s.up && e.Role == trace.Leader && e.LogTerm > 0 && e.LogTerm < s.term {
			report(e, []int{s.id}, []int{s.roleAt}, because, s.id, s.term, e.Index, e.LogTerm)
		}
		r, commit := c.announced(e)
		if r == nil {
			return
		}
		r.say(e.Message, e.at)
		if f, known := r.said[commit]; known && f.term < r.term && !c.follows(r, commit) && !c.everywhere(r, commit) {
			report(e, []int{r.leader}, []int{r.at, f.at}, because, r.leader, r.term, commit, f.term)
		}
	}
}

var commitMajority = check{
	Rule{
		ID: "commit-majority", Title: "A leader committed an entry that no majority had", Section: "§5.3, §5.4.2, Figure 2 (Leaders)",
		Says:  "A leader commits an entry only when more than half of all servers have stored it.",
		Check: "Is matchIndex set only after a successful reply, from that request's prevLogIndex and entries? Is it reset after an election?",
	}, watchCommitMajority,
}

func watchCommitMajority(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if q := c.quorum(s); e.Kind == trace.Commit && s.up && e.Role == trace.Leader && (c.changes || c.told()) && q.known() {
			r := c.reigns[s.term]
			have := map[int]bool{}
			for id := range c.n {
				other := c.server(id)
				acked := r != nil && r.leader == s.id && id != s.id && r.acked[id] >= e.Index
				if c.holds(other, e) || acked || other.late >= e.Index {
					have[id] = true
				}
			}
			if !q.agrees(func(id int) bool { return have[id] }) {
				report(e, append(sorted(have), s.id), []int{s.roleAt},
					"Server %d, leader of term %d, committed index %d. That entry, of term %d, was stored only on %s. A commit needs %s.",
					s.id, s.term, e.Index, e.LogTerm, serverList(sorted(have)), q)
			}
		}
		if r := c.announcing(e); r != nil && e.Index > c.ceiling {
			report(e, []int{r.leader}, []int{r.at},
				"Server %d, leader of term %d, committed and applied index %d. A majority, %d of %d servers, had acknowledged only up to index %d.",
				r.leader, r.term, e.Index, c.majority(), c.n, c.ceiling)
		}
		r, commit := c.announced(e)
		if r == nil || c.majority() == 0 {
			return
		}
		if agreed := c.agreed(r); commit > agreed {
			witnesses := slices.Sorted(maps.Values(r.ackAt))
			report(e, append(sorted(c.having(r, commit)), r.leader), witnesses,
				"Server %d, leader of term %d, sent leaderCommit %d. A majority, %d of %d servers, had acknowledged only up to index %d.",
				r.leader, r.term, commit, c.majority(), c.n, agreed)
		}
	}
}

// holds reports whether a server may have the entry that e is about on stable storage. One
// of a service may tell that only after its answer has left, so that it is enough if the
// entry is in its log.
func (c *cluster) holds(s *server, e step) bool {
	if s.disk.has(e.Index, e.LogTerm) || c.unseen(s.id) {
		return true
	}
	return c.changes && s.id != e.Server && e.Index <= s.log.last() && !differ(s.log.term(e.Index), e.LogTerm)
}

func (c *cluster) having(r *reign, index uint64) map[int]bool {
	have := map[int]bool{}
	for id, acked := range r.acked {
		if acked >= index {
			have[id] = true
		}
	}
	return have
}

// settled is a committed entry: its term, and the leader's term and the event
// that committed it.
type settled struct {
	term, by   uint64
	server, at int
}

// settle keeps what leaders that tell commit. Call it after the rules.
func (c *cluster) settle(s *server, e step) {
	if e.Role != trace.Leader || e.Index > s.log.last() || e.Index-min(e.Index, e.Last) > sane {
		return
	}
	for index := e.Last + 1; index <= e.Index; index++ {
		if _, done := c.committed[index]; !done {
			c.committed[index] = settled{s.log.term(index), s.term, s.id, e.at}
		}
	}
	c.highest = max(c.highest, e.Index)
}

var commitVerified = check{
	Rule{
		ID: "commit-verified", Title: "A follower committed an unverified entry", Section: "§5.3, Figure 2 (AppendEntries 5)",
		Says:  "A follower's commitIndex is at most leaderCommit, and at most the last index that the request covered.",
		Check: "Is commitIndex set to min(leaderCommit, prevLogIndex + number of entries)?",
		Read:  pageOutdated,
	}, watchCommitVerified,
}

func watchCommitVerified(c *cluster, report report) watch {
	unverified := watchUnverified(c, report)
	return func(e step) {
		unverified(e)
		s := c.server(e.Server)
		if e.Kind != trace.Commit || !s.up || e.Role == trace.Leader || !c.told() || s.restored(e) {
			return
		}
		if e.Index > c.highest && e.Index > c.snapshots {
			report(e, []int{s.id}, nil, "Server %d, a follower, committed index %d. No leader had committed past index %d.", s.id, e.Index, c.highest)
			return
		}
		if done, known := c.committed[e.Index]; known && differ(done.term, s.log.term(e.Index)) {
			report(e, []int{s.id, done.server}, []int{done.at},
				"Server %d, a follower, committed its entry of term %d at index %d. The entry that server %d committed there (%s) has term %d.",
				s.id, s.log.term(e.Index), e.Index, done.server, c.when(done.at), done.term)
		}
	}
}

var commitForward = check{
	Rule{
		ID: "commit-forward", Title: "commitIndex went down or past the end of the log", Section: "§5.3, Figure 2 (commitIndex)",
		Says:  "commitIndex never decreases and never passes the last log index.",
		Check: "Can a stale request lower commitIndex? Is it limited to the last new entry?",
	}, watchCommitForward,
}

func watchCommitForward(c *cluster, report report) watch {
	return func(e step) {
		s := c.server(e.Server)
		if e.Kind != trace.Commit || !s.up {
			return
		}
		switch {
		case e.Index < s.commit:
			report(e, []int{s.id}, nil, "Server %d's commitIndex went from %d to %d.", s.id, s.commit, e.Index)
		case e.Index > s.log.last():
			report(e, []int{s.id}, nil, "Server %d committed index %d, but its log ends at index %d.", s.id, e.Index, s.log.last())
		}
	}
}

var leaderCompleteness = check{
	Rule{
		ID: "leader-completeness", Title: "A new leader was missing a committed entry", Section: "§5.4, Figure 3 (Leader Completeness)",
		Says:  "The leader of a term has every entry that was committed in an earlier term.",
		Check: "Check the log comparison in RequestVote, and the rule for advancing commitIndex.",
		Read:  pageFigure8,
	}, watchCompleteness,
}

func watchCompleteness(c *cluster, report report) watch {
	lacks := func(e step, r *reign, log *journal, index uint64, done settled, witnesses ...int) {
		if index <= log.base || done.by >= r.term || index <= log.last() && !differ(log.term(index), done.term) {
			return
		}
		report(e, []int{r.leader, done.server}, witnesses,
			"Server %d is leader of term %d, and its log %s. Server %d had committed index %d, of term %d, in term %d.",
			r.leader, r.term, has(log, index), done.server, index, done.term, done.by)
	}
	return func(e step) {
		s := c.server(e.Server)
		switch {
		case e.Kind == trace.RoleChange && s.up && e.Role == trace.Leader:
			for index := s.log.base + 1; index <= c.highest; index++ {
				if done, known := c.committed[index]; known {
					lacks(e, &reign{leader: s.id, term: e.Term}, &s.log, index, done, done.at)
				}
			}
		case e.Kind == trace.Commit && s.up && e.Role == trace.Leader && e.Index <= s.log.last() && e.Index-min(e.Index, e.Last) < sane:
			for _, term := range slices.Sorted(maps.Keys(c.reigns)) {
				r := c.reigns[term]
				if term <= s.term || !r.told {
					continue
				}
				for index := e.Last + 1; index <= e.Index; index++ {
					lacks(e, r, &r.log, index, settled{s.log.term(index), s.term, s.id, e.at}, r.at)
				}
			}
		}
	}
}
