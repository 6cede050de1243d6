package explain

import (
	"time"

	"pontoon.dev/go-shim/trace"
)

var slowBackupRule = Rule{
	ID: "slow-backup", Title: "The leader backed up one entry at a time", Section: "§5.3 (end)",
	Says:  "The labs require a leader to skip a whole term after each rejection.",
	Check: "Does a rejection carry the conflicting term and its first index? Does the leader use them for nextIndex?",
	Read:  pageBackingUp,
}

var (
	slowBackup     = note{slowBackupRule, lookForSlowBackup}
	slowBackupOnce = note{slowBackupRule, lookForDescents}
)

// slowSteps is how many refusals in a row, each for one entry, are too many.
const slowSteps = 10

// descent is a leader's way back in a follower's log.
type descent struct {
	calls []*call // that were refused, each after one entry less
	done  bool    // the follower has agreed
}

func (d *descent) last() *call { return d.calls[len(d.calls)-1] }

// descents follows those of all leaders up to the failure, and shows each step
// to see. It returns those of each term and follower that were the last.
func (c *cluster) descents(see func(d *descent)) map[voteKey]*descent {
	all := map[voteKey]*descent{}
	for e := range c.steps {
		if c.bad >= 0 && e.at >= c.bad {
			break
		}
		k := c.calls[messageID(e)]
		if e.Kind != trace.Reply || k == nil || !k.answered() || k.request.Type != trace.AppendEntries || k.reply.Term != k.request.Term {
			continue
		}
		key := voteKey{k.to, k.request.Term}
		d := all[key]
		switch {
		case k.reply.OK && d != nil:
			d.done = true
		case k.reply.OK:
		case d != nil && !d.done && k.sent < d.last().sent: // overtaken by a later request
		case d == nil || d.done || k.request.Index > d.last().request.Index || k.request.Index+1 < d.last().request.Index:
			all[key] = &descent{calls: []*call{k}}
		case k.request.Index+1 == d.last().request.Index:
			d.calls = append(d.calls, k)
			see(d)
		}
	}
	return all
}

// witnesses are the first two steps, and the last one.
func (d *descent) witnesses() []int {
	first, second := d.calls[0], d.calls[1]
	return []int{first.sent, first.replied, second.sent, second.replied, d.last().sent, d.last().replied}
}

// lookForSlowBackup finds a leader that is still on its way back when the test
// fails: in so many logs that nothing can be committed meanwhile, or for so long
// that a test which waits for every server does not get it.
func lookForSlowBackup(c *cluster, report report) {
	r, joined := c.latestReign()
	if c.bad < 0 || r == nil || c.majority() == 0 {
		return
	}
	end := c.t.Events[c.bad].At
	all := c.descents(func(*descent) {})
	var behind []int
	var longest *descent
	for id := range c.n {
		d := all[voteKey{id, r.term}]
		if d == nil || d.done || len(d.calls) < slowSteps || d.last().from != r.leader || end-c.t.Events[d.last().replied].At > overdue {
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
	took := c.t.Events[last.replied].At - c.t.Events[first.sent].At
	effect := "It cannot commit until it finds the matching entry."
	if 1+len(joined)-len(behind) >= c.majority() {
		if took < long {
			return
		}
		effect = "The other servers can commit, but the test may be waiting for all servers."
	}
	report(step{at: first.sent, Event: &c.t.Events[first.sent]}, []int{r.leader, last.to}, longest.witnesses(),
		"When the test failed, server %d, leader of term %d, was still lowering nextIndex for %s, by one for each rejection. For server %d, prevLogIndex went from %d to %d in %v. %s",
		r.leader, r.term, serverList(behind), last.to, first.request.Index, last.request.Index, took.Round(time.Millisecond), effect)
}

// lookForDescents finds a descent that had not finished when the test failed, even a short one.
func lookForDescents(c *cluster, report report) {
	var long []*descent
	c.descents(func(d *descent) {
		if len(d.calls) == slowSteps {
			long = append(long, d)
		}
	})
	for _, d := range long {
		if first, last := d.calls[0], d.last(); !d.done && c.lately(step{last.replied, &c.t.Events[last.replied]}) {
			report(step{at: first.sent, Event: &c.t.Events[first.sent]}, []int{first.from, first.to}, d.witnesses(),
				"Server %d rejected %d requests from server %d in a row. prevLogIndex was %d, then %d, and so on down to %d.",
				first.to, len(d.calls), first.from, first.request.Index, d.calls[1].request.Index, last.request.Index)
		}
	}
}
