package etcd

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// An entry of etcd's Raft has a type and data. For the core, a membership change is also a
// list of steps; its Context is the type and the data, so that exactly these come back.

// standings is what becomes of a server.
var standings = map[pb.ConfChangeType]core.Standing{
	pb.ConfChangeAddNode:        core.Voter,
	pb.ConfChangeRemoveNode:     core.Removed,
	pb.ConfChangeUpdateNode:     core.Removed, // of nobody: see changeOf
	pb.ConfChangeAddLearnerNode: core.Learner,
}

// decodeChange reads the data of an entry that changes the membership.
func decodeChange(e entry) (confChange, error) {
	cc, err := unmarshalConfChange(e)
	if err != nil {
		return confChange{}, fmt.Errorf("entry %d is a corrupt membership change: %w", e.index, err)
	}
	return readConfChange(cc), nil
}

// changeOf is a membership change for the core.
func changeOf(e entry) (*core.Change, error) {
	from, err := decodeChange(e)
	if err != nil {
		return nil, err
	}
	if from.transition < pb.ConfChangeTransitionAuto || from.transition > pb.ConfChangeTransitionJointExplicit {
		return nil, fmt.Errorf("entry %d is a membership change with the unknown transition %v", e.index, from.transition)
	}
	change := &core.Change{Transition: core.Transition(from.transition)}
	for _, single := range from.changes {
		standing, isKnown := standings[single.typ]
		if !isKnown {
			return nil, fmt.Errorf("entry %d is a membership change of the unknown type %v", e.index, single.typ)
		}
		step := core.ChangeStep{ID: single.id, Standing: standing}
		if single.typ == pb.ConfChangeUpdateNode || step.ID == None {
			step = core.ChangeStep{ID: None, Standing: core.Removed} // changes nothing, but is a step
		}
		change.Steps = append(change.Steps, step)
	}
	change.Context = append([]byte{byte(e.typ)}, e.data...)
	return change, nil
}

// toCore are entries of a program's Storage. The data is not copied.
func toCore(entries []Entry) ([]core.Entry, error) {
	to := make([]core.Entry, len(entries))
	for i := range entries {
		e := readEntry(entries[i])
		to[i] = core.Entry{Index: e.index, Term: e.term, Data: e.data, Noop: len(e.data) == 0}
		if e.typ != pb.EntryNormal {
			change, err := changeOf(e)
			if err != nil {
				return nil, err
			}
			to[i].Data, to[i].Noop, to[i].Change = change.Encode(), false, true
		}
	}
	return to, nil
}

// toStore are entries of the core for a program's Storage, with their data copied.
func toStore(entries []core.Entry) ([]Entry, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	size := 0
	for i := range entries {
		size += len(entries[i].Data)
	}
	data := make(arena, 0, size)
	to := make([]Entry, len(entries))
	for i := range entries {
		e := &entries[i]
		if !e.Change {
			to[i] = entry{e.Index, e.Term, pb.EntryNormal, data.copy(e.Data)}.wire()
			continue
		}
		change, err := core.DecodeChange(e.Data)
		if err != nil {
			return nil, err
		}
		stored := entry{e.Index, e.Term, pb.EntryConfChangeV2, nil} // the core itself ends a joint configuration, without a context
		if len(change.Context) > 0 {
			stored.typ, stored.data = pb.EntryType(change.Context[0]), data.copy(change.Context[1:])
		}
		to[i] = stored.wire()
	}
	return to, nil
}

// arena is one allocation for many byte strings.
type arena []byte

// copy returns nil for no bytes, as protobuf does.
func (a *arena) copy(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	from := len(*a)
	*a = append(*a, b...)
	return (*a)[from:len(*a):len(*a)]
}
