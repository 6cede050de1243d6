package explain

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/rules"
	"pontoon.dev/labrun/internal/explain/service"
)

// violation is one occurrence of a finding.
type violation struct {
	model.Step
	Finding
	highest uint64 // the highest index that any command had until then
}

// violations collects the violations in a test.
type violations struct {
	all     map[string][]violation // by the rule's ID
	highest uint64
}

func (b *violations) update(e model.Step) {
	if e.AcceptsCommand() || e.Kind == trace.Receive {
		b.highest = max(b.highest, e.Index)
	}
}

// keptViolations is how many of the first and of the last violations of a rule are kept. A Raft may break a rule with
// each event.
const keptViolations = 5000

func (b *violations) add(e model.Step, f Finding) {
	all := b.all[f.Rule.ID]
	if len(all) == 3*keptViolations {
		all = slices.Delete(all, keptViolations, 2*keptViolations)
	}
	b.all[f.Rule.ID] = append(all, violation{e, f, b.highest})
}

// rank orders the first violation of each rule by its relation to the failure, and adds the hints.
func rank(c *model.Cluster, first []Finding, violations violations, path *service.Path) []Finding {
	raftWorks := classifyFailure(c, violations, path)
	harm := newHarm(c, violations)
	conflict := firstConflict(c, violations)
	isTied := func(b violation) bool {
		if raftWorks {
			return reachedService(c, b, path)
		}
		return fitsSymptom(c, b) && harm.isPossible(b) && conflict.mayFollowFrom(b)
	}
	observed := hints.Run(c, hints.Fatal(c), nil)
	var causes, later, untied []Finding
	named := false // the code has itself stopped because of one of the causes
	for _, f := range first {
		all := violations.all[f.Rule.ID]
		switch tied := slices.IndexFunc(all, isTied); {
		case len(observed) > 0 && f.At >= observed[0].At:
			later = append(later, f)
		case len(observed) > 0 || tied < 0:
			f.Harmless = true
			untied = append(untied, f)
		default:
			causes = append(causes, all[tied].Finding)
			named = named || f.Rule.Is(rules.SelfCheck) || harm.noticed(all[tied])
		}
	}
	if len(causes) == 0 {
		present, past := splitByRecovery(c, hints.Run(c, hints.ForSymptom(c, raftWorks), observed))
		return panicFirst(c, slices.Concat(present, later, past, untied))
	}
	orderCauses(c, causes)
	found := slices.Concat(causes, hints.Run(c, hints.Supporting, nil), untied)
	if named {
		return found
	}
	return panicFirst(c, found)
}

// panicFirst makes a panic the headline. The trace cannot show whether an earlier finding led to it.
func panicFirst(c *model.Cluster, found []Finding) []Finding {
	for _, end := range hints.Run(c, hints.ForPanic(c), nil) {
		found = slices.DeleteFunc(found, func(f Finding) bool { return f.Rule.Is(end.Rule) })
		found = slices.Insert(found, 0, end)
	}
	return found
}

// classifyFailure sets the cluster's fields about the failure. A service sees Raft only through Start and applyCh.
// RaftWorks is true if those worked, so that only what the service received can matter.
func classifyFailure(c *model.Cluster, violations violations, path *service.Path) (raftWorks bool) {
	c.Symptom = model.SymptomOf(c.Failure())
	c.WorkedAt = c.Terms.LastWorked()
	c.Diverged = slices.ContainsFunc(violations.all[rules.StateMachineSafety.ID], func(b violation) bool {
		return path.Precedes(b.Step)
	})
	raftWorks = c.Service && !c.Diverged && (!c.ProcessEnded() || c.PanicInService())
	if raftWorks && path.Waited && c.Stalled() {
		c.Symptom, raftWorks = model.NoProgress, false
	}
	c.Terms.Symptom, c.Terms.WorkedAt = c.Symptom, c.WorkedAt
	return raftWorks
}

// orderCauses puts the earliest first, except for two violations that show only after their consequences.
func orderCauses(c *model.Cluster, causes []Finding) {
	endsEarly := func(m *trace.Message, reach uint64) bool { return decode.LastCovered(m) < reach }
	overlaps := func(m *trace.Message, reach uint64) bool { return m.Entries > 0 && m.Index < reach }
	inOrder(causes)
	causeFirst(c, causes, rules.KeepMatching, endsEarly)
	causeFirst(c, causes, rules.AppendOnce, overlaps)
}

// splitByRecovery separates the observations that still held at the failure from those that were over.
func splitByRecovery(c *model.Cluster, observed []Finding) (present, past []Finding) {
	for _, f := range observed {
		f.Harmless = hints.IsOver(c, f)
		if f.Harmless {
			past = append(past, f)
		} else {
			present = append(present, f)
		}
	}
	return present, past
}

// reachedService reports whether a violation gave a service something wrong on the path to the failure.
func reachedService(c *model.Cluster, b violation, path *service.Path) bool {
	switch c.Symptom {
	case model.StateTooLarge, model.TooSlow, model.TooManyRPCs, model.WallTimeout:
		return false
	}
	if !b.Rule.Is(rules.ApplyOrder, rules.InstallForward, rules.SnapshotIndex, rules.SnapshotApplied) {
		return false
	}
	if b.Rule.Is(rules.ApplyOrder) && b.Index == 0 {
		return false
	}
	repeated := repeatsEntry(c, b.Step)
	before := c.FirstApplied[model.ApplyKey{Kind: trace.Receive, Index: b.Index - 1}]
	if b.Rule.Is(rules.ApplyOrder) && !repeated && before.Event == nil && !c.WasStarted(b.Index-1) {
		return false // the gap is an entry of Raft's own, which no server delivers
	}
	return path.Contains(b.Step, decode.Owner(b.Event), b.highest, b.Rule.Is(rules.ApplyOrder), repeated)
}

// harm has the facts that decide whether a violation can have had an effect on the test.
type harm struct {
	*model.Cluster
	noticed func(violation) bool // see noticedByServer
	split   map[uint64]bool      // terms whose two leaders may have done harm
	twice   map[uint64]bool      // those of them in which a server was seen to vote twice
	ended   bool                 // the process ended, and no two servers had applied different commands
	endedOn int                  // the server that was active then
	inRaft  bool                 // a wrong state of Raft can explain that end
}

func newHarm(c *model.Cluster, violations violations) *harm {
	last, known := c.LastAction()
	h := &harm{
		Cluster: c, split: map[uint64]bool{}, twice: map[uint64]bool{},
		noticed: noticedByServer(c, violations, c.Ending()),
		ended:   known && c.ProcessEnded() && len(violations.all[rules.StateMachineSafety.ID]) == 0,
		endedOn: last.Server,
		inRaft:  !c.PanicInService() && !model.IsNil.MatchString(c.Trace.Events[c.FailedAt].Text),
	}
	rivals := harmfulRivals(c)
	for _, b := range violations.all[rules.ElectionSafety.ID] {
		if _, term, _ := c.ShowsLeader(b.Step); rivals(term) || h.noticed(b) {
			h.split[term] = true
		}
	}
	for _, b := range violations.all[rules.OneVote.ID] {
		if term, _, _ := concerns(c, b.Step); h.split[term] {
			h.twice[term] = true
		}
	}
	return h
}

func (h *harm) isPossible(b violation) bool {
	switch {
	case h.leftElectionUnchanged(b):
		return false
	case h.noticed(b):
		return true
	case h.EndedElsewhere:
		return false // one group does not see another's log
	case !h.ended:
		return true
	case h.inRaft && b.Rule.Is(rules.NoNoop, rules.StartTerm):
		return false // Raft does not read Start's results
	case h.inRaft && slices.Contains(b.Servers, h.endedOn):
		return true // the same mistake may have been made again there
	}
	// A server that has applied later commands since then has a correct log again.
	return slices.ContainsFunc(b.Servers, func(id int) bool { return h.Server(id).Delivered <= b.highest })
}

// leftElectionUnchanged reports whether b is a violation in an election that produced no harmful leader.
func (h *harm) leftElectionUnchanged(b violation) bool {
	term, _, _ := concerns(h.Cluster, b.Step)
	switch b.Rule.ID {
	case rules.ElectionSafety.ID:
		return !h.split[term]
	case rules.OneVote.ID: // does harm if both candidates lead
		return len(h.split) == 0 || (len(h.twice) > 0 && !h.twice[term])
	case rules.UpToDateLog.ID: // does harm if the candidate leads thereafter
		candidate := b.Peer
		if k := h.Calls[model.MessageID(b.Step)]; k != nil {
			candidate = k.From
		}
		r := h.Led(candidate, term)
		return r == nil || r.Pos < b.Pos
	}
	return false
}

// subject matches the terms and indexes in a fatal error message.
var subject = regexp.MustCompile(`(?i)\b(term|index|entry)\W{1,2}(\d+)`)

// noticedByServer returns a function that reports whether a later fatal error names the term or the index of a
// violation. Such an error is an effect, and the violation is its cause.
func noticedByServer(c *model.Cluster, violations violations, how model.Ending) func(b violation) bool {
	terms, indexes := map[uint64]int{}, map[uint64]int{} // the latest events that name them
	scan := func(at int) {
		for _, words := range subject.FindAllStringSubmatch(c.Trace.Events[at].Text, -1) {
			if n, _ := strconv.ParseUint(words[2], 10, 64); strings.EqualFold(words[1], "term") {
				terms[n] = at
			} else {
				indexes[n] = at
			}
		}
	}
	for _, b := range violations.all[rules.SelfCheck.ID] {
		scan(b.Pos)
	}
	if how == model.Crashed || how == model.Exited {
		scan(c.FailedAt)
	}
	return func(b violation) bool {
		term, first, last := concerns(c, b.Step)
		if terms[term] > b.Pos {
			return true
		}
		for index, at := range indexes {
			if at > b.Pos && first <= index && index <= last {
				return true
			}
		}
		return false
	}
}

// concerns returns the term and the indexes that an event, or its request, is about.
func concerns(c *model.Cluster, e model.Step) (term, first, last uint64) {
	if k := c.Calls[model.MessageID(e)]; k != nil {
		return k.Request.Term, k.Request.Index + 1, decode.LastCovered(k.Request)
	}
	if e.Kind == trace.Append {
		return e.Term, e.Index, e.Last
	}
	return e.Term, e.Index, e.Index
}

// harmfulRivals returns a function that reports whether two leaders of a term may have done harm: both
// accepted commands, or no later leader was elected.
func harmfulRivals(c *model.Cluster) func(term uint64) bool {
	took, both := map[uint64]int{}, map[uint64]bool{} // by term: the latest server that took a command
	for e := range c.Steps {
		if other, taken := took[e.Term]; e.Kind == trace.Propose && e.Flag {
			took[e.Term], both[e.Term] = e.Server, both[e.Term] || (taken && other != e.Server)
		}
	}
	latest := slices.Max(slices.AppendSeq([]uint64{0}, maps.Keys(c.Leaders)))
	return func(term uint64) bool { return both[term] || term == latest }
}

// logRules are the rules that a server appears to violate once its log has lost or duplicated an entry.
var logRules = []Rule{
	rules.UpToDateLog, rules.DurableLog, rules.KeepMatching, rules.AckKept, rules.ConsistencyCheck, rules.ConflictReplaced, rules.LogMatching,
	rules.CommitMajority, rules.LeaderCompleteness, rules.ApplyCommitted, rules.StateMachineSafety,
}

// causeFirst moves cause ahead of the violations of logRules by servers that had accepted a request which
// satisfies may. Reach is the highest index that the server had accepted before.
func causeFirst(c *model.Cluster, led []Finding, cause Rule, may func(m *trace.Message, reach uint64) bool) {
	found := slices.IndexFunc(led, func(f Finding) bool { return f.Rule.ID == cause.ID })
	if found < 0 {
		return
	}
	since := firstAccepted(c, may)
	first := slices.IndexFunc(led[:found], func(f Finding) bool {
		return f.Rule.Is(logRules...) &&
			slices.ContainsFunc(f.Servers, func(id int) bool { at, was := since[id]; return was && at < f.At })
	})
	if first >= 0 {
		f := led[found]
		copy(led[first+1:], led[first:found])
		led[first] = f
	}
}

// firstAccepted returns when each server first accepted such a request.
func firstAccepted(c *model.Cluster, kind func(m *trace.Message, reach uint64) bool) map[int]int {
	reach, since := map[int]uint64{}, map[int]int{}
	for e := range c.Steps {
		k := c.CallAt(e, trace.Reply)
		if !k.OfLeader() || (k.HasReply() && k.Rejected()) {
			continue
		}
		if _, was := since[k.To]; !was && kind(k.Request, reach[k.To]) {
			since[k.To] = e.Pos
		}
		if k.Request.Entries > 0 {
			reach[k.To] = max(reach[k.To], decode.LastCovered(k.Request))
		}
	}
	return since
}

// fitsSymptom reports whether a violation can produce the failure that the test reported.
func fitsSymptom(c *model.Cluster, b violation) bool {
	if b.Rule.Is(rules.StartTerm) && !c.Clients && !strings.Contains(strings.ToLower(c.Failure()), "term") {
		r := c.Leaders[b.Term] // few tests read the term, but all trust the claim to be leader
		return c.Symptom == model.NoProgress && r != nil && r.Leader != b.Server && c.Server(b.Server).SeenTerm == b.Term
	}
	switch c.Symptom {
	case model.StateTooLarge, model.TooSlow, model.TooManyRPCs, model.WallTimeout:
		return false
	case model.OutOfOrder:
		return b.Rule.Is(rules.ApplyOrder, rules.StartIndex, rules.NoNoop, rules.InstallForward, rules.SnapshotIndex, rules.SnapshotApplied, rules.SelfCheck)
	case model.WrongResult:
		return c.Diverged
	case model.NoProgress:
		return mayBlockProgress(c, b)
	}
	// A fault of terms or votes is over once its servers have applied newer commands without a conflict.
	return c.Diverged || c.Ending() != model.Reported || !b.Rule.Is(rules.OlderTerm, rules.TermFalls, rules.CommitCurrentTerm, rules.UpToDateLog) || !recovered(c, b)
}

// mayBlockProgress reports whether a violation can be why the test waited in vain.
func mayBlockProgress(c *model.Cluster, b violation) bool {
	switch {
	case b.Rule.Is(rules.CommitCurrentTerm), b.Rule.Is(rules.ApplyOrder) && repeatsEntry(c, b.Step):
		return false
	case b.Rule.Is(rules.OlderTerm, rules.TermFalls) && b.Pos < c.WorkedAt && !superseded(c, b):
		return false
	case b.Rule.Is(rules.NoNoop): // the test waits at the index that Start returned, so only a different index matters
		first := c.FirstApplied[model.ApplyKey{Kind: trace.Receive, Index: b.Index - 1}]
		return first.Event != nil && first.Text == b.Text
	}
	return b.Rule.Is(rules.StartIndex) || !recovered(c, b)
}

// superseded reports whether a term later than that of a violation already had a leader.
// If none had, going back to the older term cannot have replaced any entry.
func superseded(c *model.Cluster, b violation) bool {
	old, _, _ := concerns(c, b.Step)
	return c.Superseded(old, b.Pos)
}

// repeatsEntry reports whether e delivers the command that was delivered at its index before.
// A test that does not fail on that with "out of order" ignores it.
func repeatsEntry(c *model.Cluster, e model.Step) bool {
	first := c.FirstApplied[model.ApplyKey{Kind: e.Kind, Index: e.Index}]
	return e.Kind == trace.Receive && first.Event != nil && first.Pos < e.Pos && first.Digest == e.Digest
}

// recovered reports whether every server of a violation has since applied a newer command.
func recovered(c *model.Cluster, b violation) bool {
	return b.Pos < c.WorkedAt && !slices.ContainsFunc(b.Servers, func(id int) bool { return id >= 0 && c.Server(id).Delivered <= b.highest })
}
