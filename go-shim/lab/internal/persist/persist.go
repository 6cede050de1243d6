// Package persist saves a Raft's state and snapshot to the Persister of any year's lab, and loads them.
//
// The years differ in their methods for saving, from which NewSave chooses. Two years cannot keep the
// pair together across a crash, so their state is wrapped in a record: see two_calls.go for 2017 and
// keep_snapshot.go for early 2021. Load unwraps both.
package persist

import (
	"bytes"
	"fmt"
)

// Persister has the methods for reading, which are the same in every year.
type Persister interface {
	ReadRaftState() []byte
	ReadSnapshot() []byte
}

// The methods for saving.
type (
	pairSaver     interface{ Save(state, snapshot []byte) }                 // since 2023
	bothSaver     interface{ SaveStateAndSnapshot(state, snapshot []byte) } // 2018 to 2022
	stateSaver    interface{ SaveRaftState(state []byte) }                  // until 2022
	snapshotSaver interface{ SaveSnapshot(snapshot []byte) }                // 2017
)

// Save writes the state and the snapshot to a persister. Both slices are valid only during the call.
type Save func(state, snapshot []byte, isSnapshotNew bool)

// NewSave returns the Save for p, or an error if p has no method for saving. It passes copies to p,
// unless persisterCopies promises that p makes its own.
func NewSave(p Persister, persisterCopies bool) (Save, error) {
	own := bytes.Clone
	if persisterCopies {
		own = func(b []byte) []byte { return b }
	}
	pair, hasPair := p.(pairSaver)
	both, hasBoth := p.(bothSaver)
	states, hasStates := p.(stateSaver)
	snapshots, hasSnapshots := p.(snapshotSaver)
	switch {
	case hasPair: // it replaces both, so it needs the snapshot every time
		return func(state, snapshot []byte, _ bool) { pair.Save(own(state), own(snapshot)) }, nil
	case hasBoth:
		return func(state, snapshot []byte, isSnapshotNew bool) {
			if isSnapshotNew || !hasStates {
				both.SaveStateAndSnapshot(own(state), own(snapshot))
			} else {
				states.SaveRaftState(own(state))
			}
		}, nil
	case hasStates && hasSnapshots:
		return saveInTwoCalls(p, states, snapshots), nil
	case hasStates:
		return func(state, _ []byte, _ bool) { states.SaveRaftState(own(state)) }, nil
	default:
		return nil, fmt.Errorf("Options.Persister (%T) has no method Save and no SaveRaftState", p)
	}
}

// Load returns the last state and snapshot that were saved completely. It unwraps the record of
// saveInTwoCalls first, because that contains the record of KeepSnapshot.
func Load(p Persister) (state, snapshot []byte) {
	state, snapshot = p.ReadRaftState(), p.ReadSnapshot()
	return resolveKept(resolveSteps(state, snapshot), snapshot)
}
