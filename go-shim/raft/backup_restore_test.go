package raft_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

func backupOf(t *testing.T, state string) []byte {
	t.Helper()
	var backup bytes.Buffer
	info := raft.BackupInfo{Index: 40, Term: 7, Cluster: 9, Time: time.Now(), StateBytes: int64(len(state))}
	if err := raft.WriteBackup(&backup, info, strings.NewReader(state)); err != nil {
		t.Fatal(err)
	}
	return backup.Bytes()
}

func TestRestoredClusterIgnoresOldServers(t *testing.T) {
	founded(t, 3, func(c *cluster) {
		c.propose("a")
		c.agree("a")
		c.Crash(3)
		memory := &storage.Memory{}
		c.Stores[3] = &rafttest.Storage{Backend: memory}
		if _, err := raft.Restore(raft.Config{ID: 3}, c.Stores[3], member(3).Address, bytes.NewReader(backupOf(c.T, "x y"))); err != nil || memory.Saves() != 1 {
			c.Fatalf("%v after %d saves", err, memory.Saves())
		}
		c.Start(3)
		if id := c.Nodes[3].Identity().Cluster; id == 0 || id == 9 || id == c.Nodes[1].Identity().Cluster {
			c.Errorf("the restored cluster starts with ID %d", id)
		}
		c.propose("old", 3)
		if result := c.propose("new", 1, 2); result.Index <= 40 || result.Term <= 7 {
			c.Errorf("the restored cluster went back to %+v", result)
		}
		c.agree("a old", 1, 2)

		c.Crash(1)
		c.Crash(2)
		c.joins(2) // an ID of the old cluster
		if err := c.Nodes[3].AddServer(context.Background(), member(2)); err != nil {
			c.Fatal(err)
		}
		c.Crash(3)
		c.Start(3)
		c.propose("end")
		c.agree("x y new end", 2, 3)
		c.members(2, fmt.Sprint([]raft.Member{member(2), member(3)}))
	})
}

func TestRestoreWithSnapshotFiles(t *testing.T) {
	filed(t, func(c *cluster, dir func(id uint64) string) {
		start := c.New
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.Join = nil, true
			return start(config)
		}
		config := raft.Config{ID: 1, SnapshotDir: dir(1)}
		if _, err := raft.Restore(config, c.Stores[1], member(1).Address, bytes.NewReader(backupOf(c.T, "1:x y"))); err != nil {
			c.Fatal(err)
		}
		path, err := raft.CheckSnapshot(c.Stores[1], dir(1))
		if stat, _ := os.Stat(path); err != nil || stat == nil || stat.Mode().Perm() != 0o600 {
			c.Fatalf("%q: %v, %v", path, err, stat)
		}
		c.Start(1)
		c.joins(2)
		if err := c.Leader().AddServer(context.Background(), member(2)); err != nil {
			c.Fatal(err)
		}
		c.propose("z")
		c.agree("x y z", 1, 2)
	})
}

// wholeStorage keeps only the whole state.
type wholeStorage struct{ raft.Stored }

func (s *wholeStorage) Load() (raft.Stored, error) { return s.Stored, nil }

func (s *wholeStorage) Save(change *raft.Change) error {
	s.WholeState, s.WholeSnapshot = slices.Clone(change.WholeState), slices.Clone(change.WholeSnapshot)
	return nil
}

func TestRestoreIntoWholeState(t *testing.T) {
	founded(t, 1, func(c *cluster) {
		c.Crash(1)
		store := &wholeStorage{}
		config := raft.Config{ID: 1, WholeState: true}
		if _, err := raft.Restore(config, store, "host", bytes.NewReader(backupOf(c.T, "x y"))); err != nil {
			c.Fatal(err)
		}
		c.fsms[1] = &journal{}
		c.New = func(raft.Config) (*raft.Node, error) {
			return raft.New(config, c.fsms[1], store, c.Network.Endpoint(1))
		}
		c.Start(1)
		c.propose("z")
		c.agree("x y z")
	})
}

func TestRestoreRejectsBadBackupAndLeavesNothing(t *testing.T) {
	good, dir := backupOf(t, "some state"), t.TempDir()
	rejects := func(name string, backup io.Reader, want error) {
		t.Helper()
		store := &storage.Memory{}
		_, err := raft.Restore(raft.Config{ID: 1, SnapshotDir: dir}, store, "host", backup)
		if files, _ := os.ReadDir(dir); !errors.Is(err, want) || store.Saves() > 0 || len(files) > 0 {
			t.Fatalf("%s: %v, want %v; %d saves, files %v", name, err, want, store.Saves(), files)
		}
	}
	for at := range good {
		rejects(fmt.Sprint("truncated at ", at), bytes.NewReader(good[:at]), raft.ErrBadBackup)
		rejects(fmt.Sprint("read error at ", at), io.MultiReader(bytes.NewReader(good[:at]), iotest.ErrReader(io.ErrClosedPipe)), io.ErrClosedPipe)
		for bit := range 8 {
			bad := slices.Clone(good)
			bad[at] ^= 1 << bit
			rejects(fmt.Sprintf("bit %d of byte %d", bit, at), bytes.NewReader(bad), raft.ErrBadBackup)
		}
	}
	rejects("two backups", bytes.NewReader(slices.Concat(good, good)), raft.ErrBadBackup)
	withHeader := func(at int, value ...byte) io.Reader {
		edited := slices.Clone(good)
		copy(edited[at:], value)
		binary.LittleEndian.PutUint32(edited[60:], crc32.Checksum(edited[:60], crc32.MakeTable(crc32.Castagnoli)))
		return bytes.NewReader(edited)
	}
	rejects("later version", withHeader(16, 2), raft.ErrVersion)
	rejects("index 0", withHeader(20, 0), raft.ErrBadBackup)
	rejects("largest term", withHeader(28, bytes.Repeat([]byte{0xff}, 8)...), raft.ErrBadBackup)
	rejects("negative length", withHeader(59, 0x80), raft.ErrBadBackup)
	if _, err := raft.Restore(raft.Config{ID: 1}, &storage.Memory{}, "host", withHeader(58, 1)); !errors.Is(err, raft.ErrTooLarge) {
		t.Errorf("a state that is too large for memory: %v", err)
	}
}

func TestRestoreNeverOverwrites(t *testing.T) {
	used, dir := &storage.Memory{}, t.TempDir()
	if err := errors.Join(raft.Bootstrap(used, member(1)), os.WriteFile(filepath.Join(dir, "1.snapshot"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		config raft.Config
		store  *storage.Memory
		want   error
	}{
		{raft.Config{ID: 1}, used, raft.ErrNotEmpty},
		{raft.Config{ID: 1, SnapshotDir: dir}, &storage.Memory{}, raft.ErrNotEmpty},
		{raft.Config{ID: 1, Voters: []uint64{1}}, &storage.Memory{}, raft.ErrConfig},
	} {
		saves := test.store.Saves()
		_, err := raft.Restore(test.config, test.store, "host", bytes.NewReader(backupOf(t, "state")))
		if files, _ := os.ReadDir(dir); !errors.Is(err, test.want) || test.store.Saves() != saves || len(files) != 1 {
			t.Errorf("%+v: %v, want %v; files %v", test.config, err, test.want, files)
		}
	}
}

func TestBackupAndRestoreUseConstantMemory(t *testing.T) {
	const size = 32 << 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		w.CloseWithError(raft.WriteBackup(w, raft.BackupInfo{Index: 1, Term: 1, StateBytes: size}, rand.NewChaCha8([32]byte{})))
	}()
	if info, err := raft.Restore(raft.Config{ID: 1, SnapshotDir: t.TempDir()}, &storage.Memory{}, "host", r); err != nil || info.StateBytes != size {
		t.Fatalf("%+v, %v", info, err)
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > size/8 {
		t.Errorf("%d bytes were allocated for a state of %d", after.TotalAlloc-before.TotalAlloc, size)
	}
}
