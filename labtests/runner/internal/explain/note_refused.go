package explain

import (
	"cmp"
	"fmt"
	"time"

	"pontoon.dev/go-shim/trace"
)

var voteRefused = note{
	Rule{
		ID: "vote-refused", Title: "A valid candidate was denied votes", Section: "§5.2, Figure 2 (RequestVote 2)",
		Says:  "In a new term, a server votes for the first candidate whose log is at least as up to date as its own.",
		Check: "Is votedFor cleared when the term increases? Is lastLogIndex compared only when the last terms are equal?",
		Read:  pageTimers,
	}, lookForRefusedVotes,
}

// enoughRefused is how many such votes are no accident.
const enoughRefused = 3

// atOnce is how much later than it becomes a candidate a server may ask for
// votes.
const atOnce = 20 * time.Millisecond

// voters is what is known of servers that are asked for votes.
type voters struct {
	c     *cluster
	most  map[int]position      // no message and no Start can have brought its log further
	gave  map[voteKey]bool      // its vote, to whomever
	heard map[int]time.Duration // when it was sent something by a leader last
	stood map[voteKey]time.Duration
}

func (v *voters) raise(id int, to position) {
	if v.most[id].less(to) {
		v.most[id] = to
	}
}

func (v *voters) see(e step) {
	k := v.c.calls[messageID(e)]
	switch {
	case e.Kind == trace.Propose && e.Flag:
		v.raise(e.Server, position{e.Term, e.Index})
	case k != nil && isRaft(k.request) && !plain(k.request) && !extension(k.request):
		// Its entries cannot be read, but none is from a later term than the request.
		if e.Kind == trace.Handle {
			v.raise(k.to, position{cmp.Or(k.request.Term, absurd), absurd})
			v.heard[k.to] = e.At
		}
	case e.Kind == trace.Send && k != nil:
		v.raise(k.from, lastOf(k.request))
	case e.Kind == trace.Handle && k != nil && fromLeader(k.request):
		v.raise(k.to, lastOf(k.request))
		v.heard[k.to] = e.At
	case e.Kind == trace.Reply && k != nil && k.granted():
		v.gave[voteKey{k.to, k.request.Term}] = true
	}
}

// lastOf is the last entry that a request tells of.
func lastOf(m *trace.Message) position {
	if m.Type == trace.AppendEntries && m.Entries > 0 {
		return position{m.EntriesTerm, covered(m)}
	}
	return position{m.LogTerm, m.Index}
}

// groundless reports whether e refuses a vote, and Figure 2 has no reason for it.
// Some servers stay with a leader that they have just heard.
func (v *voters) groundless(e step) bool {
	k := v.c.calls[messageID(e)]
	if e.Kind != trace.Reply || k == nil || !k.answered() || !k.firm() || k.request.Type != trace.RequestVote || k.reply.OK {
		return false
	}
	key := voteKey{k.to, k.request.Term}
	stood, stands := v.stood[key]
	heard, hears := v.heard[k.to]
	return k.request.Term > k.shown && k.reply.Term <= k.request.Term && !v.gave[key] &&
		!(stands && stood <= e.At+atOnce) && !(hears && e.At-heard < silence) && !lastOf(k.request).less(v.most[k.to])
}

func lookForRefusedVotes(c *cluster, report report) {
	if c.opaqueVotes || c.indexes.unknown || c.bad < 0 {
		return
	}
	v := &voters{c: c, most: map[int]position{}, gave: map[voteKey]bool{}, heard: map[int]time.Duration{}, stood: map[voteKey]time.Duration{}}
	for _, one := range c.candidacies() {
		v.stood[voteKey{one.server, one.term}] = one.begins.At
	}
	refused := map[int][]*call{}
	for e := range c.steps {
		if e.at >= c.bad {
			return
		}
		if v.groundless(e) {
			k := c.calls[e.Message.ID]
			if refused[k.to] = append(refused[k.to], k); len(refused[k.to]) >= enoughRefused && e.at >= c.workedAt {
				c.tellRefused(refused[k.to][len(refused[k.to])-enoughRefused:], v.most[k.to], report)
				return
			}
		}
		v.see(e)
	}
}

// tellRefused reports the votes that one server denied. Its log reaches at most to own.
func (c *cluster) tellRefused(refused []*call, own position, report report) {
	var witnesses []int
	for _, k := range refused {
		witnesses = append(witnesses, k.sent, k.replied)
	}
	k := refused[0]
	why, adjust := "", func(*Rule) {}
	if own.term < k.request.LogTerm && own.index > k.request.Index && own.index < absurd {
		why = fmt.Sprintf(" The voter's log is longer but older: it ends at index %d, of term %d.", own.index, own.term)
		adjust = func(r *Rule) {
			r.Title = "A candidate with a newer log was denied votes because its log was shorter"
			r.Check = "Is lastLogIndex compared only when the last terms are equal? A higher lastLogTerm wins, whatever the length."
		}
	}
	report(step{at: k.replied, Event: &c.t.Events[k.replied]}, []int{k.from, k.to}, witnesses,
		"Server %d denied server %d its vote in term %d. It was in term %d before, so it had not voted in the new term. The candidate's log was up to date (lastLogIndex %d, lastLogTerm %d). This happened %d times, until %s.%s",
		k.to, k.from, k.request.Term, k.shown, k.request.Index, k.request.LogTerm, len(refused), c.when(refused[len(refused)-1].replied), why, adjustment(adjust))
}
