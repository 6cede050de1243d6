package etcd

import (
	"reflect"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// FuzzEntries converts an entry from the network or a WAL for the core. It must come back unchanged.
func FuzzEntries(f *testing.F) {
	f.Add(int32(pb.EntryNormal), []byte("command"))
	f.Add(int32(pb.EntryConfChange), []byte("\x08\x00\x10\x00\x18\x02\x22\x01c"))
	f.Add(int32(pb.EntryConfChangeV2), []byte("\x08\x01\x12\x04\x08\x03\x10\x02\x12\x04\x08\x01\x10\x01"))
	f.Fuzz(func(t *testing.T, typ int32, data []byte) {
		if len(data) == 0 {
			data = nil
		}
		sent := entry{index: 4, term: 2, typ: pb.EntryType(uint32(typ) % 3), data: data}
		converted, err := toCore([]Entry{sent.wire()})
		if err != nil {
			return
		}
		stored, err := toStore(converted)
		if err != nil {
			t.Fatal(err)
		}
		if got := readEntry(stored[0]); !reflect.DeepEqual(got, sent) {
			t.Errorf("got %+v, want %+v", got, sent)
		}
	})
}
