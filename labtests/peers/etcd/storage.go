package etcd

import (
	"encoding/binary"
	"errors"
	"sync"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/peers/internal/host"
)

// storage is etcd's own, with the servers of the lab in it from the start.
type storage struct {
	*raft.MemoryStorage
	voters raftpb.ConfState
}

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	hard, _, err := s.MemoryStorage.InitialState()
	return hard, &s.voters, err
}

// disk is what the persister has or is about to get.
type disk struct {
	mu       sync.Mutex
	image    *host.Image
	head     head
	snapshot []byte // the service's
}

// head is what an image has beside the log.
type head struct {
	Term, Vote, Commit        uint64
	Base, BaseTerm, BaseIndex uint64 // of the snapshot; BaseIndex is the lab's
}

// save needs mu.
func (d *disk) save(h *host.Host, snapshotChanged bool) {
	head, err := binary.Append(nil, binary.LittleEndian, &d.head)
	if err != nil {
		panic(err) // it has numbers alone
	}
	d.image.SetHead(head)
	h.Save(d.image.Bytes(), d.snapshot, snapshotChanged)
}

// joinSnapshot puts the lab's index before a service's snapshot: etcd's knows
// only the log's.
func joinSnapshot(index uint64, snapshot []byte) []byte {
	return append(binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64+len(snapshot)), index), snapshot...)
}

func splitSnapshot(data []byte) (index uint64, snapshot []byte) {
	index, used := binary.Uvarint(data)
	if used <= 0 {
		return 0, nil
	}
	return index, data[used:]
}

// load takes up what the persister holds.
func (rf *Raft) load() error {
	rf.storage = &storage{MemoryStorage: raft.NewMemoryStorage()}
	for server := range rf.host.Servers {
		rf.storage.voters.Voters = append(rf.storage.voters.Voters, uint64(server)+1)
	}
	state := rf.host.Persister.ReadRaftState()
	if len(state) == 0 {
		rf.disk.image = host.NewImage(0)
		return nil
	}
	image, text, entries, err := host.LoadImage(state)
	if err != nil {
		return err
	}
	h := &rf.disk.head
	if n, err := binary.Decode(text, binary.LittleEndian, h); err != nil || n < len(text) {
		return errors.New("the persister's state has a header that this Raft does not write")
	}
	rf.disk.image, rf.disk.snapshot = image, rf.host.Persister.ReadSnapshot()
	if h.Base > 0 {
		err := rf.storage.ApplySnapshot(&raftpb.Snapshot{
			Data:     joinSnapshot(h.BaseIndex, rf.disk.snapshot),
			Metadata: &raftpb.SnapshotMetadata{Index: new(h.Base), Term: new(h.BaseTerm), ConfState: &rf.storage.voters},
		})
		if err != nil {
			return err
		}
	}
	rf.indexes.Reset(h.Base, h.BaseIndex)
	rf.applied, rf.appliedLog = h.BaseIndex, h.Base
	var log []*raftpb.Entry
	for _, e := range entries {
		log = append(log, &raftpb.Entry{Index: new(e.Index), Term: new(e.Term), Data: e.Data})
		rf.indexes.Append(len(e.Data) == 0)
	}
	if err := rf.storage.Append(log); err != nil {
		return err
	}
	return rf.storage.SetHardState(&raftpb.HardState{Term: new(h.Term), Vote: new(h.Vote), Commit: new(max(h.Commit, h.Base))})
}

// saveSnapshot saves a snapshot that the service took, unless one beyond it
// came meanwhile.
func (rf *Raft) saveSnapshot(meta *raftpb.SnapshotMetadata, index uint64, snapshot []byte) {
	d := &rf.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if meta.GetIndex() <= d.head.Base {
		return
	}
	d.image.Compact(meta.GetIndex())
	d.head.Base, d.head.BaseTerm, d.head.BaseIndex = meta.GetIndex(), meta.GetTerm(), index
	d.snapshot = snapshot
	d.save(rf.host, true)
}

// saveReady puts what a Ready wants to have stored into memory and persister.
func (rf *Raft) saveReady(rd *raft.Ready) error {
	d := &rf.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	installs := !raft.IsEmptySnap(rd.Snapshot)
	if installs {
		if err := rf.storage.ApplySnapshot(rd.Snapshot); err != nil {
			return err
		}
		meta := rd.Snapshot.GetMetadata()
		d.image = host.NewImage(meta.GetIndex())
		d.head.Base, d.head.BaseTerm = meta.GetIndex(), meta.GetTerm()
		d.head.BaseIndex, d.snapshot = splitSnapshot(rd.Snapshot.Data)
	}
	if err := rf.storage.Append(rd.Entries); err != nil {
		return err
	}
	for i, e := range rd.Entries {
		if i == 0 {
			d.image.Truncate(e.GetIndex())
		}
		d.image.Append(host.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Data: e.Data})
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		if err := rf.storage.SetHardState(rd.HardState); err != nil {
			return err
		}
		d.head.Term, d.head.Vote, d.head.Commit = rd.GetTerm(), rd.GetVote(), rd.GetCommit()
	}
	// A commit index alone may get lost.
	if rd.MustSync || installs {
		d.save(rf.host, installs)
	}
	return nil
}
