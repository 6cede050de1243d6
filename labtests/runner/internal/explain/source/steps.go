package source

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
)

const (
	maxStepLines = 10 // from the step under test and its consequences
	maxLastLines = 3  // right before the fault showed
)

// Step is the part of a scenario of labrun check that tests a rule.
type Step struct {
	From, To time.Duration // what follows To only brings a fault to light
	Servers  []int         // that the step or the finding names, the most important first; nil is all
	Waited   bool          // the fault is that nothing happened, so the last lines say nothing
	Blocked  bool          // the fault is that a call did not return, which a stuck lock explains
	Acted    bool          // the fault is a wrong action, which a stuck lock cannot explain

	Crashed   bool          // the fault is a panic or an exit
	Delivered bool          // the fault is the first server's latest message on applyCh
	Restarted bool          // a server has read its persister, so the lines of Make can matter
	Round     time.Duration // the start of a sweep's round, if harmless rounds came before it
	Call      uint64        // the ID of the request that is the fault, or 0
	LeftTerm  bool          // the fault is that the first server left the term that the second one led
	Overtaker uint64        // the index of the snapshot that overtook the offending command on applyCh, or 0

	Method string // whose call did not return, if Blocked is true
	Topic  Topic
	Index  int   // the log index that the fault is about, or 0
	Stall  Stall // if Topic is OfStall
}

// OfStep describes what the servers did in the step under test of a scenario that failed at an event, and the
// locks that were stuck if they can matter. The second result is a row for a short report: a line that removed
// entries because of a request, or the lock. It is "" otherwise, because any other single line would be a guess.
func OfStep(t *trace.Trace, at int, step Step) (finding.Section, string) {
	section, key := actionsOf(t, at, step)
	locks, stuck := locksAt(t, at)
	if !stuck || step.Acted {
		return section, key
	}
	held := locks.Lines.Lines
	lockKey := strings.Join(held[:min(2, len(held))], "; ")
	if step.Blocked {
		return locks.Lines, lockKey
	}
	section.Lines = append(section.Lines, held...)
	return section, cmp.Or(key, lockKey)
}

// actionsOf is OfStep without the locks.
func actionsOf(t *trace.Trace, at int, step Step) (finding.Section, string) {
	s := newSelection(t)
	if heartbeat := s.lastHeartbeat(at, step); heartbeat >= 0 {
		s.add(heartbeat, true)
		step.From = t.Lines[heartbeat].At // the earlier ones came in time
	}
	first := ""
	for _, i := range s.stepLines(at, step) {
		if len(s.chosen) == maxStepLines {
			break
		}
		s.add(i, !changesLog(&t.Lines[i]))
		if len(s.chosen) == 1 && t.Lines[i].At <= step.To && s.removesEntries(i) {
			first = s.rows()[0]
		}
	}
	needsLast := !step.Waited || len(s.chosen) == 0
	s.force(s.offendingLine(at, step))
	s.force(s.overtakingLine(at, step))
	s.addDeepestCuts(at, step)
	s.addEarlierCuts(step)
	if covers(t, at) && needsLast {
		s.addLast(at, step)
		s.addCauses(at, step)
	}
	const title = `Your lines in the step under test ("<" means "called from"):`
	return finding.Section{Title: title, Lines: s.rowsOf(s.inRunOrder()), Places: s.places()}, first
}

func (step Step) names(server int) bool {
	return step.Servers == nil || slices.Contains(step.Servers, server)
}

// omits reports whether a line is of a harmless round, or only initializes an empty server.
func (step Step) omits(l *trace.Line) bool {
	inMake := l.Kind == trace.LineInitial || (strings.HasSuffix(l.Stack, " Make") && !strings.Contains(l.Stack, "go at "))
	makeMatters := step.Restarted || step.Crashed
	return l.At < step.Round || (inMake && !makeMatters)
}

// changesLog reports whether a line sets the log or the index of its snapshot.
func changesLog(l *trace.Line) bool {
	if l.Kind == trace.LineAssign {
		return true // it overwrites entries
	}
	return l.Field == trace.StateLogLength || l.Field == trace.StateLogIndex || l.Field == trace.StateSnapshot
}

// records reports whether a line belongs to an event of a kind.
func (s *selection) records(l *trace.Line, kind trace.Kind) bool {
	return ofEvent(s.Trace, l) && s.Events[l.Before].Kind == kind
}

// isAction reports whether a line is something that a Raft did, other than returning from GetState or Kill.
func (s *selection) isAction(l *trace.Line) bool {
	switch l.Kind {
	case trace.LineWrite, trace.LineAssign, trace.LineEnd:
		return true
	case trace.LineInitial:
		return l.At > 0 && (l.Field == trace.StateTerm || l.Field == trace.StateVote || changesLog(l))
	case trace.LineGuard:
		return l.Call != 0 // it decided a reply; the others are recorded only at the failure
	}
	if s.records(l, trace.State) || s.records(l, trace.Enter) {
		return false
	}
	return ofEvent(s.Trace, l) && !strings.HasSuffix(l.Stack, " Kill")
}

// path identifies a line together with the branch that it took.
func path(l *trace.Line) string {
	if l.Kind != trace.LineGuard {
		return l.Stack
	}
	result, _, _ := strings.Cut(l.Text, ",")
	return l.Stack + " " + result
}

// routine says how little a line tells about a step, from 0 to 3. IsNew is true if the set-up never ran it.
func (s *selection) routine(i int, isNew bool) int {
	l := &s.Lines[i]
	switch {
	case l.Kind == trace.LineInitial:
		return 2 // less than the lines that restore the state afterwards
	case changesLog(l) && (isNew || s.cutsLog(i)):
		return 0
	case s.records(l, trace.Save):
		return 2 // it repeats the write before it
	case changesLog(l), isNew:
		return 1
	case l.Kind == trace.LineWrite:
		return 2
	}
	return 3
}

func (s *selection) cutsLog(i int) bool {
	w := s.write(i)
	return w != nil && w.Fell()
}

// removesEntries reports whether a line truncates or overwrites the log while it handles an RPC.
func (s *selection) removesEntries(i int) bool {
	l := &s.Lines[i]
	if l.Call == 0 || !changesLog(l) {
		return false
	}
	return l.Kind == trace.LineAssign || s.cutsLog(i)
}

// stepLines returns the positions of the lines from the step to an event, the most telling first. Of equals the
// earliest comes first, because a server that is stuck repeats itself.
func (s *selection) stepLines(at int, step Step) (positions []int) {
	const aside = 2 // added for a line after the step, and for one of another server
	inSetUp, cost := map[string]bool{}, map[int]int{}
	for i := range s.Lines {
		l := &s.Lines[i]
		switch {
		case l.Before > at || !s.isAction(l):
		case l.At < step.From:
			inSetUp[path(l)] = true
		case step.omits(l):
		default:
			positions = append(positions, i)
			cost[i] = s.routine(i, !inSetUp[path(l)]) + aside*Rank(l.At > step.To) + aside*Rank(!step.names(l.Server))
		}
	}
	serverRank := func(i int) int { return Rank(slices.Index(step.Servers, s.Lines[i].Server) != 0) }
	slices.SortStableFunc(positions, func(a, b int) int { return cmp.Or(cost[a]-cost[b], serverRank(a)-serverRank(b)) })
	return positions
}

// addDeepestCuts chooses the truncation in the step that left each of its servers with the shortest log.
func (s *selection) addDeepestCuts(at int, step Step) {
	for i := range s.Lines {
		l := &s.Lines[i]
		inStep := step.From <= l.At && l.At <= step.To && l.Before <= at
		if !inStep || !step.names(l.Server) {
			continue
		}
		if w := s.write(i); w == nil || truncation(w) != w {
			continue
		}
		key := act{server: l.Server, object: "deepest cut"}
		if other, found := s.chosen[key]; !found || l.Value < s.Lines[other].Value {
			s.chosen[key] = i
		}
	}
}

// addEarlierCuts chooses the last line of the set-up that shortened the log of each of the step's servers, together
// with the writes that completed it. A snapshot that went wrong there may show only in the step.
func (s *selection) addEarlierCuts(step Step) {
	cuts := map[int]time.Duration{} // by server
	for i := range s.Lines {
		l := &s.Lines[i]
		if l.At < step.From && changesLog(l) && s.cutsLog(i) && !step.omits(l) {
			cuts[l.Server] = l.At
		}
	}
	for i := range s.Lines {
		l := &s.Lines[i]
		at, wasCut := cuts[l.Server]
		if wasCut && l.At == at && changesLog(l) && step.names(l.Server) {
			s.add(i, true)
		}
	}
}

// addLast chooses the last lines of the step's servers before an event, and the line that ended the process.
func (s *selection) addLast(at int, step Step) {
	last := &selection{Trace: s.Trace, recorded: s.recorded, chosen: map[act]int{}}
	for i := len(s.Lines) - 1; i >= 0 && len(last.chosen) < maxLastLines; i-- {
		l := &s.Lines[i]
		isRecent := l.Before <= at && s.isAction(l) && step.names(l.Server) && !step.omits(l)
		if isRecent || l.Kind == trace.LineEnd {
			last.add(i, true)
		}
	}
	for key, i := range last.chosen {
		key.object += " last" // the same line may also have run in the step
		s.chosen[key] = i
	}
}
