package raft

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/addrbook"
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/internal/snapdir"
)

// FuzzDecoders passes bytes to every decoder of a node's messages, entries, snapshots and backups.
func FuzzDecoders(f *testing.F) {
	var backup bytes.Buffer
	if err := WriteBackup(&backup, BackupInfo{Index: 1, Term: 1, StateBytes: 3}, strings.NewReader("abc")); err != nil {
		f.Fatal(err)
	}
	f.Add(backup.Bytes())
	f.Add((&forward.Message{Kind: forward.Commands, Commands: [][]byte{[]byte("a")}, Indexes: []uint64{1}}).Encode())
	f.Add(addrbook.AppendData(nil, 1, "a:1", "d"))
	f.Add((&snapdir.Reference{Name: "1.snapshot", Digest: make([]byte, 32)}).Encode())
	f.Add((&core.Change{Steps: []core.ChangeStep{{ID: 2, Standing: core.Voter}}, Context: []byte("c")}).Encode())
	f.Add(envelope{isFile: true, address: "a:1"}.wrap([]byte{2, 1, 2, 4, 1, 1, 1, 0, 0, 0, 0, 0}))
	f.Fuzz(func(t *testing.T, input []byte) {
		if info, err := CheckBackup(bytes.NewReader(input)); err == nil && info.StateBytes >= int64(len(input)) {
			t.Errorf("a backup of %d bytes has %d bytes of state", len(input), info.StateBytes)
		}
		if m, ok := forward.Decode(input); ok {
			if again, ok := forward.Decode(m.Encode()); !ok || !reflect.DeepEqual(m, again) {
				t.Errorf("%+v is decoded again as %+v", m, again)
			}
		}
		if file := snapdir.Decode(input); file != nil && strings.Contains(file.Name, "/") {
			t.Errorf("the snapshot %q is outside its directory", file.Name)
		}
		// These must return, whatever the result.
		addrbook.Book{}.Add(input)
		addrbook.Book{}.AddData(input)
		addrbook.SnapshotData(input)
		core.DecodeChange(input)
		core.DecodeMembership(input)
		fileOf(input)
		isCheckpoint(input)
		decodeAnnouncement(openEnvelope(input))
	})
}
