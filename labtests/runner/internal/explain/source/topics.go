package source

import (
	"fmt"
	"slices"
	"sort"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Topic is the kind of action that a fault is about. It selects the line that a summary names.
type Topic int

// Most topics select the last such line of the fault's first server.
const (
	NoTopic    Topic = iota
	OfRole           // a change of role
	OfTerm           // a change of term
	OfVote           // a vote that any server lost within its term, or else the last one that was granted
	OfCommit         // the first commit of the fault's index on any server
	OfLog            // a removal of entries on any server, or else a change of the log
	OfSave           // a save of the state
	OfRequest        // a request that it sent
	OfHandler        // its reply to a request
	OfReply          // a request to which it got a reply
	OfStart          // its return from Start
	OfDelivery       // a message that it sent on applyCh
	OfStall          // see stallPlace
)

// topicPlace returns the line of a step's topic before an event.
func (s *selection) topicPlace(at int, step Step) Place {
	if step.Topic == OfStall {
		return s.stallPlace(at, step)
	}
	if len(step.Servers) == 0 && step.Topic != OfRequest {
		return Place{}
	}
	if step.Topic == OfSave {
		return s.savePlace(at, step)
	}
	i := s.topicLine(at, step)
	if step.Topic == OfVote && s.crashesBeforeSave(i, at) {
		return s.placeAt(i).and(", and crashes before it saves again")
	}
	return s.placeAt(i)
}

func (s *selection) topicLine(at int, step Step) int {
	own := func(matches func(int) bool) int {
		return s.lastLine(at, func(i int) bool {
			return (len(step.Servers) == 0 || s.Lines[i].Server == step.Servers[0]) && matches(i)
		})
	}
	switch step.Topic {
	case OfRole:
		return own(s.sets(trace.StateRole))
	case OfTerm:
		return firstFound(s.lastHeartbeat(at, step), own(s.sets(trace.StateTerm)))
	case OfVote:
		return s.voteLine(at)
	case OfCommit:
		return s.commitLine(at, step)
	case OfLog:
		removal := s.lastLine(at, func(i int) bool { return s.removesEntries(i) && s.inStep(i, step) })
		return firstFound(removal, own(func(i int) bool { return changesLog(&s.Lines[i]) }))
	case OfRequest:
		return own(s.produces(trace.Send))
	case OfHandler:
		return own(s.produces(trace.Reply))
	case OfReply:
		return s.repliedLine(at, step.Servers[0])
	case OfDelivery:
		return own(func(i int) bool { return s.Lines[i].Kind == trace.LineDelivery })
	case OfStart:
		return s.lastLine(at, s.produces(trace.Propose))
	}
	return -1
}

func firstFound(positions ...int) int {
	for _, i := range positions {
		if i >= 0 {
			return i
		}
	}
	return -1
}

// lastLine returns the position of the last known line before an event that matches, or -1.
func (s *selection) lastLine(at int, matches func(i int) bool) int {
	for i := sort.Search(len(s.Lines), func(i int) bool { return s.Lines[i].Before > at }) - 1; i >= 0; i-- {
		if s.Lines[i].Stack != "" && matches(i) {
			return i
		}
	}
	return -1
}

func (s *selection) inStep(i int, step Step) bool {
	return step.From <= s.Lines[i].At && s.Lines[i].At <= step.To
}

func (s *selection) sets(field trace.StateField) func(int) bool {
	return func(i int) bool { return writes(field)(&s.Lines[i]) }
}

func (s *selection) produces(kind trace.Kind) func(int) bool {
	return func(i int) bool { return s.records(&s.Lines[i], kind) }
}

func (s *selection) grantsVote(i int) bool {
	l := &s.Lines[i]
	return writes(trace.StateVote)(l) && l.Value >= 0 && l.Value != int64(l.Server)
}

// voteLine returns the line at which a server lost a vote, if it then granted another in the same term. Otherwise it
// returns the line that granted the last vote.
func (s *selection) voteLine(at int) int {
	type ballot struct {
		server int
		term   int64
	}
	type vote struct {
		server    int
		candidate int64
	}
	first, lost, previous := map[ballot]int64{}, map[vote]int{}, map[int]int64{}
	for i := range s.Lines {
		l := &s.Lines[i]
		if l.Field != trace.StateVote || l.Before > at {
			continue
		}
		if old, known := previous[l.Server]; known && old != l.Value {
			lost[vote{l.Server, old}] = i
		}
		previous[l.Server] = l.Value
		key := ballot{l.Server, s.termAfter(i)}
		switch candidate, hasVoted := first[key]; {
		case hasVoted && candidate != l.Value && s.grantsVote(i):
			return s.lossOfVote(lost[vote{l.Server, candidate}], at)
		case !hasVoted && l.Kind == trace.LineWrite && l.Value >= 0:
			first[key] = l.Value
		}
	}
	return s.lastLine(at, s.grantsVote)
}

// lossOfVote returns the line behind a lost vote, given the first line with another value. If that follows a restart, it
// is the line that cast the vote if no save followed, and otherwise the one that decided the value after Make.
func (s *selection) lossOfVote(changed, at int) int {
	l, w := &s.Lines[changed], s.write(changed)
	if w == nil || w.Old != nil {
		return changed
	}
	started, _ := s.recorded.Started(l.Group, l.Server, l.Before)
	if vote := s.value(l.Server, trace.StateVote, started); vote != nil && s.crashesBeforeSave(vote.Pos, at) {
		return vote.Pos
	}
	return w.Settled().Pos
}

// crashesBeforeSave reports whether a line is a write whose server was killed before its next save, and before an event.
func (s *selection) crashesBeforeSave(i, at int) bool {
	if i < 0 || s.Lines[i].Stack == "" {
		return false
	}
	l := &s.Lines[i]
	started, _ := s.recorded.Started(l.Group, l.Server, l.Before)
	if started < 0 || (l.Call == 0 && s.Events[started].At == l.At) {
		return false // it may only restore a saved value
	}
	for _, e := range s.Events[l.Before:at] {
		if e.Server == l.Server && (e.Kind == trace.Save || e.Kind == trace.Kill) {
			return e.Kind == trace.Kill
		}
	}
	return false
}

// termAfter returns the term of a line's server at the end of that instant, because a Raft may set its vote first.
func (s *selection) termAfter(i int) int64 {
	l := &s.Lines[i]
	for j := sort.Search(len(s.Lines), func(j int) bool { return s.Lines[j].At > l.At }) - 1; j >= 0; j-- {
		if other := &s.Lines[j]; other.Server == l.Server && other.Field == trace.StateTerm {
			return other.Value
		}
	}
	return 0
}

// commitLine returns the first line that committed the step's index, or else the first server's last commit.
func (s *selection) commitLine(at int, step Step) int {
	isCommit := writes(trace.StateCommit)
	if first := s.firstCommit(int64(step.Index)); step.Index > 0 && first >= 0 && s.Lines[first].Before <= at {
		return first
	}
	return s.lastLine(at, func(i int) bool { return isCommit(&s.Lines[i]) && s.Lines[i].Server == step.Servers[0] })
}

// firstCommit returns the position of the first write that left a server's commitIndex at an index or above, or -1.
func (s *selection) firstCommit(index int64) int {
	for i := range s.Lines {
		if !s.sets(trace.StateCommit)(i) {
			continue
		}
		if w := s.write(i).Settled(); w.Value >= index {
			return w.Pos
		}
	}
	return -1
}

// savePlace returns the last save before the step's last crash, or else the first server's last save.
func (s *selection) savePlace(at int, step Step) Place {
	server, limit := step.Servers[0], "that"
	for pos, e := range slices.Backward(s.Events[:max(at, 0)]) {
		if e.Kind == trace.Kill && e.At >= step.From {
			server, at, limit = e.Server, pos, "its crash"
			break
		}
	}
	save := s.lastLine(at, func(i int) bool { return s.Lines[i].Server == server && s.produces(trace.Save)(i) })
	return s.placeAt(save).doing("saves its state for the last time before " + limit)
}

// repliedLine returns the line that sent the last request whose reply reached a server.
func (s *selection) repliedLine(at, server int) int {
	for _, e := range slices.Backward(s.Events[:max(at, 0)]) {
		if e.Kind == trace.Return && e.Flag && e.Server == server && e.Message != nil {
			return s.senderOf(e.Message.ID)
		}
	}
	return -1
}

// placeAt describes what the line at a position did. A negative position has no place.
func (s *selection) placeAt(i int) Place {
	if i < 0 {
		return Place{}
	}
	l := &s.Lines[i]
	action := verbs[l.Kind] + s.object(i)
	switch {
	case s.records(l, trace.Reply):
		action = s.describeReply(l.Before)
	case s.records(l, trace.Send) && s.Events[l.Before].Message != nil:
		action = fmt.Sprintf("sends S%d %s", s.Events[l.Before].Peer, phrase.Request(s.Events[l.Before].Message))
	case s.records(l, trace.Propose):
		action = "returns from Start"
	}
	return Place{Stack: l.Stack, Action: action, Subject: fmt.Sprint("S", l.Server)}
}
