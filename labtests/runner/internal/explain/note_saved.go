package explain

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
)

// savedState is what the writes to one server's persister show about its snapshots.
type savedState struct {
	latest      step // Save
	compaction  compaction
	hasSnapshot bool // a snapshot was persisted
	shrank      bool // a Save was smaller than the one before it, after the first call of Snapshot
}

// compaction is a call of Snapshot, with the size of the Raft state before it and the
// smallest Save after it.
type compaction struct {
	call, after step
	before      uint64
}

// largestState returns the server that had persisted the most state when the test failed.
func (c *cluster) largestState() savedState {
	states, calls := map[int]savedState{}, map[int]compaction{}
	for e := range c.steps {
		s, now := states[e.Server], calls[e.Server]
		switch {
		case e.at >= c.bad:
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
	for id := range c.n {
		if s := states[id]; s.latest.Event != nil && (largest.latest.Event == nil || s.latest.Last > largest.latest.Last) {
			largest = s
		}
	}
	return largest
}

// tellLargeState reports why calls of Snapshot did not keep the Raft state small. It returns
// false if the sizes do not show that.
func (c *cluster) tellLargeState(report report) bool {
	s := c.largestState()
	k := s.compaction
	if k.call.Event == nil {
		return false
	}
	tell := func(title, check, because string, args ...any) {
		report(k.call, []int{k.call.Server}, []int{k.after.at, s.latest.at}, because, append(args, adjustment(func(r *Rule) { r.Title, r.Check = title, check }))...)
	}
	id := k.call.Server
	switch {
	case s.latest.Text == trace.HasSnapshot && (s.latest.LogTerm == 0 || s.latest.LogTerm*4 > s.latest.Last):
		tell("The snapshot is saved inside the Raft state",
			"Does persist encode the snapshot, or a struct that has it as a field? Pass it to the persister only as the snapshot argument.",
			"Server %d persisted %d bytes of Raft state. They contain the data of its snapshot up to index %d.", id, s.latest.Last, k.call.Index)
	case s.shrank:
		return false
	case !s.hasSnapshot:
		tell("Snapshot has no effect",
			"Is Snapshot implemented? Does it return early? It must remove the entries up to its index, and persist the shorter log with the snapshot.",
			"Snapshot(%d) was called on server %d. The server never persisted a snapshot, and its Raft state grew to %d bytes.", k.call.Index, id, s.latest.Last)
	case k.after.Last >= k.before:
		tell("Snapshot does not shorten the log",
			"Does Snapshot assign the shortened log before it persists? Does persist encode that log?",
			"Server %d persisted its snapshot up to index %d, but its Raft state did not shrink: %d bytes before, and %d after.", id, k.call.Index, k.before, k.after.Last)
	default:
		tell("Snapshot removes too few entries",
			"Does Snapshot keep the entries after its index, and not the ones before it? Is the index converted to a position in the slice?",
			"Server %d persisted its snapshot up to index %d, but its Raft state shrank only from %d to %d bytes.", id, k.call.Index, k.before, k.after.Last)
	}
	return true
}

// savedAfter returns the first Save of a server's Raft state after a position, unless the server is killed first.
func (c *cluster) savedAfter(server, at int) (step, bool) {
	for e := range c.after(max(at, c.begin)) {
		switch {
		case e.Server != server:
		case e.Kind == trace.Kill, e.Kind == trace.Make:
			return step{}, false
		case e.Kind == trace.Save && e.Last > 0:
			return e, true
		}
	}
	return step{}, false
}

// erasedSnapshot returns the Save that replaced a server's persisted snapshot by nothing,
// if no other snapshot was persisted between it and a position.
func (c *cluster) erasedSnapshot(server, until int) (erased step, found bool) {
	has := false
	for e := range c.steps {
		if e.at >= until || e.Kind != trace.Save || e.Server != server || !e.Flag {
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
func (c *cluster) erasure(server, until int) adjustment {
	return func(r *Rule) {
		if e, found := c.erasedSnapshot(server, until); found {
			r.Title = "Persisting the Raft state erased the snapshot"
			r.Check = fmt.Sprintf("Does every save pass the current snapshot, also after a restart? Server %d passed an empty one at %s.", server, c.when(e.at))
		}
	}
}
