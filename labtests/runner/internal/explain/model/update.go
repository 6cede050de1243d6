package model

import (
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Update brings the model up to date with e.
func (c *Cluster) Update(e Step) {
	if at := (ApplyKey{e.Kind, e.Index}); AppliesEntry(e) && e.Digest != 0 && c.FirstApplied[at].Event == nil {
		c.FirstApplied[at] = e
	}
	switch {
	case e.Message != nil:
		c.updateMessage(e)
	case decode.IsInternal(e.Kind):
		if s := c.Server(e.Server); s.Up {
			c.updateInternal(s, e)
		} else if e.Kind == trace.Persist {
			s.PersistedAfterKill = max(s.PersistedAfterKill, e.Index)
		}
	default:
		c.updateHarness(e)
	}
}

func (c *Cluster) updateHarness(e Step) {
	if e.Server < 0 {
		return
	}
	s := c.Server(e.Server)
	switch e.Kind {
	case trace.Resume:
		if s.StartedAt >= 0 { // the trace also has the previous file
			return
		}
		fallthrough
	case trace.Make:
		if s.TailCall == nil || !s.TailCall.Arrived {
			s.Tail, s.TailTerm = decode.Position{}, 0
			s.TailVersion++
		}
		s.Incarnation++
		s.Up, s.StartedAt, s.Open, s.Busy, s.PersistedAfterKill = true, e.Pos, nil, 0, 0
		s.LatestCommit, s.latestSent, s.unreadable = 0, 0, 0
		if s.SeenTerm > s.SentTerm {
			s.SeenTerm, s.SeenTermAt = s.SentTerm, s.SentTermAt
		}
		if c.SelfReports[s.ID] {
			c.HighestSnapshot = max(c.HighestSnapshot, e.Last) // a trace may begin with it
			s.restore(e)
			if e.Role == trace.Leader { // at a Resume
				c.leadershipOf(e.Term, s, e.Pos)
			}
		}
	case trace.Kill:
		s.Up = false
	case trace.Enter:
		if e.Text == "GetState" || e.Text == "Start" {
			s.Entered[e.Last] = methodEntry{e.At, s.SeenTerm, s.SeenTermAt}
		}
	case trace.State:
		delete(s.Entered, e.Last)
		s.observeTerm(e.Term, e.Pos)
		if e.Flag {
			c.leadershipOf(e.Term, s, e.Pos)
		}
	case trace.Propose:
		delete(s.Entered, e.Last)
		if e.Flag && !c.NeverCampaigned(s.ID, e.Term) { // otherwise the term is wrong
			s.observeTerm(e.Term, e.Pos)
			s.propose(e)
		}
	case trace.Link:
		c.link(e)
	case trace.Receive:
		s.Delivered, s.LatestCommit = max(s.Delivered, e.Index), max(s.LatestCommit, e.Index)
		r := c.Leaders[s.TailTerm]
		if own := s.TailCall == nil && s.Tail.Index == e.Index && r != nil && r.Leader == s.ID; own && !e.Flag && c.SeesAllAcks() && len(c.AckedBy(r, e.Index)) < c.Majority() {
			s.Counted, s.CountedAt = s.Tail, e.Pos
		}
	}
}

// propose records a leader's own entry. It is the log's last, unless a request is being handled.
func (s *Server) propose(e Step) {
	own := decode.Position{Term: e.Term, Index: e.Index}
	unchallenged := s.Busy == 0 && e.Term == s.SeenTerm && e.Term > s.LeaderTerm
	if s.Up && unchallenged && s.Tail.Less(own) {
		s.Tail, s.TailTerm, s.TailAt, s.TailCall, s.Shorter = own, e.Term, e.Pos, nil, nil
	}
}

// link opens or closes a link. A server's writes survive while it has an open one.
func (c *Cluster) link(e Step) {
	link := [2]int{e.Server, e.Peer}
	change := count(e.Flag) - count(c.openLinks[link])
	c.openLinks[link] = e.Flag
	for _, id := range link {
		c.Server(id).openLinks += change
		c.markDurable(c.Server(id), e.Pos)
	}
}

// count is 1 for true and 0 for false.
func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// markDurable records the persisted state as durable, unless the test is killing the server. A service's disk
// always survives its process.
func (c *Cluster) markDurable(s *Server, at int) {
	if s.Up && c.SelfReports[s.ID] && (c.Dynamic || s.openLinks > 0) {
		last := min(s.Disk.log.Last(), s.Disk.Dirty-min(s.Disk.Dirty, 1))
		s.Durable = durableState{s.Disk.Term, last, s.Disk.Vote, s.Disk.Voted && s.Disk.Vote >= 0, s.Disk.VoteAt, at}
	}
}

// Accepting returns the only AppendEntries of its own term that s is handling, if that satisfies is.
func (s *Server) Accepting(is func(m *trace.Message) bool) *Call {
	var found *Call
	for _, k := range s.Open {
		if decode.Readable(k.Request) && k.Request.Type == trace.AppendEntries && k.Request.Term == s.Term {
			if found != nil {
				return nil
			}
			found = k
		}
	}
	if found == nil || !is(found.Request) {
		return nil
	}
	return found
}

func (s *Server) observeTerm(term uint64, at int) {
	if term > s.SeenTerm && term < decode.Implausible {
		s.SeenTerm, s.SeenTermAt = term, at
	}
}

// observeSentTerm records a term that reached another server.
func (s *Server) observeSentTerm(term uint64, at int) {
	s.observeTerm(term, at)
	if term > s.SentTerm && term < decode.Implausible {
		s.SentTerm, s.SentTermAt = term, at
	}
}

// observeLeaderCommit notes what s may have committed as a leader.
func (s *Server) observeLeaderCommit(index uint64) {
	s.CommitAsLeader, s.LatestCommit = max(s.CommitAsLeader, index), max(s.LatestCommit, index)
}

// leadershipOf records that s leads a term. It returns nil if another server does.
func (c *Cluster) leadershipOf(term uint64, s *Server, at int) *Leadership {
	r := c.Leaders[term]
	if r == nil {
		r = &Leadership{Leader: s.ID, Term: term, Pos: at, EntryTerms: map[uint64]entryTerm{}, Acked: map[int]uint64{}, AckAt: map[int]int{}}
		r.Floor = max(s.CommitReceived, s.Delivered, s.CommitAsLeader)
		c.Leaders[term] = r
		later := len(c.LeadersAfter(term))
		c.leadersByTerm = slices.Insert(c.leadersByTerm, len(c.leadersByTerm)-later, r)
		if later == 0 {
			c.newestLeaders = append(c.newestLeaders, r)
		}
	}
	if r.Leader != s.ID {
		return nil
	}
	return r
}

func (c *Cluster) updateMessage(e Step) {
	k := c.Calls[e.Message.ID]
	if k == nil {
		return
	}
	from, to := c.Server(k.From), c.Server(k.To)
	switch e.Kind {
	case trace.Send:
		if c.SentBy(e) != nil {
			from.observeTerm(k.Request.Term, e.Pos)
		}
		if decode.Readable(k.Request) && k.Request.Type == trace.RequestVote {
			c.VoteRequests++
		}
		if !decode.FromLeader(k.Request) {
			return
		}
		if r := c.leadershipOf(k.Request.Term, from, e.Pos); r != nil {
			c.LeaderRequests++
			if !c.FromOldTerm(e) {
				r.RecordTerms(k.Request, e.Pos)
			}
			from.observeLeaderCommit(k.Request.Commit)
		}
	case trace.Handle:
		if decode.Readable(k.Request) && from.Up && k.FromIncarnation == from.Incarnation {
			from.observeSentTerm(k.Request.Term, k.Sent)
		}
		to.Open = append(to.Open, k)
		if k.mayChangeLog() {
			to.beginChange(k)
		}
	case trace.Reply:
		c.updateReply(k, to, e)
	case trace.Return:
		if k.Arrived && k.HasReply() && k.ReceiverAlive() && to.Incarnation == k.ToIncarnation {
			to.observeSentTerm(k.Reply.Term, k.Replied)
		}
	}
}

// RecordTerms records the terms of the entries that a leader's request mentions.
func (r *Leadership) RecordTerms(m *trace.Message, at int) {
	record := func(index, term uint64) {
		if _, known := r.EntryTerms[index]; known || index == 0 || term == 0 {
			return
		}
		r.EntryTerms[index] = entryTerm{term, at}
		if term == r.Term {
			place, _ := slices.BinarySearch(r.ownIndexes, index)
			r.ownIndexes = slices.Insert(r.ownIndexes, place, index)
		}
	}
	record(m.Index, m.LogTerm)
	if m.Type == trace.AppendEntries && m.Entries > 0 {
		record(decode.LastCovered(m), m.EntriesTerm)
	}
}

// SentOwnEntry reports whether the leader's requests mention an entry of its own term between two indexes, inclusive.
func (r *Leadership) SentOwnEntry(first, last uint64) bool {
	at, _ := slices.BinarySearch(r.ownIndexes, first)
	return at < len(r.ownIndexes) && r.ownIndexes[at] <= last
}

// beginChange notes that s begins to handle a request that may change its log.
func (s *Server) beginChange(k *Call) {
	s.Busy++
	for _, other := range slices.Backward(s.Open[:len(s.Open)-1]) { // the last one is k
		if other.Followed {
			break // so are all before it
		}
		other.Followed = true
	}
	k.duringUnreadable = s.unreadable > 0
	s.unreadable += count(decode.UnreadableChange(k.Request))
	if k.OfLeader() {
		s.LeaderTerm, s.latestSent = max(s.LeaderTerm, k.Request.Term), max(s.latestSent, k.Sent)
	}
	s.CommitReceived = max(s.CommitReceived, k.Commits())
	if k.Is(trace.InstallSnapshot) {
		s.Installed = max(s.Installed, k.Request.Index)
	}
	ofNewLeader := k.Request.Term != s.TailTerm && k.Request.Term >= s.SeenTerm
	if ofNewLeader || !decode.Readable(k.Request) {
		s.previousTail = previousTail{k, s.Tail, s.TailTerm, s.TailCall}
		s.Tail, s.TailTerm = decode.Position{}, 0
		s.TailVersion++
	}
	k.TailVersion = s.TailVersion
}

// endHandling removes a request from those that s is handling. Thousands may be waiting for a lock.
func (s *Server) endHandling(k *Call) {
	at, isOpen := slices.BinarySearchFunc(s.Open, k.Handled, func(other *Call, handled int) int { return other.Handled - handled })
	if !isOpen {
		return
	}
	s.unreadable -= count(decode.UnreadableChange(k.Request))
	if at >= len(s.Open)/2 {
		s.Open = slices.Delete(s.Open, at, at+1)
		return
	}
	copy(s.Open[1:], s.Open[:at])
	s.Open = s.Open[1:]
}

func (c *Cluster) updateReply(k *Call, to *Server, e Step) {
	to.endHandling(k)
	if k.mayChangeLog() && to.Busy > 0 && k.Handled > to.StartedAt {
		to.Busy--
	}
	to.LatestCommit = max(to.LatestCommit, k.Commits())
	if k.Request.Entries == 0 && !c.AcceptsHeartbeats {
		to.LatestCommit = max(to.LatestCommit, k.Request.Commit)
	}
	if !k.HasReply() {
		return
	}
	c.recordAck(k)
	if !k.ReceiverAlive() {
		return
	}
	to.observeTerm(k.Reply.Term, e.Pos)
	// A snapshot may come in chunks, so its reply says nothing about the log.
	if k.Is(trace.AppendEntries) && k.TailVersion == to.TailVersion {
		c.updateTail(k, to)
	}
}

// recordAck notes how far a reply lets its leader assume that the follower's log matches.
func (c *Cluster) recordAck(k *Call) {
	r, index := c.Led(k.From, k.Request.Term), k.Acknowledged()
	if r == nil || k.To == k.From || index <= r.Acked[k.To] {
		return
	}
	r.Acked[k.To], r.AckAt[k.To] = index, k.Replied
	if c.Majority() > 0 {
		agreed := c.MajorityAcked(r)
		c.HighestAcked = max(c.HighestAcked, agreed)
		// The leader may have committed that index without announcing it.
		c.Server(k.From).observeLeaderCommit(agreed)
	}
}

// updateTail notes what the reply to an AppendEntries shows about the end of the follower's log.
func (c *Cluster) updateTail(k *Call, to *Server) {
	m, tail := k.Request, decode.LastEntry(k.Request)
	if k.Rejected() {
		// A rejected request truncates at most the entries from prevLogIndex on.
		if d := to.previousTail; d.by == k && d.tail.Index < m.Index {
			to.Tail, to.TailTerm, to.TailCall = d.tail, d.tailTerm, d.tailCall
		}
		return
	}
	if m.Term == to.TailTerm && tail.Index < to.Tail.Index {
		to.Shorter = k
	}
	if c.provesTail(k, to) && (to.TailTerm != m.Term || to.Tail.Less(tail)) {
		to.Tail, to.TailTerm, to.TailAt, to.TailCall, to.Shorter = tail, m.Term, k.Replied, k, nil
	}
}

// provesTail reports whether a follower must have the last entry of a request that it has just accepted.
func (c *Cluster) provesTail(k *Call, to *Server) bool {
	switch {
	case k.Acknowledged() == 0 || !c.Verified(k):
		return false
	case 0 < k.Reply.Index && k.Reply.Index < decode.LastCovered(k.Request): // it accepted only some entries
		return false
	}
	// A request of a later term may have taken effect after this one, even if it arrived first.
	return k.Request.Term >= to.LeaderTerm && !k.duringUnreadable
}
