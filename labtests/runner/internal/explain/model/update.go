package model

import (
	"maps"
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
		s.LatestCommit, s.latestSent = 0, 0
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
	if s.Up && s.Busy == 0 && e.Term == s.SeenTerm && e.Term > s.LeaderTerm && s.Tail.Less(own) {
		s.Tail, s.TailTerm, s.TailAt, s.TailCall, s.Shorter = own, e.Term, e.Pos, nil, nil
	}
}

// link opens or closes a link. A server's writes survive while it has an open one.
func (c *Cluster) link(e Step) {
	c.openLinks[[2]int{e.Server, e.Peer}] = e.Flag
	for _, id := range []int{e.Server, e.Peer} {
		c.markDurable(c.Server(id), e.Pos)
	}
}

// markDurable records the persisted state as durable, unless the test is killing the server. A service's disk
// always survives its process.
func (c *Cluster) markDurable(s *Server, at int) {
	linked := func(link [2]int) bool { return c.openLinks[link] && (link[0] == s.ID || link[1] == s.ID) }
	if s.Up && c.SelfReports[s.ID] && (c.Dynamic || slices.ContainsFunc(slices.Collect(maps.Keys(c.openLinks)), linked)) {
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
		if !decode.IsRaft(k.Request) || decode.IsExtension(k.Request) || k.Request.Type == trace.RequestVote {
			return
		}
		to.Busy++
		for _, other := range to.Open {
			if other != k {
				other.Followed = true
				k.duringUnreadable = k.duringUnreadable || decode.UnreadableChange(other.Request)
			}
		}
		if decode.FromLeader(k.Request) {
			to.LeaderTerm, to.latestSent = max(to.LeaderTerm, k.Request.Term), max(to.latestSent, k.Sent)
		}
		to.CommitReceived = max(to.CommitReceived, k.Commits())
		if k.Request.Type == trace.InstallSnapshot {
			to.Installed = max(to.Installed, k.Request.Index)
		}
		stale := decode.Readable(k.Request) && k.Request.Term < to.SeenTerm // so it is rejected
		if !decode.Readable(k.Request) || k.Request.Term != to.TailTerm && !stale {
			to.previousTail = previousTail{k, to.Tail, to.TailTerm, to.TailCall}
			to.Tail, to.TailTerm = decode.Position{}, 0
			to.TailVersion++
		}
		k.TailVersion = to.TailVersion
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
		if _, known := r.EntryTerms[index]; !known && index > 0 && term > 0 {
			r.EntryTerms[index] = entryTerm{term, at}
		}
	}
	record(m.Index, m.LogTerm)
	if m.Type == trace.AppendEntries && m.Entries > 0 {
		record(decode.LastCovered(m), m.EntriesTerm)
	}
}

func (c *Cluster) updateReply(k *Call, to *Server, e Step) {
	to.Open = slices.DeleteFunc(to.Open, func(other *Call) bool { return other == k })
	if decode.IsRaft(k.Request) && !decode.IsExtension(k.Request) && k.Request.Type != trace.RequestVote && to.Busy > 0 && k.Handled > to.StartedAt {
		to.Busy--
	}
	to.LatestCommit = max(to.LatestCommit, k.Commits())
	if k.Request.Entries == 0 && !c.AcceptsHeartbeats {
		to.LatestCommit = max(to.LatestCommit, k.Request.Commit)
	}
	if !k.HasReply() {
		return
	}
	if k.ReceiverAlive() {
		to.observeTerm(k.Reply.Term, e.Pos)
	}
	// A rejected request truncates at most the entries from prevLogIndex on.
	if d := to.previousTail; d.by == k && k.Request.Type == trace.AppendEntries && !k.Reply.OK && k.ReceiverAlive() && k.TailVersion == to.TailVersion && d.tail.Index < k.Request.Index {
		to.Tail, to.TailTerm, to.TailCall = d.tail, d.tailTerm, d.tailCall
	}
	if m := k.Request; m.Type == trace.AppendEntries && k.Reply.OK && k.ReceiverAlive() && k.TailVersion == to.TailVersion && m.Term == to.TailTerm && decode.LastCovered(m) < to.Tail.Index {
		to.Shorter = k
	}
	index := k.Acknowledged()
	if index == 0 {
		return
	}
	if r := c.Leaders[k.Request.Term]; r != nil && r.Leader == k.From && k.To != k.From && index > r.Acked[to.ID] {
		r.Acked[to.ID], r.AckAt[to.ID] = index, e.Pos
		if c.Majority() > 0 {
			agreed := c.MajorityAcked(r)
			c.HighestAcked = max(c.HighestAcked, agreed)
			// The leader may have committed that index without announcing it.
			c.Server(k.From).observeLeaderCommit(agreed)
		}
	}
	m := k.Request
	if m.Type != trace.AppendEntries || !c.Verified(k) || k.Reply.Index > 0 && k.Reply.Index < decode.LastCovered(m) {
		return // a snapshot may come in chunks, and a success may cover only some of the entries
	}
	tail := decode.Position{Term: m.LogTerm, Index: decode.LastCovered(m)}
	if m.Entries > 0 {
		tail.Term = m.EntriesTerm
	}
	// A request of a later term may have taken effect after this one, even if it arrived first.
	if k.ReceiverAlive() && k.TailVersion == to.TailVersion && m.Term >= to.LeaderTerm && !k.duringUnreadable && (to.TailTerm != m.Term || to.Tail.Less(tail)) {
		to.Tail, to.TailTerm, to.TailAt, to.TailCall, to.Shorter = tail, m.Term, e.Pos, k, nil
	}
}
