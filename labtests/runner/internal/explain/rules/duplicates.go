package rules

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var AppendOnce = Check{
	finding.Rule{
		ID: "append-once", Title: "An entry was appended twice", Section: "§5.3, Figure 2 (AppendEntries 4)",
		Says:  "A follower appends only the entries that are not already in its log.",
		Check: "Does AppendEntries skip the entries that the log already has?",
		Read:  finding.PageOutdated,
	}, watchDuplicates,
}

func watchDuplicates(c *model.Cluster, report model.Report) Watcher {
	all := duplicates(c)
	return func(e model.Step) {
		if d, is := all[e.Pos]; is {
			report(e, []int{e.Server, d.start.Server}, []int{d.start.Pos, d.before.Pos},
				"Server %d applied %s at index %d, and before that at index %d (%s). Start received the command only once (server %d, %s).",
				e.Server, phrase.Command(e.Event), e.Index, d.before.Index, c.When(d.before.Pos), d.start.Server, c.When(d.start.Pos), staleLogAdvice(c, e, d))
		}
	}
}

// staleLogAdvice points to InstallSnapshot or Snapshot if a snapshot of the server covers the first copy.
func staleLogAdvice(c *model.Cluster, e model.Step, d duplicate) finding.Adjustment {
	return func(r *finding.Rule) {
		if c.Server(e.Server).Installed >= d.before.Index {
			r.Title, r.Read = "An old entry reappeared after a snapshot", finding.PageSnapshots
			r.Check = "Does installing a snapshot discard the whole log when the log ends before lastIncludedIndex?"
			return
		}
		previous, last := ownSnapshots(c, e)
		switch shift, dropped := e.Index-d.before.Index, last-previous; {
		case last < d.before.Index:
		case shift == 1 && last == d.before.Index:
			r.Title, r.Read = "Snapshot kept the entry at its own index", finding.PageSnapshots
			r.Check = fmt.Sprintf("The repeat follows Snapshot(%d). Is the position at which Snapshot cuts the log off by one?", last)
		case shift+1 >= dropped && shift <= dropped+1 && dropped > 2:
			r.Title, r.Read = "Snapshot kept the wrong part of the log", finding.PageSnapshots
			r.Check = fmt.Sprintf("Snapshot(%d) moved old entries up by %d. Does it keep the entries after its index, and remove the ones up to it?", last, shift)
		}
	}
}

// ownSnapshots returns the indexes of the last two calls of Snapshot on a server before its event e.
func ownSnapshots(c *model.Cluster, e model.Step) (previous, last uint64) {
	for call := range c.Steps {
		if call.Pos >= e.Pos {
			break
		}
		if call.Kind == trace.Enter && call.Text == "Snapshot" && call.Server == e.Server && call.Index > last {
			previous, last = last, call.Index
		}
	}
	return previous, last
}

// duplicate is why an event is the second time that a server hands over a command.
type duplicate struct {
	before model.Step // the first time, at another index
	start  model.Step // the only Start that took it
}

// duplicates returns, by their places, the events with which servers hand over a command that
// they have at another index, too, although it was given to Start once.
func duplicates(c *model.Cluster) map[int]duplicate {
	type held struct {
		server int
		digest uint64
	}
	first, again := map[held]model.Step{}, map[int]duplicate{}
	starts := map[string][]model.Step{}
	open := map[model.CallKey]int{} // calls of Start that have not returned: who knows with what
	for e := range c.Steps {
		switch {
		case e.Kind == trace.Enter && e.Text == "Start":
			open[model.CallKey{Server: e.Server, Number: e.Last}] = e.Pos
		case e.Kind == trace.Propose:
			delete(open, model.CallKey{Server: e.Server, Number: e.Last})
			if e.Flag {
				starts[e.Text] = append(starts[e.Text], e)
			}
		case model.AppliesEntry(e) && e.Kind == trace.Receive && e.Digest != 0:
			is := held{e.Server, e.Digest}
			if before := first[is]; before.Event == nil {
				first[is] = e
			} else if before.Index != e.Index {
				again[e.Pos] = duplicate{before: before}
			}
		}
	}
	for at, d := range again {
		d.start = model.Step{}
		if s := starts[d.before.Text]; len(s) == 1 {
			d.start = s[0]
		}
		for _, begins := range open {
			if begins < at {
				d.start = model.Step{}
			}
		}
		if again[at] = d; d.start.Event == nil {
			delete(again, at)
		}
	}
	return again
}
