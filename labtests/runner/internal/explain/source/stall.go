package source

import (
	"fmt"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Stall describes the servers that should have made progress.
type Stall struct {
	Leader  int // trace.None if they have none
	Behind  int // the one that has applied the least; of equals the leader
	Applied int // by that one
	Others  []int
}

// stallPlace follows a command backwards from applyCh: through the commit and the replication to the election. It
// returns the last line of the first of these stages that did not complete.
func (s *selection) stallPlace(at int, step Step) Place {
	stall := step.Stall
	if stall.Leader == trace.None {
		return s.electionPlace(at, step)
	}
	if s.value(stall.Behind, trace.StateCommit, at).AtLeast(uint64(stall.Applied) + 1) {
		return s.applierPlace(at, stall)
	}
	if stall.Behind != stall.Leader {
		return s.replicationPlace(at, stall.Leader, stall.Behind)
	}
	for _, follower := range stall.Others {
		if !s.accepts(at, stall.Leader, follower) {
			return s.replicationPlace(at, stall.Leader, follower)
		}
	}
	return s.commitPlace(at, stall)
}

// value returns the last write of a variable before an event, or nil.
func (s *selection) value(server int, field trace.StateField, at int, peer ...int) *model.Write {
	return (&model.Run{Recorded: s.recorded}).Value(server, field, at, peer...)
}

// applierPlace is for a server that has committed more than it delivers.
func (s *selection) applierPlace(at int, stall Stall) Place {
	last := s.value(stall.Behind, trace.StateCommit, at)
	if applied := s.value(stall.Behind, trace.StateApplied, at); applied.AtLeast(uint64(stall.Applied) + 1) {
		last = applied
	}
	place := s.placeAt(last.Pos).and(fmt.Sprintf(", but delivers no valid command after index %d on applyCh", stall.Applied))
	place.Undelivered = true
	return place
}

// lastRequest returns the positions of a recent request between two servers and of its reply. It prefers the last one
// that was rejected, because a leader may alternate between two requests. If no recent request got a reply, it returns
// the last one and -1.
func (s *selection) lastRequest(at, from, to int) (sent, replied int) {
	replies := map[uint64]int{}
	sent, replied = -1, -1
	for pos, e := range slices.Backward(s.Events[:max(at, 0)]) {
		if e.Message == nil || e.Server != from || e.Peer != to {
			continue
		}
		if e.Kind == trace.Reply {
			replies[e.Message.ID] = pos
		}
		if e.Kind != trace.Send {
			continue
		}
		if sent < 0 {
			sent = pos
		}
		reply, found := replies[e.Message.ID]
		switch {
		case s.Events[at].At-e.At > silence:
			return sent, replied
		case found && e.Message.Type == trace.AppendEntries && s.Events[reply].Message.Known && !s.Events[reply].Message.OK:
			return pos, reply
		case found && replied < 0:
			sent, replied = pos, reply
		}
	}
	return sent, replied
}

// silence is longer than the usual heartbeat intervals, and shorter than the usual election timeouts.
const silence = model.MaxSilence / 4

// accepts reports whether a follower has just accepted an AppendEntries of its leader.
func (s *selection) accepts(at, leader, follower int) bool {
	sent, replied := s.lastRequest(at, leader, follower)
	return replied >= 0 && s.Events[replied].Message.OK && s.Events[sent].Message.Type == trace.AppendEntries
}

// replicationPlace is for a follower that does not get its leader's entries.
func (s *selection) replicationPlace(at, leader, follower int) Place {
	sent, replied := s.lastRequest(at, leader, follower)
	next := s.value(leader, trace.StateNext, at, follower)
	switch {
	case sent < 0:
		return Place{}
	case replied < 0:
		request, ago := s.placeAt(s.senderOf(s.Events[sent].Message.ID)), s.Events[at].At-s.Events[sent].At
		if ago < silence {
			return request.and(", which gets no reply")
		}
		return request.and(fmt.Sprintf(", and nothing in the next %v", phrase.Round(ago)))
	case next == nil:
		return s.replyPlace(replied)
	}
	return s.replyPlace(replied).and(fmt.Sprintf(", which ends up with %v", next))
}

// commitPlace is for a leader whose followers accept its requests.
func (s *selection) commitPlace(at int, stall Stall) Place {
	progress := s.lastLine(at, func(i int) bool {
		return s.Lines[i].Server == stall.Leader && s.sets(trace.StateMatch)(i) && s.Lines[i].Peer != stall.Leader
	})
	if commit := s.value(stall.Leader, trace.StateCommit, at); commit != nil && progress >= 0 {
		return s.placeAt(progress).and(fmt.Sprintf(", but keeps %v", commit))
	}
	if len(stall.Others) == 0 {
		return Place{}
	}
	return s.replicationPlace(at, stall.Leader, stall.Others[0])
}

// electionPlace returns the last reply to the candidate with the most up-to-date log, which should win.
func (s *selection) electionPlace(at int, step Step) Place {
	var best *trace.Message
	replies, reply := map[uint64]int{}, -1
	for pos, e := range slices.Backward(s.Events[:max(at, 0)]) {
		if s.Events[at].At-e.At > model.MaxElectionTime {
			break
		}
		if e.Kind == trace.Reply && e.Message != nil {
			replies[e.Message.ID] = pos
		}
		if e.Kind != trace.Send || e.Message == nil || replies[e.Message.ID] == 0 {
			continue
		}
		if m := e.Message; best == nil || m.LogTerm > best.LogTerm || (m.LogTerm == best.LogTerm && m.Index > best.Index) {
			best, reply = m, replies[m.ID]
		}
	}
	if reply >= 0 {
		return s.replyPlace(reply)
	}
	return s.placeAt(s.lastLine(at, func(i int) bool { return step.names(s.Lines[i].Server) && s.sets(trace.StateRole)(i) }))
}

// replyPlace returns the line at which a handler returned the reply at a position.
func (s *selection) replyPlace(replied int) Place {
	return s.placeAt(slices.IndexFunc(s.Lines, func(l trace.Line) bool { return l.Before == replied && s.records(&l, trace.Reply) }))
}

// describeReply says how the event at a position replies to its request.
func (s *selection) describeReply(replied int) string {
	reply := &s.Events[replied]
	sent := slices.IndexFunc(s.Events, func(e trace.Event) bool {
		return e.Kind == trace.Send && e.Message != nil && reply.Message != nil && e.Message.ID == reply.Message.ID
	})
	if sent < 0 {
		return fmt.Sprintf("replies to S%d", reply.Server)
	}
	m, verb, detail := s.Events[sent].Message, "replies to", ""
	if m.Known && reply.Message.Known && m.Type != trace.InstallSnapshot {
		verb = map[bool]string{true: "accepts", false: "rejects"}[reply.Message.OK]
	}
	if name := indexNames[m.Type]; m.Known && name != "" {
		detail = fmt.Sprintf(" with %s %d", name, int64(m.Index))
	}
	return fmt.Sprintf("%s %s%s from S%d", verb, phrase.Request(m), detail, reply.Server)
}

var indexNames = map[trace.Type]string{
	trace.AppendEntries: "prevLogIndex", trace.RequestVote: "lastLogIndex", trace.InstallSnapshot: "lastIncludedIndex",
}
