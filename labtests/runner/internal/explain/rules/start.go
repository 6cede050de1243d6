package rules

import (
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var StartIndex = Check{
	finding.Rule{
		ID: "start-index", Title: "Start returned a wrong index", Section: "§5.3 (and the labs' interface)",
		Says:  "On a leader, Start appends the command and returns its index, counted from 1. On other servers it returns false.",
		Check: "Does Start append the entry and compute its index under one lock? Is the first index 1?",
	}, watchStart,
}

func watchStart(c *model.Cluster, report model.Report) Watcher {
	type place struct {
		server, incarnation int
		index, term         int64
	}
	taken := map[place]int{}
	return func(e model.Step) {
		if e.Kind != trace.Propose {
			return
		}
		// The event as it was recorded: it does not count for other rules.
		raw := &c.Trace.Events[e.Pos]
		index, term := int64(raw.Index), int64(raw.Term)
		is := place{e.Server, c.Server(e.Server).Incarnation, index, term}
		before, again := taken[is]
		switch {
		case !raw.Flag:
		case again:
			report(e, []int{e.Server}, []int{before}, "On server %d, leader of term %d, Start returned index %d a second time (first at %s).", e.Server, term, index, c.When(before))
		case index > 0:
			taken[is] = e.Pos
		case term > 0:
			report(e, []int{e.Server}, nil, "On server %d, leader of term %d, Start returned index %d. The labs count from 1.", e.Server, term, index)
		default:
			report(e, []int{e.Server}, nil, "Start returned index %d, term %d and true. It seems to be unimplemented.", index, term)
		}
	}
}

var NoNoop = Check{
	finding.Rule{
		ID: "no-noop", Title: "The first command did not get index 1", Section: "§8 (and the labs' tests)",
		Says:  "The labs require the first command at index 1 and a command at every index, so a leader must not append a no-op.",
		Check: "Does a new leader append an empty entry? Does Start return an index that is too high by one?",
		Read:  finding.PageNoop,
	}, watchNoop,
}

func watchNoop(c *model.Cluster, report model.Report) Watcher {
	lowest := uint64(decode.Implausible)
	for e := range c.Steps {
		if e.Kind == trace.Propose && e.Flag && e.Index > 0 {
			lowest = min(lowest, e.Index)
		}
	}
	return func(e model.Step) {
		if e.Kind == trace.Propose && e.Flag && e.Index == lowest && lowest > 1 && !c.Dynamic {
			report(e, []int{e.Server}, nil,
				"The first command got index %d, from server %d in term %d.", e.Index, e.Server, e.Term)
		}
	}
}
