package hints

import (
	"cmp"
	"slices"

	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
)

var commandChanged = finding.Rule{
	ID: "command-changed", Title: "applyCh delivered another command than Start had received",
	Section: "§5.3 (and the labs' interface)",
	Says:    "The Command of an ApplyMsg is the value for which Start returned its index.",
	Read:    finding.PageApplies,
}

// findChangedCommand compares each delivery with the calls of Start that returned its index.
// It skips services, whose commands may rightly lose channels and unexported fields in an RPC.
func findChangedCommand(c *model.Cluster, report model.Report) {
	if c.Service {
		return
	}
	starts := map[uint64][]model.Step{} // by index; a Start may return after the delivery
	for e := range c.Steps {
		if e.AcceptsCommand() {
			starts[e.Index] = append(starts[e.Index], e)
		}
	}
	for e := range c.History {
		if !e.DeliversCommand() || e.Text == "" {
			continue
		}
		if start, differs := contradictedStart(c, starts[e.Index], e); differs {
			report(e, []int{e.Server}, []int{start.Pos},
				"On server %d, Start(%s) returned index %d (%s). Server %d delivered %s at that index%s.",
				start.Server, phrase.Shorten(start.Text), e.Index, c.When(start.Pos),
				e.Server, phrase.Shorten(e.Text), source.DeliveredAt(c.Trace, e.Pos))
			return
		}
	}
}

// contradictedStart returns the Start whose command a delivery should have had, if it has none of theirs.
func contradictedStart(c *model.Cluster, starts []model.Step, delivery model.Step) (start model.Step, differs bool) {
	mayMatch := func(s model.Step) bool { return s.Text == delivery.Text || s.Text == "" }
	if len(starts) == 0 || slices.ContainsFunc(starts, mayMatch) {
		return start, false
	}
	start = slices.MaxFunc(starts, func(a, b model.Step) int { return cmp.Compare(a.Term, b.Term) })
	return start, !c.Superseded(start.Term, delivery.Pos) // a later leader may have put an entry of its own there
}
