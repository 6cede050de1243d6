package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
)

func putIf(key, value string, version uint64) []byte {
	return encode(opPutIf, key, string(binary.AppendUvarint(nil, version))+value)
}

func TestStore(t *testing.T) {
	s := NewStore()
	ok, noKey, wrong := string([]byte{byte(OK)}), string([]byte{byte(NoKey)}), string([]byte{byte(WrongVersion)})
	for i, c := range []struct {
		command []byte
		answer  string
	}{
		{encode(opGet, "k", ""), noKey},
		{encode(opPut, "k", ""), ok},
		{encode(opGet, "k", ""), ok + "\x01"},
		{encode(opAppend, "k", "one"), ok},
		{encode(opAppend, "new", "n"), ok},
		{encode(opAppend, "k", " two"), ok},
		{encode(opGet, "k", ""), ok + "\x03one two"},
		{encode(opPut, "k", "three"), ok},
		{encode(opAppend, "k", "!"), ok},
		{encode(opGet, "k", ""), ok + "\x05three!"},
		{encode(opGet, "new", ""), ok + "\x01n"},
		{encode(opPut, "", "empty key"), ok},
		{encode(opGet, "", ""), ok + "\x01empty key"},
		{putIf("v", "v", 1), noKey},
		{putIf("v", "one", 0), ok},
		{putIf("v", "x", 0), wrong},
		{encode(opGet, "v", ""), ok + "\x01one"},
		{putIf("v", "two", 1), ok},
		{putIf("v", "x", 1), wrong},
		{putIf("v", "x", 3), wrong},
		{encode(opGet, "v", ""), ok + "\x02two"},
		{encode(opPutIf, "v", ""), ""}, {nil, ""}, {[]byte{opPut, 200}, ""}, {[]byte{opGet, 0x80}, ""}, {encode(opPutIf+1, "v", ""), ""},
	} {
		if got := string(s.Apply(c.command)); got != c.answer {
			t.Errorf("command %d, %q: %q, want %q", i, c.command, got, c.answer)
		}
	}
}

func TestValuesDoNotGrowIntoOthersMemory(t *testing.T) {
	for _, put := range [][]byte{encode(opPut, "k", "one"), putIf("k", "one", 0)} {
		s := NewStore()
		memory := append(put, "others'"...)
		s.Apply(memory[:len(memory)-len("others'")])
		s.Apply(encode(opAppend, "k", " two"))
		if !bytes.HasSuffix(memory, []byte("others'")) {
			t.Errorf("%q", memory)
		}
	}
}

func TestSnapshotsOfTheStore(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	command := func() []byte {
		key, value := fmt.Sprint(random.IntN(9)), fmt.Sprint(random.IntN(1e6))
		if random.IntN(3) == 0 {
			return putIf(key, value, random.Uint64N(4))
		}
		return encode(opPut+byte(random.IntN(2)), key, value)
	}
	m := NewStore()
	for range 50 {
		m.Apply(command())
	}
	snapshot := m.Snapshot()
	restored := NewStore()
	restored.Apply(command()) // goes
	if err := restored.Restore(bytes.Clone(snapshot)); err != nil {
		t.Fatal(err)
	}
	for range 50 { // the same state has the same future
		c := command()
		if a, b := m.Apply(c), restored.Apply(c); !bytes.Equal(a, b) {
			t.Errorf("%q answers %q, a copy of it %q", c, a, b)
		}
	}
	if a, b := m.Snapshot(), restored.Snapshot(); !bytes.Equal(a, b) {
		t.Errorf("%q, a copy of it is %q", a, b)
	}
	// The end of a snapshot is only seen as damage within a key's record.
	refused := 0
	for i := range snapshot {
		target := NewStore()
		target.Apply(command())
		before := target.Snapshot()
		if err := target.Restore(snapshot[:i]); err != nil {
			refused++
			if !bytes.Equal(target.Snapshot(), before) {
				t.Fatal("a refused snapshot has changed the state")
			}
		}
	}
	if refused < len(snapshot)-20 {
		t.Errorf("of %d damaged snapshots %d are refused", len(snapshot), refused)
	}
	if err := restored.Restore(nil); err != nil || len(restored.Snapshot()) != 0 {
		t.Errorf("the empty snapshot: %v", err)
	}
}

func TestRequestCodec(t *testing.T) {
	for _, r := range []request{
		{kind: requestQuery, command: []byte("q")},
		{kind: requestWrite, client: 1 << 60, serial: 3, command: []byte("w")},
		{kind: requestOpen},
	} {
		got, ok := decodeRequest(r.encode())
		if !ok || got.kind != r.kind || got.client != r.client || got.serial != r.serial || !bytes.Equal(got.command, r.command) {
			t.Errorf("%+v became %+v, %v", r, got, ok)
		}
	}
	server := NewServer(nil, 0)
	for _, bad := range [][]byte{nil, {0}, {9}, {requestWrite}, {requestWrite, 1}, {requestWrite, 0x80}} {
		if reply := server.Handle(bad); len(reply) != 1 || reply[0] != replyBad {
			t.Errorf("%v is answered by %v", bad, reply)
		}
	}
}
