package model

import (
	"iter"
	"sort"
	"sync"

	"pontoon.dev/go-shim/trace"
)

// lookups index the events that rules search for. A search through the trace for each event would take quadratic time.
// Each index is built when it is first used.
type lookups struct {
	appends   func() positions // by sender and incarnation
	storage   func() positions // Make, Kill and Save, by server
	snapshots func() positions // calls of Snapshot and arrivals of InstallSnapshot, by server and last index
	starts    func() positions // accepted commands, by index
}

// positions are ascending positions of events.
type positions map[lookupKey][]int

type lookupKey struct {
	server int
	number uint64
}

// after returns the positions of a key that follow a position.
func (p positions) after(key lookupKey, at int) []int { return p[key][sort.SearchInts(p[key], at+1):] }

func newLookups(r *Run) lookups {
	index := func(keyOf func(Step) (lookupKey, bool)) func() positions {
		return sync.OnceValue(func() positions {
			all := positions{}
			for e := range r.Steps {
				if key, wanted := keyOf(e); wanted {
					all[key] = append(all[key], e.Pos)
				}
			}
			return all
		})
	}
	return lookups{
		appends: index(func(e Step) (lookupKey, bool) { return lookupKey{e.Server, uint64(SmallInt(e.Last))}, e.SendsAppend() }),
		storage: index(func(e Step) (lookupKey, bool) {
			return lookupKey{server: e.Server}, e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Save
		}),
		snapshots: index(snapshotKeys()),
		starts:    index(func(e Step) (lookupKey, bool) { return lookupKey{number: e.Index}, e.AcceptsCommand() }),
	}
}

// snapshotKeys returns a function that must see all events in order, because only a Send has a request's fields.
func snapshotKeys() func(Step) (lookupKey, bool) {
	installs := map[uint64]uint64{} // the last indexes, by call ID
	return func(e Step) (lookupKey, bool) {
		if e.Sends(trace.InstallSnapshot) {
			installs[e.Message.ID] = e.Message.Index
		}
		if e.Kind == trace.Handle {
			index, isInstall := installs[MessageID(e)]
			return lookupKey{e.Peer, index}, isInstall
		}
		return lookupKey{e.Server, e.Index}, e.Enters("Snapshot")
	}
}

// stepsAt yields the events at some positions.
func (r *Run) stepsAt(all []int) iter.Seq[Step] {
	return func(yield func(Step) bool) {
		for _, at := range all {
			if e, _ := r.StepAt(at); !yield(e) {
				return
			}
		}
	}
}

// NextAppend returns the first AppendEntries after a position that a server's current incarnation may have sent.
func (c *Cluster) NextAppend(s *Server, at int) (next Step, found bool) {
	if !s.Up {
		return next, false
	}
	for _, incarnation := range []int{0, s.Incarnation} { // 0 is an unknown one
		later := c.lookups.appends().after(lookupKey{s.ID, uint64(incarnation)}, at)
		if len(later) > 0 && (!found || later[0] < next.Pos) {
			next, found = c.StepAt(later[0])
		}
	}
	return next, found
}

// StorageEvents yields a server's Make, Kill and Save events after a position.
func (c *Cluster) StorageEvents(server, at int) iter.Seq[Step] {
	return c.stepsAt(c.lookups.storage().after(lookupKey{server: server}, at))
}

// WasStarted reports whether Start returned an index at any time in the test.
func (c *Cluster) WasStarted(index uint64) bool {
	return len(c.lookups.starts()[lookupKey{number: index}]) > 0
}

// Superseded reports whether a later term than the given one had a leader before a position.
func (c *Cluster) Superseded(term uint64, at int) bool {
	n := sort.Search(len(c.newestLeaders), func(i int) bool { return c.newestLeaders[i].Term > term })
	return n < len(c.newestLeaders) && c.newestLeaders[n].Pos < at
}

// LeadersAfter returns the leaders of later terms than the given one, in the order of their terms.
func (c *Cluster) LeadersAfter(term uint64) []*Leadership {
	return c.leadersByTerm[sort.Search(len(c.leadersByTerm), func(i int) bool { return c.leadersByTerm[i].Term > term }):]
}
