package storage_test

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"pontoon.dev/go-shim/raft"
)

func bytesRead(t *testing.T) (bytes int) {
	counters, err := os.ReadFile("/proc/self/io")
	if err == nil {
		_, err = fmt.Sscanf(string(counters), "rchar: %d", &bytes)
	}
	if err != nil {
		t.Skipf("this kernel does not count reads: %v", err)
	}
	return bytes
}

// A checksum covers a whole save, so each read of one of its entries reads all of them.
func TestLoadDoesNotRereadALargeSave(t *testing.T) {
	const count, entryBytes = 4000, 240
	change := raft.Change{Term: count, EntriesFrom: 1, CommitIndex: count - 10}
	for index := uint64(1); index <= count; index++ {
		entry := raft.LogEntry{Index: index, Term: 1 + index/500, Data: fmt.Appendf(nil, "%*d", entryBytes, index)}
		if index%700 == 0 {
			entry.Change, entry.Data = true, make([]byte, 5) // a change without steps
		}
		change.Entries = append(change.Entries, entry)
	}
	group := open(t, t.TempDir()).Group(1)
	if err := group.Save(&change); err != nil {
		t.Fatal(err)
	}
	before := bytesRead(t)
	stored, err := group.Load()
	if err != nil || !reflect.DeepEqual(stored.Entries, change.Entries) {
		t.Fatalf("Load returned other entries, or: %v", err)
	}
	if times := (bytesRead(t) - before) / (count * entryBytes); times > 2 {
		t.Errorf("the log was read %d times", times)
	}
}
