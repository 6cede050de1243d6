package rules

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var SelfCheck = finding.Rule{
	ID: "self-check", Title: "A server stopped because an internal check failed", Section: "Figure 3",
	Says: "A server that finds its own state invalid stops.",
}

func checkSelf(c *model.Cluster, report model.Report, e model.Step) {
	if e.Kind != trace.Failure || e.Server < 0 {
		return
	}
	s, doing := c.Server(e.Server), ""
	servers, evidence := []int{s.ID}, []int{s.RoleAt}
	for _, k := range s.Open {
		if decode.Readable(k.Request) {
			doing = fmt.Sprintf(" It was handling %s from server %d in term %d.",
				phrase.Request(k.Request), k.From, k.Request.Term)
			servers, evidence = append(servers, k.From), append(evidence, k.Sent, k.Handled)
		}
	}
	report(e, servers, evidence,
		"Server %d, %s in term %d, stopped with an error: %s%s", s.ID, s.Role, s.Term, phrase.Sentence(e.Text), doing)
}

var sameMembers = finding.Rule{
	ID: "same-members", Title: "Servers disagree about the membership", Section: "§6",
	Says: "At any given index, all servers have the same membership.",
}

func watchMembers(c *model.Cluster, report model.Report) Watcher {
	type seat struct {
		index uint64
		peer  int
	}
	first := map[seat]model.Step{}
	// A server may start with the membership of a later entry, if its host had applied that entry.
	starts := map[int]bool{}
	return func(e model.Step) {
		s := c.Server(e.Server)
		if decode.IsStart(e.Kind) || decode.IsInternal(e.Kind) && e.Kind != trace.Member && !s.Restored(e) {
			starts[s.ID] = decode.IsStart(e.Kind)
		}
		if e.Kind != trace.Member || !s.Up || starts[s.ID] {
			return
		}
		before, known := first[seat{e.Index, e.Peer}]
		switch {
		case !known:
			first[seat{e.Index, e.Peer}] = e
		case before.Last != e.Last:
			report(e, []int{e.Server, before.Server}, []int{before.Pos},
				"At index %d, server %d is %s according to server %d (%s), but %s according to server %d.",
				e.Index, e.Peer, phrase.MemberFlags(before.Last), before.Server, c.When(before.Pos), phrase.MemberFlags(e.Last), e.Server)
		}
	}
}
