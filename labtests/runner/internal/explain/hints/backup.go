package hints

import (
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var slowBackupRule = finding.Rule{
	ID: "slow-backup", Title: "The leader backed up one entry at a time", Section: "§5.3 (end)",
	Says:  "The labs require a leader to skip a whole term after each rejection.",
	Check: "Does a rejection carry the conflicting term and its first index? Does the leader use them for nextIndex?",
	Read:  finding.PageBackingUp,
}

var (
	slowBackup     = Hint{slowBackupRule, lookForSlowBackup}
	slowBackupOnce = Hint{slowBackupRule, lookForDescents}
)

// slowSteps is how many refusals in a row, each for one entry, are too many.
const slowSteps = 10

// descent is a leader's way back in a follower's log.
type descent struct {
	calls []*model.Call // that were refused, each after one entry less
	done  bool          // the follower has agreed
}

func (d *descent) last() *model.Call { return d.calls[len(d.calls)-1] }

// descents follows those of all leaders up to the failure, and shows each step
// to see. It returns those of each term and follower that were the last.
func descents(c *model.Cluster, see func(d *descent)) map[decode.ServerTerm]*descent {
	all := map[decode.ServerTerm]*descent{}
	for e := range c.Steps {
		if c.FailedAt >= 0 && e.Pos >= c.FailedAt {
			break
		}
		k := c.Calls[model.MessageID(e)]
		if e.Kind != trace.Reply || k == nil || !k.HasReply() || k.Request.Type != trace.AppendEntries || k.Reply.Term != k.Request.Term {
			continue
		}
		key := decode.ServerTerm{Server: k.To, Term: k.Request.Term}
		d := all[key]
		switch {
		case k.Reply.OK && d != nil:
			d.done = true
		case k.Reply.OK:
		case d != nil && !d.done && k.Sent < d.last().Sent: // overtaken by a later request
		case d == nil || d.done || k.Request.Index > d.last().Request.Index || k.Request.Index+1 < d.last().Request.Index:
			all[key] = &descent{calls: []*model.Call{k}}
		case k.Request.Index+1 == d.last().Request.Index:
			d.calls = append(d.calls, k)
			see(d)
		}
	}
	return all
}

// witnesses are the first two steps, and the last one.
func (d *descent) witnesses() []int {
	first, second := d.calls[0], d.calls[1]
	return []int{first.Sent, first.Replied, second.Sent, second.Replied, d.last().Sent, d.last().Replied}
}

// lookForSlowBackup finds a leader that is still on its way back when the test
// fails: in so many logs that nothing can be committed meanwhile, or for so long
// that a test which waits for every server does not get it.
func lookForSlowBackup(c *model.Cluster, report model.Report) {
	r, joined := latestLeader(c)
	if c.FailedAt < 0 || r == nil || c.Majority() == 0 {
		return
	}
	end := c.Trace.Events[c.FailedAt].At
	all := descents(c, func(*descent) {})
	var behind []int
	var longest *descent
	for id := range c.Size {
		d := all[decode.ServerTerm{Server: id, Term: r.Term}]
		if d == nil || d.done || len(d.calls) < slowSteps || d.last().From != r.Leader || end-c.Trace.Events[d.last().Replied].At > model.Overdue {
			continue
		}
		if behind = append(behind, id); longest == nil || len(d.calls) > len(longest.calls) {
			longest = d
		}
	}
	if len(behind) == 0 {
		return
	}
	first, last := longest.calls[0], longest.last()
	took := c.Trace.Events[last.Replied].At - c.Trace.Events[first.Sent].At
	effect := "It cannot commit until it finds the matching entry."
	if 1+len(joined)-len(behind) >= c.Majority() {
		if took < model.MaxElectionTime {
			return
		}
		effect = "The other servers can commit, but the test may be waiting for all servers."
	}
	report(model.Step{Pos: first.Sent, Event: &c.Trace.Events[first.Sent]}, []int{r.Leader, last.To}, longest.witnesses(),
		"When the test failed, server %d, leader of term %d, was still lowering nextIndex for %s, by one for each rejection. For server %d, prevLogIndex went from %d to %d in %v. %s",
		r.Leader, r.Term, phrase.ServerList(behind), last.To, first.Request.Index, last.Request.Index, took.Round(time.Millisecond), effect)
}

// lookForDescents finds a descent that had not finished when the test failed, even a short one.
func lookForDescents(c *model.Cluster, report model.Report) {
	var long []*descent
	descents(c, func(d *descent) {
		if len(d.calls) == slowSteps {
			long = append(long, d)
		}
	})
	for _, d := range long {
		if first, last := d.calls[0], d.last(); !d.done && c.IsRecent(model.Step{Pos: last.Replied, Event: &c.Trace.Events[last.Replied]}) {
			report(model.Step{Pos: first.Sent, Event: &c.Trace.Events[first.Sent]}, []int{first.From, first.To}, d.witnesses(),
				"Server %d rejected %d requests from server %d in a row. prevLogIndex was %d, then %d, and so on down to %d.",
				first.To, len(d.calls), first.From, first.Request.Index, d.calls[1].Request.Index, last.Request.Index)
		}
	}
}
