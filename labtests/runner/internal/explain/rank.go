package explain

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// breach is one time that a rule was broken.
type breach struct {
	step
	Finding
	highest uint64 // the highest index that any command had until then
}

// breaches are those of a test.
type breaches struct {
	all     map[string][]breach // by the rule's ID
	highest uint64
}

func (b *breaches) see(e step) {
	if e.Kind == trace.Propose && e.Flag || e.Kind == trace.Receive {
		b.highest = max(b.highest, e.Index)
	}
}

func (b *breaches) add(e step, f Finding) {
	if b.all == nil {
		b.all = map[string][]breach{}
	}
	b.all[f.Rule.ID] = append(b.all[f.Rule.ID], breach{e, f, b.highest})
}

// rank puts first what ended the test. Broken rules that cannot have led to that, as far
// as can be seen, come last.
func (c *cluster) rank(said breaches) {
	broken := c.found
	c.found = nil
	c.symptom, c.workedAt = symptomOf(c.failure()), c.lastWorked()
	c.diverged = len(said.all[stateMachineSafety.rule.ID]) > 0
	if c.symptom != wrongResult && c.symptom != stateTooLarge && c.symptom != wallTimeout && !c.output.survived {
		c.suspect(ends)
	}
	explained := len(c.found) > 0
	mayEnd := c.causes(said)
	var led, later, harmless []Finding
	for _, f := range broken {
		all := said.all[f.Rule.ID]
		first := slices.IndexFunc(all, func(b breach) bool { return c.fitsSymptom(b) && mayEnd(b) })
		switch {
		case explained && f.At >= c.found[0].At:
			later = append(later, f)
		case explained || first < 0:
			f.Harmless = true
			harmless = append(harmless, f)
		default:
			led = append(led, all[first].Finding)
		}
	}
	inOrder(led)
	c.causesFirst(led)
	if len(led) == 0 {
		c.suspect(c.fittingNotes())
	}
	if len(led)+len(c.found) == 0 && (c.symptom == noProgress || c.symptom == otherSymptom) {
		c.suspect(faint)
	}
	c.found = slices.Concat(led, c.found, later, harmless)
}

// causes returns what reports whether the test may have failed because of a breach.
func (c *cluster) causes(said breaches) func(b breach) bool {
	how := c.ending()
	last, known := c.lastDeed()
	ended := known && (how == crashed || how == exited) && len(said.all[stateMachineSafety.rule.ID]) == 0
	inRaft := !c.ofService() && !isNil.MatchString(c.t.Events[c.bad].Text)
	noticed := c.noticed(said, how)
	split := map[uint64]bool{} // terms whose two leaders may have done harm
	rivals := c.rivals()
	for _, b := range said.all[electionSafety.rule.ID] {
		if _, term, _ := c.leadership(b.step); rivals(term) || noticed(b) {
			split[term] = true
		}
	}
	twice := map[uint64]bool{} // those of them in which a server was seen to vote twice
	for _, b := range said.all[oneVote.rule.ID] {
		if term, _, _ := c.concerns(b.step); split[term] {
			twice[term] = true
		}
	}
	return func(b breach) bool {
		term, _, _ := c.concerns(b.step)
		switch b.Rule.ID {
		case electionSafety.rule.ID:
			if !split[term] {
				return false
			}
		case oneVote.rule.ID: // does harm if both candidates lead
			if len(split) == 0 || len(twice) > 0 && !twice[term] {
				return false
			}
		case upToDateLog.rule.ID: // does harm if the candidate leads thereafter
			candidate := b.Peer
			if k := c.calls[messageID(b.step)]; k != nil {
				candidate = k.from
			}
			if r := c.reigns[term]; r == nil || r.leader != candidate || r.at < b.at {
				return false
			}
		}
		// The same mistake may have been made once more where the process ended. If not,
		// who has applied later commands since then has a log that is in order again.
		return !ended || noticed(b) || inRaft && slices.Contains(b.Servers, last.server) ||
			slices.ContainsFunc(b.Servers, func(id int) bool { return c.server(id).received <= b.highest })
	}
}

// subject matches the terms and indexes that the last words of a server or a process name.
var subject = regexp.MustCompile(`(?i)\b(term|index|entry)\W{1,2}(\d+)`)

// noticed returns what reports whether a server stopped itself, or the process, because
// of the term or the index of an earlier breach. Code that finds its own state impossible
// tells of an effect: the breach is the cause.
func (c *cluster) noticed(said breaches, how ending) func(b breach) bool {
	terms, indexes := map[uint64]int{}, map[uint64]int{} // the latest events that name them
	hear := func(at int) {
		for _, words := range subject.FindAllStringSubmatch(c.t.Events[at].Text, -1) {
			if n, _ := strconv.ParseUint(words[2], 10, 64); strings.EqualFold(words[1], "term") {
				terms[n] = at
			} else {
				indexes[n] = at
			}
		}
	}
	for _, b := range said.all[selfCheck.rule.ID] {
		hear(b.at)
	}
	if how == crashed || how == exited {
		hear(c.bad)
	}
	return func(b breach) bool {
		term, first, last := c.concerns(b.step)
		if terms[term] > b.at {
			return true
		}
		for index, at := range indexes {
			if at > b.at && first <= index && index <= last {
				return true
			}
		}
		return false
	}
}

// concerns returns the term and the indexes that an event, or its request, is about.
func (c *cluster) concerns(e step) (term, first, last uint64) {
	if k := c.calls[messageID(e)]; k != nil {
		return k.request.Term, k.request.Index + 1, covered(k.request)
	}
	if e.Kind == trace.Append {
		return e.Term, e.Index, e.Last
	}
	return e.Term, e.Index, e.Index
}

// rivals returns what reports whether two leaders of a term may have done harm: both
// took commands, or there was no later leader when the test ended.
func (c *cluster) rivals() func(term uint64) bool {
	took, latest := map[uint64]int{}, uint64(0) // by term: the first server that took a command
	both := map[uint64]bool{}
	for e := range c.steps {
		if e.Kind != trace.Propose || !e.Flag {
			continue
		}
		first, taken := took[e.Term]
		if !taken {
			took[e.Term] = e.Server
		}
		both[e.Term] = both[e.Term] || taken && first != e.Server
	}
	for term := range c.reigns {
		latest = max(latest, term)
	}
	return func(term uint64) bool { return both[term] || term == latest }
}
