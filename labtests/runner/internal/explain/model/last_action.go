package model

import (
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Action is what a server did last before the process ended.
type Action struct {
	Step
	Server   int
	Snapshot Step // the latest that its log begins behind
}

// LastAction prefers what was still going on at that moment.
func (c *Cluster) LastAction() (Action, bool) {
	type key struct {
		kind   trace.Kind
		server int
		number uint64
	}
	open := map[key]Step{}      // requests that are handled, and calls of a server's methods
	snapshots := map[int]Step{} // by server
	var last Step
	service := c.PanicInService()
	for e := range c.Steps {
		if e.Pos >= c.FailedAt {
			break
		}
		owner := decode.Owner(e.Event)
		if strings.HasSuffix(e.Text, "Snapshot") && e.Kind == trace.Enter || e.Kind == trace.Receive && e.Flag {
			if old := snapshots[owner]; old.Event == nil || old.Index < e.Index {
				snapshots[owner] = e
			}
		}
		switch e.Kind {
		case trace.Handle:
			open[key{trace.Handle, owner, MessageID(e)}] = e
		case trace.Reply:
			delete(open, key{trace.Handle, owner, MessageID(e)})
		case trace.Enter:
			open[key{trace.Enter, owner, e.Last}] = e
		case trace.Leave, trace.Propose, trace.State:
			delete(open, key{trace.Enter, owner, e.Last})
		case trace.Kill:
			for k := range open {
				if k.server == owner {
					delete(open, k)
				}
			}
		case trace.Make:
			last = e
		case trace.Return:
			if e.Flag && owner >= 0 {
				last = e
			}
		case trace.Receive:
			if service {
				last = e
			}
		}
	}
	for _, e := range open {
		if last.Event == nil || e.At > last.At || e.At == last.At && (e.Pos > last.Pos || last.Kind != trace.Handle && last.Kind != trace.Enter) {
			last = e
		}
	}
	if last.Event == nil {
		return Action{}, false
	}
	owner := decode.Owner(last.Event)
	return Action{last, owner, snapshots[owner]}, true
}
