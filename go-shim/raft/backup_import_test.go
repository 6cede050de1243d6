package raft_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// database returns a ledger with commands that no log has produced.
func database(index uint64, commands ...string) *ledger {
	l := &ledger{durable: ledgerState{commands, index}}
	l.reopen()
	return l
}

// rejects checks that a stopped server does not start, and that its FSM stays as it is.
func (c *ledgers) rejects(id uint64, want error, text string) error {
	c.Helper()
	config, before := c.config(id), c.fsms[id].commands()
	node, err := raft.New(config, c.fsms[id], c.Stores[id], c.Network.Endpoint(id))
	if err == nil {
		node.Close()
	}
	if !errors.Is(err, want) || !strings.Contains(err.Error(), text) || !slices.Equal(c.fsms[id].commands(), before) {
		c.Fatalf("got %v and the state %q, want %v with %q", err, c.fsms[id], want, text)
	}
	return err
}

// clear gives a server an empty storage and an empty FSM.
func (c *ledgers) clear(id uint64) {
	c.Crash(id)
	c.Stores[id], c.dirs[id], c.fsms[id] = &rafttest.Storage{}, c.TempDir(), &ledger{}
}

// unmark makes a restored directory look like one of a release before 0.4.0. It returns the path of the mark.
func (c *ledgers) unmark(id uint64) string {
	marks, _ := fs.Glob(os.DirFS(c.dirs[id]), "*.pending")
	path := filepath.Join(c.dirs[id], marks[0])
	c.must(os.Remove(path))
	return path
}

func (c *ledgers) importInto(id uint64, source *ledger, lastIndex uint64) {
	c.Helper()
	c.clear(id)
	c.must(raft.Import(c.config(id), c.Stores[id], rafttest.Address(id), source, lastIndex))
	c.written = source.commands()
}

func TestNewRejectsDataThatNoLogHasProduced(t *testing.T) {
	for name, prepare := range map[string]func(c *ledgers){
		"empty storage":      func(c *ledgers) { c.clear(1) },
		"bootstrapped":       func(c *ledgers) { c.clear(1); c.must(raft.Bootstrap(c.Stores[1], voter(1), voter(2))) },
		"has waited to join": func(c *ledgers) { c.clear(1); c.Start(1); time.Sleep(5 * time.Second) },
		"has led twice":      func(c *ledgers) { c.Start(1); c.must(c.Leader().Read(c.Context())) },
	} {
		t.Run(name, func(t *testing.T) {
			runLedgers(t, 1, nil, func(c *ledgers) {
				prepare(c)
				c.Crash(1)
				c.fsms[1] = database(0, "only", "copy")
				c.rejects(1, raft.ErrNotEmpty, "raft.Import")
				c.fsms[1] = database(5000, "only", "copy")
				if name != "has led twice" {
					manual.Expect(c, c.rejects(1, raft.ErrCorrupt, "keep the files"), "has never run on Pontoon, import")
				}
				c.fsms[1] = &ledger{}
				c.fsms[1].fail("IsEmpty", io.ErrClosedPipe)
				c.rejects(1, raft.ErrApply, "IsEmpty")
				c.Start(1)
			})
		})
	}
}

func TestNewRejectsDataThatReplacedASyncedState(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 1)
		_, err := c.Nodes[1].TakeSnapshot(c.Context())
		c.must(err)
		for range 2 { // after the Sync of that snapshot, and after the Sync of a Restore
			c.Crash(1)
			c.fsms[1] = database(0, "only", "copy")
			manual.Expect(c, c.rejects(1, raft.ErrNotEmpty, "keep the files"), "import the database")
			c.fsms[1] = &ledger{}
			c.Start(1)
			c.agree()
		}
		c.Crash(1)
		c.fsms[1] = &ledger{}
		c.fsms[1].fail("Restore", errors.New("interrupted"))
		if node, err := raft.New(c.config(1), c.fsms[1], c.Stores[1], c.Network.Endpoint(1)); err == nil {
			<-node.Done()
			node.Close()
		}
		if restores := c.fsms[1].count().restores; restores != 1 {
			c.Fatalf("%d calls of Restore were interrupted", restores)
		}
		c.Start(1)
		c.agree()
	})
}

func TestEverySyncedStateIsProtected(t *testing.T) {
	for name, prepare := range map[string]func(c *ledgers){
		"without a snapshot": func(c *ledgers) { _, err := c.Nodes[1].Rescue(c.Context(), io.Discard); c.must(err) },
		"synced by a release before 0.4.0": func(c *ledgers) {
			_, err := c.Nodes[1].TakeSnapshot(c.Context())
			c.Crash(1)
			c.must(errors.Join(err, os.Remove(filepath.Join(c.dirs[1], "synced"))))
			c.Start(1)
			synctest.Wait()
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLedgers(t, 1, nil, func(c *ledgers) {
				c.write(1, 1)
				prepare(c)
				c.Crash(1)
				c.fsms[1] = database(0, "only", "copy")
				err := c.rejects(1, raft.ErrNotEmpty, "interrupted Restore: keep the files")
				manual.Expect(c, err, "`Restore` was interrupted", "move the state machine's files aside", "import")
			})
		})
	}
}

func TestMarkOfASyncMovesWithTheSnapshotDirectory(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 300) // until a checkpoint
		dir, old := c.dirs[1], filepath.Join(c.TempDir(), "old")
		c.must(errors.Join(os.Rename(dir, old), os.Mkdir(dir, 0o700), os.Rename(filepath.Join(old, "synced"), filepath.Join(dir, "synced"))))
		_, err := c.Nodes[1].TakeSnapshot(c.Context())
		c.must(err)
	})
}

// An empty FSM could not start either, so the error must not advise one.
func TestOtherDataAfterACheckpointIsCorrupt(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 300)
		c.Crash(1)
		c.fsms[1] = database(0, "only", "copy")
		manual.Expect(c, c.rejects(1, raft.ErrCorrupt, "keep the files"), "put them back")
	})
}

// Releases before 0.4.0 ran on a preloaded FSM, whose index is still 0 if a crash has lost its commands.
func TestPreloadedServerThatHasAppliedACommandStarts(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.write(1, 1)
		applied := c.Nodes[1].State().AppliedIndex
		c.Crash(1)
		c.fsms[1] = database(applied, c.written...) // its index is only in the page cache
		c.Start(1)
		c.Crash(1)
		c.fsms[1], c.written = database(0, "loaded"), append([]string{"loaded"}, c.written...)
		c.Start(1)
		c.write(1, 1)
		c.agree()
	})
}

// The log is slow, so a Restore that began before the snapshot was stored would leave data that New rejects.
func TestDurableFSMSurvivesACrashAtAnyTimeOfItsJoin(t *testing.T) {
	interrupted := 0
	for crashAt := time.Duration(0); crashAt < 1500*time.Millisecond; crashAt += 50 * time.Millisecond {
		runLedgers(t, 1, nil, func(c *ledgers) {
			c.write(1, 3)
			c.Start(2)
			c.Stores[2].SetDelay(200 * time.Millisecond)
			c.fsms[2].fail("Restore", errors.New("interrupted"))
			go c.Nodes[1].AddServer(c.Context(), raft.Member{ID: 2, Address: voter(2).Address, Learner: true})
			time.Sleep(crashAt)
			interrupted += c.fsms[2].count().restores
			c.Start(2)
			c.agree()
		})
	}
	if interrupted == 0 {
		t.Error("no Restore was interrupted")
	}
}

func TestImportContinuesAboveTheLastIndex(t *testing.T) {
	for _, lastIndex := range []uint64{0, 1, 70_000, 1 << 61} {
		runLedgers(t, 1, nil, func(c *ledgers) {
			c.importInto(1, database(lastIndex, "old", "data"), lastIndex)
			c.Start(1)
			c.Start(2)
			ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
			defer cancel()
			c.must(c.Nodes[2].Join(ctx, voter(2), voter(1)))
			result, err := c.Nodes[2].Propose(ctx, []byte("new"))
			if c.written = append(c.written, "new"); err != nil || result.Index <= lastIndex {
				c.Errorf("the first write after index %d has index %d: %v", lastIndex, result.Index, err)
			}
			c.agree()
		})
	}
}

func TestImportAndRestoreEraseNoOtherData(t *testing.T) {
	for name, fill := range map[string]func(c *ledgers){
		"import": func(c *ledgers) { c.importInto(1, database(0, "x", "y"), 40) },
		"restore": func(c *ledgers) {
			c.clear(1)
			_, err := raft.Restore(c.config(1), c.Stores[1], rafttest.Address(1), bytes.NewReader(backupOf(c.T, "x y")))
			c.must(err)
		},
		"import and recovery": func(c *ledgers) {
			c.importInto(1, database(0, "x", "y"), 40)
			c.must(raft.Recover(c.config(1), c.Stores[1]))
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLedgers(t, 1, nil, func(c *ledgers) {
				fill(c)
				for _, index := range []uint64{0, 39, 40, 42, 46, 5000} {
					c.fsms[1] = database(index, "other")
					c.rejects(1, raft.ErrNotEmpty, "files aside")
				}
				c.fsms[1], c.written = &ledger{}, []string{"x", "y"}
				c.Start(1)
				c.write(1, 1)
				c.agree()
			})
		})
	}
}

func TestInterruptedRestoreOfAnImportIsRepeated(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.importInto(1, database(0, "x", "y"), 40)
		for _, method := range []string{"Restore", "Sync"} {
			c.fsms[1].reopen()
			c.fsms[1].fail(method, errors.New("interrupted"))
			node, err := raft.New(c.config(1), c.fsms[1], c.Stores[1], c.Network.Endpoint(1))
			c.must(err)
			<-node.Done()
			node.Close()
		}
		c.Start(1)
		c.write(1, 1)
		c.agree()
	})
}

// A release before 0.4.0 leaves the mark in place.
func TestMarkIsIgnoredAfterTheFirstCommand(t *testing.T) {
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.importInto(1, database(0, "x", "y"), 40)
		mark := c.unmark(1)
		c.Start(1)
		c.write(1, 3)
		c.Crash(1)
		c.must(os.WriteFile(mark, nil, 0o600))
		c.Start(1)
		c.write(1, 1)
		c.agree()
	})
}

func TestFailedImportLeavesNothing(t *testing.T) {
	declines, unreadable := database(0, "x"), database(0, "x")
	declines.fail("Save", io.ErrClosedPipe)
	unreadable.fail("IsEmpty", io.ErrClosedPipe)
	dir := t.TempDir()
	for name, test := range map[string]struct {
		dir       string
		source    raft.Saver
		lastIndex uint64
		want      error
	}{
		"no source":      {dir, nil, 0, raft.ErrConfig},
		"no SnapshotDir": {"", database(0, "x"), 0, raft.ErrConfig},
		"low index":      {dir, database(5000, "x"), 1, raft.ErrConfig},
		"huge index":     {dir, database(0, "x"), 1<<61 + 1, raft.ErrConfig},
		"empty source":   {dir, database(0), 90_000, raft.ErrConfig},
		"IsEmpty fails":  {dir, unreadable, 0, io.ErrClosedPipe},
		"Save declines":  {dir, declines, 0, io.ErrClosedPipe},
		"no flush":       {dir, &text{all: "x", skipsFlush: true}, 0, raft.ErrSnapshotFailed},
	} {
		log := &storage.Memory{}
		err := raft.Import(raft.Config{ID: 1, SnapshotDir: test.dir}, log, "host", test.source, test.lastIndex)
		if files, _ := os.ReadDir(dir); !errors.Is(err, test.want) || log.Saves() > 0 || len(files) > 0 {
			t.Errorf("%s: %v, want %v; %d saves, files %v", name, err, test.want, log.Saves(), files)
		}
	}
}

// withoutIndex is a read-only database that lacks the table for its index.
type withoutIndex struct{ *ledger }

func (withoutIndex) DurableIndex() (uint64, error) { return 0, os.ErrNotExist }

func TestImportSaysHowToReadADatabaseWithoutAnIndex(t *testing.T) {
	err := raft.Import(raft.Config{ID: 1, SnapshotDir: t.TempDir()}, &storage.Memory{}, "host", withoutIndex{database(0, "x")}, 0)
	if !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "return 0") {
		t.Errorf("got %v, want the cause and the remedy", err)
	}
}
