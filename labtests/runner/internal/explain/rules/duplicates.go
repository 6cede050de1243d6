package rules

import (
	"fmt"
	"maps"
	"slices"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var AppendOnce = finding.Rule{
	ID: "append-once", Title: "A command was applied at two indexes", Section: "§5.3, Figure 2 (AppendEntries 4)",
	Says: "A follower appends only the entries that are not already in its log.",
	Read: finding.PageOutdated,
}

func watchDuplicates(c *model.Cluster, report model.Report) Watcher {
	all, taken := duplicates(c), map[int]uint64{}
	return func(e model.Step) {
		if e.Kind == trace.Enter && e.Text == "Snapshot" {
			taken[e.Server] = max(taken[e.Server], e.Index)
		}
		d, is := all[e.Pos]
		if !is {
			return
		}
		fact, adjust := "", func(*finding.Rule) {}
		if snapshot := max(taken[e.Server], c.Server(e.Server).Installed); snapshot >= d.before.Index {
			fact, adjust = fmt.Sprintf(" The server took or was sent a snapshot up to index %d.",
				snapshot), func(r *finding.Rule) {
				r.Read = finding.PageSnapshots
			}
		}
		report(e, []int{e.Server, d.start.Server}, []int{d.start.Pos, d.before.Pos},
			"Server %d applied %s at index %d, and before that at index %d (%s). "+
				"Start received the command only once (server %d, %s).%s",
			e.Server, phrase.Command(e.Event), e.Index, d.before.Index, c.When(d.before.Pos), d.start.Server, c.When(d.start.Pos), fact, finding.Adjustment(adjust))
	}
}

// duplicate is the evidence that a server applied a command twice.
type duplicate struct {
	before model.Step // the first time, at another index
	start  model.Step // the only Start that accepted it
}

// duplicates returns, by position, the second deliveries of commands that Start accepted only once.
func duplicates(c *model.Cluster) map[int]duplicate {
	type held struct {
		server int
		digest uint64
	}
	first, again := map[held]model.Step{}, map[int]duplicate{}
	starts := map[string][]model.Step{}
	open := map[model.CallKey]int{} // calls of Start that have not returned, whose commands are unknown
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
	firstOpen := slices.Min(slices.AppendSeq([]int{c.End}, maps.Values(open)))
	for at, d := range again {
		if s := starts[d.before.Text]; len(s) == 1 && at <= firstOpen {
			again[at] = duplicate{d.before, s[0]}
		} else {
			delete(again, at)
		}
	}
	return again
}
