package rsm

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// wantSessions checks the whole table, from the least recently used session on.
func (b *bench) wantSessions(want ...session) {
	b.Helper()
	var got []session
	for element := b.sessions.recent.Front(); element != nil; element = element.Next() {
		got = append(got, *element.Value.(*session))
	}
	if !reflect.DeepEqual(got, want) {
		b.Errorf("the sessions are %+v, want %+v", got, want)
	}
}

// Commit f46fc80 wrote this snapshot and these entries. Never rewrite them.
func TestFormat1IsReadCompletely(t *testing.T) {
	snapshot, err := os.ReadFile("testdata/v1.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t, Config{})
	if err := b.Restore(inMemory(snapshot)); err != nil {
		t.Fatal(err)
	}
	b.want("a b")
	b.wantSessions(session{2, 300, []byte("1")}, session{1, 1, []byte("2")})
	// A plain command, a new session, a command of that session, and the end of session 1.
	for i, entry := range []string{"\x00c", "\x02\x90N", "\x19\xc8\x01d", "\a"} {
		b.Apply(raft.Entry{Index: uint64(5 + i), Command: []byte(entry)})
	}
	b.want("a b c d")
	b.wantSessions(session{2, 300, []byte("1")}, session{6, 200, []byte("4")})
}

// testdata/v1.file is the same state as a snapshot file. Never rewrite it.
func TestFileFormat1IsReadAndWritten(t *testing.T) {
	file, err := os.ReadFile("testdata/v1.file")
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t, Config{})
	invalid := [][]byte{bytes.Repeat([]byte{0xff}, 30), bytes.Repeat([]byte{0x7f}, 30), append([]byte{file[0] + 1}, file[1:]...)}
	for length := range len(file) - len("a b") {
		invalid = append(invalid, file[:length])
	}
	for _, content := range invalid {
		if err := b.Restore(raft.Snapshot{State: bytes.NewReader(content)}); !errors.Is(err, ErrSnapshot) || b.Sessions() != 0 {
			t.Errorf("%q: %v", content, err)
		}
	}
	if err := b.Restore(raft.Snapshot{Index: 4, State: bytes.NewReader(file)}); err != nil {
		t.Fatal(err)
	}
	b.want("a b")
	b.wantSessions(session{2, 300, []byte("1")}, session{1, 1, []byte("2")})
	write, err := b.Save()
	b.apply(command{kind: once, client: 1, serial: 2, body: []byte("after Save")})
	var written bytes.Buffer
	if err != nil || write(&written) != nil || !bytes.Equal(written.Bytes(), file) {
		t.Errorf("Save writes %q, %v", written.Bytes(), err)
	}
}
