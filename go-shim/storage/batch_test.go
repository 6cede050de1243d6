package storage

import (
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// saveTogether saves one entry for each of the first groups, at the index that is given for
// it, as if another save was being written meanwhile.
func saveTogether(disk *Disk, indexes []uint64) []error {
	disk.writing.Lock()
	errs := make([]error, len(indexes))
	var saved sync.WaitGroup
	for i, index := range indexes {
		saved.Go(func() {
			entries := []raft.LogEntry{{Index: index, Term: uint64(i), Data: []byte("command")}}
			errs[i] = disk.Group(uint64(i)).Save(&raft.Change{Term: uint64(i), EntriesFrom: index, Entries: entries})
		})
	}
	for gathered := 0; gathered < len(indexes); runtime.Gosched() {
		disk.mu.Lock()
		gathered = len(disk.next.saves)
		disk.mu.Unlock()
	}
	disk.writing.Unlock()
	saved.Wait()
	return errs
}

// Whoever saves while another save is being written shares the next sync.
func TestSavesShareASync(t *testing.T) {
	const nodes = 50
	folder := t.TempDir()
	disk, err := Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	ones := make([]uint64, nodes)
	for i := range ones {
		ones[i] = 1
	}
	if errs := saveTogether(disk, ones); errors.Join(errs...) != nil {
		t.Fatal(errs)
	}
	for group := range uint64(nodes) {
		stored, err := disk.Group(group).Load()
		if err != nil || stored.Term != group || len(stored.Entries) != 1 || string(stored.Entries[0].Data) != "command" {
			t.Fatalf("group %d: %+v, %v", group, stored, err)
		}
	}
	if err := disk.Close(); err != nil {
		t.Fatal(err)
	}
	if report, err := Check(folder); err != nil || !strings.Contains(report, "in order. Records so far: 1. ") {
		t.Errorf("%v:\n%s", err, report)
	}
}

// A change that cannot be saved is no harm to those that come with it.
func TestARefusedChangeFailsAlone(t *testing.T) {
	disk, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	errs := saveTogether(disk, []uint64{1, 7, 1})
	if errs[0] != nil || errs[1] == nil || errs[2] != nil || !strings.Contains(errs[1].Error(), "not from 7") {
		t.Errorf("%v", errs)
	}
}

// Idle leaders of many groups ask whether the disk works: one save a second answers all.
func TestIdleGroupsShareAProbe(t *testing.T) {
	folder := t.TempDir()
	disk, err := Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	group := disk.Group(1)
	for range 100 {
		if err := group.Save(&raft.Change{Term: 7}); err != nil {
			t.Fatal(err)
		}
		disk.worked = time.Now().Add(time.Hour) // it has just worked, however slow this machine is
	}
	disk.worked = time.Time{}
	if err := group.Save(&raft.Change{Term: 7}); err != nil {
		t.Fatal(err)
	}
	disk.Close()
	if report, err := Check(folder); err != nil || !strings.Contains(report, "in order. Records so far: 2. ") {
		t.Errorf("%v:\n%s", err, report)
	}
}
