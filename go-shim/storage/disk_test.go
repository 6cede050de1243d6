package storage_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

func open(t testing.TB, folder string) *storage.Disk {
	t.Helper()
	disk, err := storage.Open(folder)
	if err != nil {
		t.Fatal(err)
	}
	return disk
}

// A service goes on where it was, life after life, and beside another one.
func TestServersGoOnFromDisk(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "made", "on the way")
	var want [2]string
	for life := range 6 {
		disk := open(t, folder)
		for i := range want {
			want[i] += fmt.Sprint(life)
			if said := serve(t, disk.Group(uint64(i)), fmt.Sprint(life)); said != want[i] {
				t.Fatalf("server %d: %q was said, not %q", i, said, want[i])
			}
		}
		if life == 3 {
			if err := disk.Drop(1); err != nil {
				t.Fatal(err)
			}
			want[1] = ""
		}
		if err := disk.Close(); err != nil {
			t.Fatal(err)
		}
	}
	report, err := storage.Check(folder)
	if err != nil || !strings.Contains(report, "\ngroup 0: term ") || !strings.Contains(report, "\ngroup 1: term ") {
		t.Errorf("%v:\n%s", err, report)
	}
}

// A Save that says what the last one said is no news, unless that was dropped or refused.
func TestTheSameChangeAgain(t *testing.T) {
	disk := open(t, t.TempDir())
	vote := &raft.Change{Term: 1, HasVote: true, VotedFor: 2}
	isStored := func(group *storage.Group) {
		t.Helper()
		err := group.Save(vote)
		if stored, err2 := group.Load(); err != nil || err2 != nil || !stored.HasVote {
			t.Errorf("stored is %+v: %v, %v", stored, err, err2)
		}
	}
	group := disk.Group(1)
	isStored(group)
	if err := disk.Drop(1); err != nil {
		t.Fatal(err)
	}
	isStored(group)
	group = disk.Group(2)
	wrong := *vote
	wrong.EntriesFrom = 9
	if err := group.Save(&wrong); err == nil {
		t.Error("a log with a gap is stored")
	}
	isStored(group)
}

// What a node accepts, the log takes; what makes no sense costs nobody else the log.
func TestExtremeEntries(t *testing.T) {
	disk := open(t, t.TempDir())
	const last = math.MaxUint64
	if err := disk.Group(1).Save(&raft.Change{Term: 1, EntriesFrom: last, Entries: []raft.LogEntry{{Index: last, Term: 1}}}); err == nil {
		t.Error("an entry without a successor is stored")
	}
	change := make([]byte, 5+9+32<<20) // one server becomes a voter, and the longest context
	change[1], change[5], change[13] = 1, 7, 1
	if err := disk.Group(1).Save(&raft.Change{Term: 1, EntriesFrom: 1, Entries: []raft.LogEntry{{Index: 1, Term: 1, Change: true, Data: change}}}); err != nil {
		t.Error(err)
	}
}

func TestFoldersThatCannotBeOpened(t *testing.T) {
	folder := t.TempDir()
	disk := open(t, folder)
	if _, err := storage.Open(folder); !errors.Is(err, storage.ErrInUse) || !strings.Contains(err.Error(), folder) {
		t.Errorf("a second Open: %v", err)
	}
	if err := disk.Group(1).Save(&raft.Change{Term: 1}); err != nil {
		t.Fatal(err)
	}
	if err := disk.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := storage.Open(folder + "\x00"); err == nil {
		t.Error("a folder with a NUL in its name is opened")
	}
	if err := os.Truncate(filepath.Join(folder, "log-1"), 100); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{second(storage.Open(folder)), second(storage.Check(folder))} {
		if !errors.Is(err, storage.ErrDamaged) || !strings.Contains(err.Error(), "log-1 is corrupt at byte 100") {
			t.Errorf("a segment was cut: %v", err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestWholeStateIsRefused(t *testing.T) {
	disk := open(t, t.TempDir())
	defer disk.Close()
	if err := disk.Group(1).Save(&raft.Change{WholeState: []byte("state")}); err == nil {
		t.Error("a whole state is taken")
	}
}

func TestReadOnlyDiskLoadsAndRejectsWrites(t *testing.T) {
	dir := t.TempDir()
	if _, err := storage.OpenReadOnly(dir); err == nil {
		t.Error("a directory without a log opens")
	}
	disk := open(t, dir)
	if err := errors.Join(disk.Group(1).Save(&raft.Change{Term: 3}), disk.Close()); err != nil {
		t.Fatal(err)
	}
	disk, err := storage.OpenReadOnly(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	for _, err := range []error{disk.Group(1).Save(&raft.Change{Term: 4}), disk.Drop(1)} {
		if err == nil || !strings.Contains(err.Error(), "read-only") {
			t.Errorf("a write returns %v", err)
		}
	}
	if stored, err := disk.Group(1).Load(); err != nil || stored.Term != 3 {
		t.Errorf("Load returns %+v, %v", stored, err)
	}
}

// lateGroup is a user's storage that chooses its Group only when it is loaded.
type lateGroup struct {
	*storage.Group
	disk *storage.Disk
}

func (l *lateGroup) Load() (raft.Stored, error) {
	l.Group = l.disk.Group(1)
	return l.Group.Load()
}

func TestEmbeddedGroupMayBeNilUntilLoad(t *testing.T) {
	log := &lateGroup{disk: open(t, t.TempDir())}
	if err := raft.Bootstrap(log, raft.Member{ID: 1}); err != nil {
		t.Fatal(err)
	}
	if stored, err := log.Load(); err != nil || len(stored.Entries) != 1 {
		t.Errorf("%d entries are stored, with the error %v", len(stored.Entries), err)
	}
}
