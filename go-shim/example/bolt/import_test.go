package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

// TestDocumentedImportReachesEveryServer runs the lines that docs/reference/migrating.md shows.
func TestDocumentedImportReachesEveryServer(t *testing.T) {
	servers := []*process{newProcess(t.TempDir()), newProcess(t.TempDir()), newProcess(t.TempDir())}
	dir, address, lastIndex := servers[0].dir, servers[0].peers, uint64(70_000)
	source := &counters{path: filepath.Join(t.TempDir(), "old.db")}
	check(source.open())
	defer source.Close()
	check(source.db.Update(func(tx *bbolt.Tx) error { return put(tx, valuesBucket, []byte("visits"), 41) }))
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}
	if _, err := cluster.Open(config, source); !errors.Is(err, raft.ErrNotEmpty) {
		t.Fatalf("a start on the database: got %v, want ErrNotEmpty", err)
	}

	err := cluster.Import(dir, address, source, lastIndex)

	check(err)
	for i, p := range servers {
		p.start(t, i+1, strings.Join([]string{servers[0].peers, servers[1].peers, servers[2].peers}, " "), 0)
	}
	awaitVoters(t, servers)
	var visits int
	until(t, "a read", func() bool { return servers[2].call("GET", "/visits", &visits) == nil })
	if _, err := os.Stat(source.path); visits != 41 || err != nil {
		t.Errorf("the counter is %d, want 41: %v", visits, err)
	}
}

func TestEmptyBucketIsNoData(t *testing.T) {
	c := &counters{path: filepath.Join(t.TempDir(), "state.db")}
	check(c.open())
	defer c.Close()
	check(c.db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket(valuesBucket); return err }))
	if isEmpty, err := c.IsEmpty(); !isEmpty || err != nil {
		t.Errorf("IsEmpty returns %v, %v", isEmpty, err)
	}
}
