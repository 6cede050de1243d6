package hints

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

// savedState is what the writes to one server's persister show about its snapshots.
type savedState struct {
	latest      model.Step // Save
	compaction  compaction
	hasSnapshot bool // a snapshot was persisted
	shrank      bool // a Save was smaller than the one before it, after the first call of Snapshot
}

// compaction is a call of Snapshot, with the size of the Raft state before it and the
// smallest Save after it.
type compaction struct {
	call, after model.Step
	before      uint64
}

// largestState returns the server that had persisted the most state when the test failed.
func largestState(c *model.Cluster) savedState {
	states, calls := map[int]savedState{}, map[int]compaction{}
	for e := range c.Steps {
		s, now := states[e.Server], calls[e.Server]
		switch {
		case e.Pos >= c.FailedAt:
		case e.Kind == trace.Enter && e.Text == "Snapshot" && s.latest.Event != nil:
			calls[e.Server] = compaction{call: e, before: s.latest.Last}
		case e.Kind == trace.Save:
			s.hasSnapshot = s.hasSnapshot || e.LogTerm > 0
			if e.Last > 0 && now.call.Event != nil {
				if now.after.Event == nil || e.Last < now.after.Last {
					now.after = e
				}
				s.compaction, calls[e.Server], s.shrank = now, now, s.shrank || e.Last*4 < now.before*3
			}
			if e.Last > 0 {
				s.latest = e
			}
			states[e.Server] = s
		}
	}
	var largest savedState
	for id := range c.Size {
		if s := states[id]; s.latest.Event != nil && (largest.latest.Event == nil || s.latest.Last > largest.latest.Last) {
			largest = s
		}
	}
	return largest
}

// reportLargeState reports why calls of Snapshot did not keep the Raft state small. It returns
// false if the sizes do not show that.
func reportLargeState(c *model.Cluster, report model.Report) bool {
	s := largestState(c)
	k := s.compaction
	if k.call.Event == nil {
		return false
	}
	record := func(title, check, because string, args ...any) {
		report(k.call, []int{k.call.Server}, []int{k.after.Pos, s.latest.Pos}, because, append(args, finding.Adjustment(func(r *finding.Rule) { r.Title, r.Check = title, check }))...)
	}
	id := k.call.Server
	switch {
	case s.latest.Text == trace.HasSnapshot && (s.latest.LogTerm == 0 || s.latest.LogTerm*4 > s.latest.Last):
		record("The snapshot is saved inside the Raft state",
			"Does persist encode the snapshot, or a struct that has it as a field? Pass it to the persister only as the snapshot argument.",
			"Server %d persisted %d bytes of Raft state. They contain the data of its snapshot up to index %d.", id, s.latest.Last, k.call.Index)
	case s.shrank:
		return false
	case !s.hasSnapshot:
		record("Snapshot has no effect",
			"Is Snapshot implemented? Does it return early? It must remove the entries up to its index, and persist the shorter log with the snapshot.",
			"Snapshot(%d) was called on server %d. The server never persisted a snapshot, and its Raft state grew to %d bytes.", k.call.Index, id, s.latest.Last)
	case k.after.Last >= k.before:
		record("Snapshot does not shorten the log",
			"Does Snapshot assign the shortened log before it persists? Does persist encode that log?",
			"Server %d persisted its snapshot up to index %d, but its Raft state did not shrink: %d bytes before, and %d after.", id, k.call.Index, k.before, k.after.Last)
	default:
		record("Snapshot removes too few entries",
			"Does Snapshot keep the entries after its index, and not the ones before it? Is the index converted to a position in the slice?",
			"Server %d persisted its snapshot up to index %d, but its Raft state shrank only from %d to %d bytes.", id, k.call.Index, k.before, k.after.Last)
	}
	return true
}

// erasedSnapshot returns the Save that replaced a server's persisted snapshot by nothing,
// if no other snapshot was persisted between it and a position.
func erasedSnapshot(c *model.Cluster, server, until int) (erased model.Step, found bool) {
	has := false
	for e := range c.Steps {
		if e.Pos >= until || e.Kind != trace.Save || e.Server != server || !e.Flag {
			continue
		}
		if e.LogTerm > 0 {
			found = false
		} else if has {
			erased, found = e, true
		}
		has = e.LogTerm > 0
	}
	return erased, found
}

// erasure points the advice at a Save that erased the snapshot of a server, if there is one.
func erasure(c *model.Cluster, server, until int) finding.Adjustment {
	return func(r *finding.Rule) {
		if e, found := erasedSnapshot(c, server, until); found {
			r.Title = "Persisting the Raft state erased the snapshot"
			r.Check = fmt.Sprintf("Does every save pass the current snapshot, also after a restart? Server %d passed an empty one at %s.", server, c.When(e.Pos))
		}
	}
}
