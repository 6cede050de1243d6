package rules

import (
	"cmp"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var StartIndex = finding.Rule{
	ID: "start-index", Title: "Start returned a wrong index", Section: "§5.3 (and the labs' interface)",
	Says: "On a leader, Start appends the command and returns its index, counted from 1. " +
		"On other servers it returns false.",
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
		// Other rules see the normalized event, in which a Start without an index is rejected.
		raw := &c.Trace.Events[e.Pos]
		index, term := int64(raw.Index), int64(raw.Term)
		is := place{e.Server, c.Server(e.Server).Incarnation, index, term}
		before, again := taken[is]
		switch {
		case !raw.Flag:
		case again:
			report(e, []int{e.Server}, []int{before},
				"On server %d, in term %d, Start returned index %d a second time (first at %s).",
				e.Server, term, index, c.When(before))
		case index > 0:
			taken[is] = e.Pos
		case term > 0:
			report(e, []int{e.Server}, nil,
				"On server %d, in term %d, Start returned index %d. The labs count from 1.", e.Server, term, index)
		default:
			report(e, []int{e.Server}, nil, "Start returned index %d, term %d and true.", index, term)
		}
	}
}

var NoNoop = finding.Rule{
	ID: "no-noop", Title: "The first command did not get index 1", Section: "§8 (and the labs' tests)",
	Says: "The labs require the first command at index 1 and a command at every index, " +
		"so a leader must not append a no-op.",
	Read: finding.PageNoop,
}

func watchNoop(c *model.Cluster, report model.Report) Watcher {
	lowest := lowestStarted(c)
	rejected := map[int]uint64{} // calls of Start, by server
	return func(e model.Step) {
		const because = "The first command got index %d, from server %d in term %d."
		switch {
		case e.Kind != trace.Propose:
		case !e.Flag:
			rejected[e.Server]++
		case e.Index != lowest || lowest == 1 || c.Dynamic:
		case rejected[e.Server] == lowest-1:
			report(e, []int{e.Server}, nil,
				because+" That is too high by %d, which is how often Start had returned false on that server.",
				e.Index, e.Server, e.Term, lowest-1)
		default:
			report(e, []int{e.Server}, nil, because, e.Index, e.Server, e.Term)
		}
	}
}

var StartTerm = finding.Rule{
	ID: "start-term", Title: "Start's result contradicts the server's messages or GetState",
	Section: "§5.2 (and the labs' interface)",
	Says: "Start returns the command's index, currentTerm and whether the server is the leader. " +
		"GetState returns the same term.",
}

func checkStartTerm(c *model.Cluster, report model.Report, e model.Step) {
	s := c.Server(e.Server)
	termsComparable := !c.SelfReports[s.ID] && !c.OpaqueVotes && s.SeenTerm > 0
	if !e.AcceptsCommand() || !s.Up || !termsComparable {
		return
	}
	const because = "On server %d, Start returned term %d and true. The server had %s (%s)"
	began, entered := s.Entered[e.Last]
	term := int64(e.Term)
	if raw := int64(c.Trace.Events[e.Pos].Term); raw < 0 {
		term = raw
	}
	if entered && e.Term < began.SeenTerm && c.CallBegan(e, 0)-c.EventAt(began.SeenTermAt).At > model.Instant {
		report(e, []int{s.ID}, []int{began.SeenTermAt}, because+", before that call.", s.ID, term,
			c.ShowedTerm(began.SeenTermAt, began.SeenTerm), c.When(began.SeenTermAt))
	} else if c.NeverCampaigned(s.ID, e.Term) {
		report(e, []int{s.ID}, []int{s.SeenTermAt}, because+", and it never asked for votes in term %[2]d.", s.ID,
			term, c.ShowedTerm(s.SeenTermAt, s.SeenTerm), c.When(s.SeenTermAt))
	}
}

// lowestStarted returns the lowest index that Start returned, or 0.
func lowestStarted(c *model.Cluster) (lowest uint64) {
	for e := range c.Steps {
		if e.Kind == trace.Propose && e.Flag && e.Index > 0 {
			lowest = min(cmp.Or(lowest, e.Index), e.Index)
		}
	}
	return lowest
}
