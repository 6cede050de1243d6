package lab

import (
	"bytes"
	"fmt"
)

// saveFunc writes state and snapshot to a persister.
type saveFunc func(state, snapshot []byte, snapshotChanged bool)

// The saving methods of the years' persisters.
type (
	pairSaver     interface{ Save(state, snapshot []byte) }
	bothSaver     interface{ SaveStateAndSnapshot(state, snapshot []byte) }
	stateSaver    interface{ SaveRaftState(state []byte) }
	snapshotSaver interface{ SaveSnapshot(snapshot []byte) }
)

// saveWith chooses the way to save. The slices that a saveFunc is given are valid only during the
// call, so the persister gets copies unless it is known to make its own.
func saveWith(p Persister, makesCopies bool) (saveFunc, error) {
	own := bytes.Clone
	if makesCopies {
		own = func(b []byte) []byte { return b }
	}
	// Replaces both slots, so the snapshot goes along every time.
	if p, ok := p.(pairSaver); ok {
		return func(state, snapshot []byte, _ bool) {
			p.Save(own(state), own(snapshot))
		}, nil
	}
	state, hasState := p.(stateSaver)
	if both, ok := p.(bothSaver); ok {
		return func(s, snapshot []byte, changed bool) {
			if changed || !hasState {
				both.SaveStateAndSnapshot(own(s), own(snapshot))
			} else {
				state.SaveRaftState(own(s))
			}
		}, nil
	}
	if !hasState {
		return nil, fmt.Errorf("Options.Persister (%T) has no method Save and no SaveRaftState", p)
	}
	if snapshots, ok := p.(snapshotSaver); ok {
		return saveInSteps(p, state, snapshots), nil
	}
	return func(s, _ []byte, _ bool) { state.SaveRaftState(own(s)) }, nil
}

// load returns the last state and snapshot that were saved completely. It unwraps the records of
// saveInSteps first, because they contain those of keepSnapshot.
func load(p Persister) (state, snapshot []byte) {
	state, snapshot = p.ReadRaftState(), p.ReadSnapshot()
	return resolveKept(resolveSteps(state, snapshot), snapshot)
}
