package source

import (
	"slices"
	"sort"
	"strconv"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/model"
)

// addCauses follows a fault back from the server that showed it: from its last commit to the acknowledgement
// behind it, and from a changed log, a snapshot or a panic to the line that sent the request.
func (s *selection) addCauses(at int, step Step) {
	server := trace.None
	if end := model.EndOf(s.Trace); end >= 0 {
		server = s.Lines[end].Server
		s.addSender(s.Lines[end].Call)
	}
	if len(step.Servers) > 0 {
		server = step.Servers[0]
	}
	end := sort.Search(len(s.Lines), func(i int) bool { return s.Lines[i].Before > at })
	if commit := s.lastInStep(step, server, end, writes(trace.StateCommit)); commit >= 0 {
		s.addCommit(step, commit)
	}
	byRequest := func(l *trace.Line) bool { return l.Call != 0 && changesLog(l) }
	if change := s.lastInStep(step, server, end, byRequest); change >= 0 {
		s.force(change)
		s.addSender(s.Lines[change].Call)
	}
	s.addSnapshotSender(step, server, at)
}

// lastInStep returns the position of a server's last matching line between the start of the step and end, or -1.
func (s *selection) lastInStep(step Step, server, end int, matches func(*trace.Line) bool) int {
	for i := end - 1; i >= 0 && s.Lines[i].At >= step.From; i-- {
		if l := &s.Lines[i]; l.Server == server && matches(l) {
			return i
		}
	}
	return -1
}

func writes(field trace.StateField) func(*trace.Line) bool {
	return func(l *trace.Line) bool { return l.Kind == trace.LineWrite && l.Field == field }
}

// addCommit chooses a commit. If the first server to commit that far was a leader, it also chooses that commit
// and the leader's last change of matchIndex before it.
func (s *selection) addCommit(step Step, commit int) {
	s.force(commit)
	first := s.firstCommit(s.write(commit).Settled().Value)
	if match := s.lastInStep(step, s.Lines[first].Server, first, writes(trace.StateMatch)); match >= 0 {
		s.force(match)
		s.force(first)
	}
}

// addSnapshotSender chooses the line that last sent a snapshot to a server in the step.
func (s *selection) addSnapshotSender(step Step, server, at int) {
	for _, e := range slices.Backward(s.Events[:max(at, 0)]) {
		isSnapshot := e.Kind == trace.Send && e.Message != nil && e.Message.Type == trace.InstallSnapshot
		if isSnapshot && e.Peer == server && e.At >= step.From {
			s.addSender(e.Message.ID)
			return
		}
	}
}

// lastHeartbeat returns the position of the line that sent the leader's last request to which a follower replied
// before it left the term. It returns -1 if there is none, or if the fault is another.
func (s *selection) lastHeartbeat(at int, step Step) int {
	if !step.LeftTerm || len(step.Servers) < 2 {
		return -1
	}
	follower, leader := step.Servers[0], step.Servers[1]
	end := sort.Search(len(s.Lines), func(i int) bool { return s.Lines[i].Before > at })
	if left := s.lastInStep(step, follower, end, writes(trace.StateTerm)); left >= 0 {
		at = s.Lines[left].Before
	}
	for _, e := range slices.Backward(s.Events[:max(at, 0)]) {
		isReply := e.Kind == trace.Reply && e.Message != nil
		if isReply && e.Server == leader && e.Peer == follower {
			return s.senderOf(e.Message.ID)
		}
	}
	return -1
}

// addSender chooses the line that sent an RPC. A copy that the network made has none.
func (s *selection) addSender(call uint64) { s.force(s.senderOf(call)) }

// senderOf returns the position of the line that sent an RPC, or -1.
func (s *selection) senderOf(call uint64) int {
	return slices.IndexFunc(s.Lines, func(l trace.Line) bool { return l.Call == call && s.records(&l, trace.Send) })
}

// force chooses the line at a position even if one like it has been chosen. It ignores a negative position.
func (s *selection) force(i int) {
	if i >= 0 && s.Lines[i].Stack != "" {
		s.chosen[act{object: strconv.Itoa(i)}] = i
	}
}
