package rules

import (
	"cmp"
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var ConsistencyCheck = finding.Rule{
	ID: "consistency-check", Title: "A follower accepted an AppendEntries that did not match its log",
	Section: "§5.3, Figure 2 (AppendEntries 2)",
	Says:    "A follower rejects an AppendEntries unless its entry at prevLogIndex has the term prevLogTerm.",
}

// checkAppendFits checks the entry before those that a self-reporting follower appends.
func checkAppendFits(c *model.Cluster, report model.Report, e model.Step) {
	if !c.Reports(e, trace.Append) || !e.CausedByPeer() || e.Index == 0 {
		return
	}
	s, prev := c.Server(e.Server), e.Index-1
	log := leaderLog(c, s, e.Peer)
	carriesPrev := func(m *trace.Message) bool { return m.Index < prev } // see ConflictReplaced
	switch {
	case prev > s.Log.Last():
		report(e, []int{s.ID, e.Peer}, nil,
			"Server %d appended index %d from server %d, but its log ended at index %d.",
			s.ID, e.Index, e.Peer, s.Log.Last())
	case log != nil && decode.Differ(log.Term(prev), s.Log.Term(prev)) && s.Accepting(carriesPrev) == nil:
		report(e, []int{s.ID, e.Peer}, nil,
			"Server %d appended index %d from server %d. "+
				"At index %d, its own entry has term %d and the leader's has term %d.",
			s.ID, e.Index, e.Peer, prev, s.Log.Term(prev), log.Term(prev))
	}
}

// checkCommitFits finds a self-reporting follower that commits while it handles a request that does not match.
func checkCommitFits(c *model.Cluster, report model.Report, e model.Step) {
	if !followerCommits(c, e) {
		return
	}
	s := c.Server(e.Server)
	if k := s.Accepting(func(m *trace.Message) bool { return conflicts(&s.Log, m) }); k != nil {
		report(e, []int{s.ID, k.From}, []int{k.Sent, k.Handled}, "Server %d used leaderCommit from %s. Its own log %s.",
			s.ID, describeAppend(c, k), describeEntry(&s.Log, k.Request.Index))
	}
}

// conflicts reports whether a log has an entry of another term at prevLogIndex.
func conflicts(log *model.Log, m *trace.Message) bool {
	return m.Index > log.Base && decode.Differ(log.Term(m.Index), m.LogTerm)
}

func describeAppend(c *model.Cluster, k *model.Call) string {
	return fmt.Sprintf("%s from server %d with %s", phrase.Request(k.Request), k.From, c.LogFields(k))
}

// mismatchedCommits tracks which leaderCommit each server may use.
type mismatchedCommits struct {
	*model.Cluster
	allowed    map[int]uint64      // the highest commit index that it may adopt
	mustReject map[int]*model.Call // the latest AppendEntries that it must reject
}

// watchMismatchedCommit finds a delivery that only the leaderCommit of a mismatched request covers.
func watchMismatchedCommit(c *model.Cluster, report model.Report) Watcher {
	m := mismatchedCommits{c, map[int]uint64{}, map[int]*model.Call{}}
	return func(e model.Step) {
		if k := c.CallAt(e, trace.Handle); k != nil {
			m.noteRequest(k)
		}
		if k := m.mustReject[e.Server]; k != nil && model.AppliesEntry(e) && m.aloneCovers(k, e.Index) {
			report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
				"Server %d received %s, and applied index %d. Only that request's leaderCommit covered the index. "+
					"Earlier, the server had %s.",
				k.To, describeAppend(c, k), e.Index, c.ShowedEntry(k.TailAt, k.Tail),
				finding.Retitle("A follower applied an entry after a request that contradicted an earlier entry"))
		}
	}
}

func (m mismatchedCommits) noteRequest(k *model.Call) {
	switch {
	case decode.UnreadableChange(k.Request):
		delete(m.mustReject, k.To)
	case !k.OfLeader():
	case k.Is(trace.InstallSnapshot):
		m.allowed[k.To] = max(m.allowed[k.To], k.Request.Commit, k.Request.Index)
	case k.Alone && k.ReceiverAlive() && mismatch(m.Cluster, k):
		m.mustReject[k.To] = k
	default:
		m.allowed[k.To] = max(m.allowed[k.To], k.Request.Commit)
	}
}

// aloneCovers reports whether nothing but k can have made its receiver apply an index.
func (m mismatchedCommits) aloneCovers(k *model.Call, index uint64) bool {
	switch s := m.Server(k.To); {
	case m.SelfReports[s.ID]: // see checkCommitFits
		return false
	case k.Rejected(): // see commitVerified
		return false
	case k.Followed || k.ToIncarnation != s.Incarnation: // the log may have changed since
		return false
	default:
		return max(m.allowed[s.ID], s.CommitAsLeader) < index && index <= k.Request.Commit
	}
}

// watchSuccess checks each successful reply to an AppendEntries.
func watchSuccess(c *model.Cluster, report model.Report) Watcher {
	firstIndex := lowestStarted(c)
	reach := map[int]uint64{}        // by server: the highest index that its log can have
	ahead := map[int][]*model.Call{} // by receiver: the AppendEntries that began beyond that index
	return func(e model.Step) {
		raiseReach(c, reach, ahead, e)
		if e.Kind == trace.Propose && !e.Flag && firstIndex > 1 {
			reach[e.Server]++ // Start may have appended the command anyway
		}
		switch k := c.RepliedBy(e); {
		case !k.AcceptedAppend():
		case c.SelfReports[k.To]:
			compareWithLog(c, report, e, k)
		case c.Verified(k) && k.Alone:
			compareWithMessages(c, report, e, k, reach[k.To])
		}
	}
}

func compareWithLog(c *model.Cluster, report model.Report, e model.Step, k *model.Call) {
	to, m := c.Server(k.To), k.Request
	pastEnd := m.Index > max(to.Log.Last(), to.Commit)
	if to.Term == m.Term && (pastEnd || conflicts(&to.Log, m)) {
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled}, "Server %d accepted %s. Its own log %s.",
			k.To, describeAppend(c, k), describeEntry(&to.Log, m.Index))
	}
}

func compareWithMessages(c *model.Cluster, report model.Report, e model.Step, k *model.Call, reach uint64) {
	switch to := c.Server(k.To); {
	case !k.Followed && mismatch(c, k):
		report(e, []int{k.To, k.From}, []int{to.TailAt, k.Sent, k.Handled},
			"Server %d accepted %s. Earlier, it had %s.",
			k.To, describeAppend(c, k), c.ShowedEntry(k.TailAt, k.Tail),
			finding.Retitle("A follower accepted an AppendEntries that contradicted an earlier entry"))
	case seesAllInput(c, k.To) && to.Busy == 1 && k.Request.Index > reach:
		report(e, []int{k.To, k.From}, []int{k.Sent, k.Handled},
			"Server %d accepted %s. It had received entries without a gap only up to index %d.",
			k.To, describeAppend(c, k), reach,
			finding.Retitle("A follower accepted a prevLogIndex beyond the entries that it had received"))
	}
}

// mismatch reports whether prevLogTerm contradicts the receiver's log.
func mismatch(c *model.Cluster, k *model.Call) bool {
	switch {
	case !contradicts(k.Request, k.Tail):
		return false
	case c.LogBelow(k.To, max(k.Handled, k.Sent), k.Tail.Index):
		return false // the log is shorter than the messages imply
	}
	return !c.HasNoOps() // otherwise Start's indexes are not the log's
}

// contradicts reports whether no log can have both an entry and the one that a request names as previous.
func contradicts(m *trace.Message, entry decode.Position) bool {
	switch {
	case entry.Index == 0 || m.Index > entry.Index:
		return false
	case m.LogTerm > entry.Term: // terms never decrease along a log
		return true
	}
	return m.Index == entry.Index && decode.Differ(m.LogTerm, entry.Term)
}

// raiseReach updates the highest index that each server's log can have.
func raiseReach(c *model.Cluster, reach map[int]uint64, ahead map[int][]*model.Call, e model.Step) {
	raise := func(id int, index uint64) { reach[id] = max(reach[id], index) }
	switch e.Kind {
	case trace.Propose, trace.Receive:
		raise(e.Server, e.Index)
	case trace.Send, trace.Handle:
		k := c.Calls[model.MessageID(e)]
		if k == nil || !decode.Readable(k.Request) {
			return
		}
		switch {
		case e.Kind == trace.Send:
			raise(k.From, decode.LastCovered(k.Request)) // its own log
		case k.Request.Type == trace.InstallSnapshot, k.Request.Index <= reach[k.To]: // k cannot justify itself
			raise(k.To, decode.LastCarried(k.Request))
			reach[k.To], ahead[k.To] = extendReach(c.Server(k.To), reach[k.To], ahead[k.To])
		case k.Is(trace.AppendEntries):
			ahead[k.To] = append(ahead[k.To], k)
		}
	}
}

// extendReach adds the entries of the requests that s is handling concurrently. It also returns the requests that are
// still beyond the new reach.
func extendReach(s *model.Server, reach uint64, ahead []*model.Call) (uint64, []*model.Call) {
	ahead = slices.DeleteFunc(ahead, func(k *model.Call) bool { return k.Replied >= 0 || k.Handled < s.StartedAt })
	slices.SortFunc(ahead, func(a, b *model.Call) int { return cmp.Compare(a.Request.Index, b.Request.Index) })
	for ; reach > 0 && len(ahead) > 0 && ahead[0].Request.Index <= reach; ahead = ahead[1:] {
		reach = max(reach, decode.LastCovered(ahead[0].Request))
	}
	return reach, ahead
}
