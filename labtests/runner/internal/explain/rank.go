package explain

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/rules"
)

// violation is one time that a rule was broken.
type violation struct {
	model.Step
	Finding
	highest uint64 // the highest index that any command had until then
}

// violations are those of a test.
type violations struct {
	all     map[string][]violation // by the rule's ID
	highest uint64
}

func (b *violations) update(e model.Step) {
	if e.Kind == trace.Propose && e.Flag || e.Kind == trace.Receive {
		b.highest = max(b.highest, e.Index)
	}
}

func (b *violations) add(e model.Step, f Finding) {
	if b.all == nil {
		b.all = map[string][]violation{}
	}
	b.all[f.Rule.ID] = append(b.all[f.Rule.ID], violation{e, f, b.highest})
}

// rank puts first what ended the test. Broken rules that cannot have led to that, as far
// as can be seen, come last.
func rank(c *model.Cluster, violations violations) {
	broken := c.Found
	c.Found = nil
	c.Symptom, c.WorkedAt = model.SymptomOf(c.Failure()), c.LastWorked()
	c.Diverged = len(violations.all[rules.StateMachineSafety.Rule.ID]) > 0
	if c.Symptom != model.WrongResult && c.Symptom != model.StateTooLarge && c.Symptom != model.WallTimeout && !c.Output.Survived {
		hints.Run(c, hints.Fatal)
	}
	explained := len(c.Found) > 0
	mayEnd := possibleCauses(c, violations)
	var led, later, harmless []Finding
	for _, f := range broken {
		all := violations.all[f.Rule.ID]
		first := slices.IndexFunc(all, func(b violation) bool { return fitsSymptom(c, b) && mayEnd(b) })
		switch {
		case explained && f.At >= c.Found[0].At:
			later = append(later, f)
		case explained || first < 0:
			f.Harmless = true
			harmless = append(harmless, f)
		default:
			led = append(led, all[first].Finding)
		}
	}
	inOrder(led)
	causesFirst(c, led)
	if len(led) == 0 {
		hints.Run(c, hints.ForSymptom(c))
	}
	if len(led)+len(c.Found) == 0 && (c.Symptom == model.NoProgress || c.Symptom == model.OtherSymptom) {
		hints.Run(c, hints.LastResort)
	}
	c.Found = slices.Concat(led, c.Found, later, harmless)
}

// possibleCauses returns what reports whether the test may have failed because of a breach.
func possibleCauses(c *model.Cluster, violations violations) func(b violation) bool {
	how := c.Ending()
	last, known := c.LastAction()
	ended := known && (how == model.Crashed || how == model.Exited) && len(violations.all[rules.StateMachineSafety.Rule.ID]) == 0
	inRaft := !c.PanicInService() && !model.IsNil.MatchString(c.Trace.Events[c.FailedAt].Text)
	noticed := noticedByServer(c, violations, how)
	split := map[uint64]bool{} // terms whose two leaders may have done harm
	rivals := harmfulRivals(c)
	for _, b := range violations.all[rules.ElectionSafety.Rule.ID] {
		if _, term, _ := c.ShowsLeader(b.Step); rivals(term) || noticed(b) {
			split[term] = true
		}
	}
	twice := map[uint64]bool{} // those of them in which a server was seen to vote twice
	for _, b := range violations.all[rules.OneVote.Rule.ID] {
		if term, _, _ := concerns(c, b.Step); split[term] {
			twice[term] = true
		}
	}
	return func(b violation) bool {
		term, _, _ := concerns(c, b.Step)
		switch b.Rule.ID {
		case rules.ElectionSafety.Rule.ID:
			if !split[term] {
				return false
			}
		case rules.OneVote.Rule.ID: // does harm if both candidates lead
			if len(split) == 0 || len(twice) > 0 && !twice[term] {
				return false
			}
		case rules.UpToDateLog.Rule.ID: // does harm if the candidate leads thereafter
			candidate := b.Peer
			if k := c.Calls[model.MessageID(b.Step)]; k != nil {
				candidate = k.From
			}
			if r := c.Leaders[term]; r == nil || r.Leader != candidate || r.Pos < b.Pos {
				return false
			}
		}
		// The same mistake may have been made once more where the process ended. If not,
		// who has applied later commands since then has a log that is in order again.
		return !ended || noticed(b) || inRaft && slices.Contains(b.Servers, last.Server) ||
			slices.ContainsFunc(b.Servers, func(id int) bool { return c.Server(id).Delivered <= b.highest })
	}
}

// subject matches the terms and indexes that the last words of a server or a process name.
var subject = regexp.MustCompile(`(?i)\b(term|index|entry)\W{1,2}(\d+)`)

// noticedByServer returns what reports whether a server stopped itself, or the process, because
// of the term or the index of an earlier breach. Code that finds its own state impossible
// tells of an effect: the breach is the cause.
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
	for _, b := range violations.all[rules.SelfCheck.Rule.ID] {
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

// harmfulRivals returns what reports whether two leaders of a term may have done harm: both
// took commands, or there was no later leader when the test ended.
func harmfulRivals(c *model.Cluster) func(term uint64) bool {
	took, latest := map[uint64]int{}, uint64(0) // by term: the first server that took a command
	both := map[uint64]bool{}
	for e := range c.Steps {
		if e.Kind != trace.Propose || !e.Flag {
			continue
		}
		first, taken := took[e.Term]
		if !taken {
			took[e.Term] = e.Server
		}
		both[e.Term] = both[e.Term] || taken && first != e.Server
	}
	for term := range c.Leaders {
		latest = max(latest, term)
	}
	return func(term uint64) bool { return both[term] || term == latest }
}

// logRules are the rules that a server seems to break whose log lacks entries, or has one
// twice, so that what is behind it stands at another index than everybody thinks.
var logRules = []rules.Check{
	rules.UpToDateLog, rules.DurableLog, rules.KeepMatching, rules.AckKept, rules.ConsistencyCheck, rules.ConflictReplaced, rules.LogMatching,
	rules.CommitMajority, rules.LeaderCompleteness, rules.ApplyCommitted, rules.StateMachineSafety,
}

// causesFirst puts two rules, which show late, before what follows from them: faults of
// logs whose servers had been sent a message that these rules are about.
func causesFirst(c *model.Cluster, led []Finding) {
	causeFirst(c, led, rules.KeepMatching, func(m *trace.Message, reach uint64) bool { return decode.LastCovered(m) < reach })
	causeFirst(c, led, rules.AppendOnce, func(m *trace.Message, reach uint64) bool { return m.Entries > 0 && m.Index < reach })
}

// causeFirst puts cause before the faults of logs of servers that had accepted a message
// which, to a log that reaches so far, may have done it.
func causeFirst(c *model.Cluster, led []Finding, cause rules.Check, may func(m *trace.Message, reach uint64) bool) {
	found := slices.IndexFunc(led, func(f Finding) bool { return f.Rule.ID == cause.Rule.ID })
	if found < 0 {
		return
	}
	since := firstAccepted(c, may)
	first := slices.IndexFunc(led[:found], func(f Finding) bool {
		return slices.ContainsFunc(logRules, func(of rules.Check) bool { return of.Rule.ID == f.Rule.ID }) &&
			slices.ContainsFunc(f.Servers, func(id int) bool { at, was := since[id]; return was && at < f.At })
	})
	if first >= 0 {
		f := led[found]
		copy(led[first+1:], led[first:found])
		led[first] = f
	}
}

// firstAccepted returns by server when it first accepted an AppendEntries of the kind, reach
// being the highest index that it had accepted entries for.
func firstAccepted(c *model.Cluster, kind func(m *trace.Message, reach uint64) bool) map[int]int {
	reach, since := map[int]uint64{}, map[int]int{}
	for e := range c.Steps {
		k := c.Calls[model.MessageID(e)]
		if e.Kind != trace.Reply || k == nil || !decode.FromLeader(k.Request) || k.HasReply() && !k.Reply.OK {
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
	is := func(checks ...rules.Check) bool {
		return slices.ContainsFunc(checks, func(k rules.Check) bool { return k.Rule.ID == b.Rule.ID })
	}
	switch c.Symptom {
	case model.StateTooLarge, model.TooSlow, model.WallTimeout:
		return false
	case model.OutOfOrder:
		return is(rules.ApplyOrder, rules.StartIndex, rules.NoNoop, rules.InstallForward, rules.SnapshotApplied, rules.SelfCheck)
	case model.WrongResult: // a service sees Raft only through Start and applyCh
		return c.Diverged || is(rules.ApplyOrder) && b.Index > 0
	case model.NoProgress:
		if is(rules.CommitCurrentTerm) || is(rules.ApplyOrder) && repeatsEntry(c, b.Step) {
			return false
		}
		if is(rules.OlderTerm, rules.TermFalls) && b.Pos < c.WorkedAt && !superseded(c, b) {
			return false
		}
		if is(rules.NoNoop) { // the test waits at the index that Start returned, so only a different index matters
			first := c.FirstApplied[model.ApplyKey{Kind: trace.Receive, Index: b.Index - 1}]
			return first.Event != nil && first.Text == b.Text
		}
		return is(rules.StartIndex) || !recovered(c, b)
	}
	return true
}

// superseded reports whether a term later than that of a violation already had a leader.
// If none had, going back to the older term cannot have replaced any entry.
func superseded(c *model.Cluster, b violation) bool {
	old, _, _ := concerns(c, b.Step)
	for term, r := range c.Leaders {
		if term > old && r.Pos < b.Pos {
			return true
		}
	}
	return false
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
