package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// fixtures are data directories of a one-server cluster that was killed, one for each store
// format. testdata/write-fixture.py of release 0.2.0 lists the commands. Never rewrite these files.
var fixtures = []string{"store1", "store2"}

// unpackFixture returns a copy of a fixture.
func unpackFixture(t *testing.T, name string) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file, err := os.Open(filepath.Join("testdata", name+".tar.gz"))
	must(err)
	defer file.Close()
	plain, err := gzip.NewReader(file)
	must(err)
	dir := t.TempDir()
	for archive := tar.NewReader(plain); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return dir
		}
		must(err)
		path, mode := filepath.Join(dir, header.Name), header.FileInfo().Mode()
		if mode.IsDir() {
			must(os.MkdirAll(path, mode.Perm()))
			continue
		}
		content := make([]byte, header.Size)
		_, err = io.ReadFull(archive, content)
		must(err)
		must(os.WriteFile(path, bytes.TrimRight(content, "\x00"), mode.Perm()))
		must(os.Truncate(path, header.Size)) // a segment is mostly zeros
	}
}

// loadDatabase runs a node on a data directory until it has applied its whole log.
func loadDatabase(t *testing.T, dir string) (*database, raft.State) {
	t.Helper()
	info, err := datadir.Dir(dir).Inspect()
	if err != nil {
		t.Fatal(err)
	}
	disk, err := storage.Open(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	db := newDatabase()
	config := raft.Config{ID: info.ID, SnapshotDir: filepath.Join(dir, "snapshots")}
	node, err := raft.New(config, db, disk.Group(1), (&transport.Network{}).Endpoint(info.ID))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for node.State().Role != raft.Leader && node.Err() == nil && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	if err := node.Read(ctx); err != nil {
		t.Fatal(err)
	}
	return db, node.State()
}

func TestReleasedDataDirectoriesOpenCompletely(t *testing.T) {
	for _, name := range fixtures {
		dir := unpackFixture(t, name)
		for _, start := range []string{"first start", "second start"} {
			db, state := loadDatabase(t, dir)
			if state.SnapshotIndex == 0 || state.LastIndex < state.SnapshotIndex+7 {
				t.Fatalf("the fixture must have a snapshot and entries after it: %+v", state)
			}
			checkFixtureContent(t, name+", "+start, db)
		}
	}
}

// Each fixture has two servers with store 2, identity 1, entries 2 and snapshots, their INFO, and a
// backup. The identities of the second end with extra records. Never rewrite them.
func TestReleasedClusterKeepsItsDataAndIdentity(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"9c687ee", "identity-extras", "d70c5664"} {
		t.Run(name, func(t *testing.T) { checkClusterFixture(t, name) })
	}
}

func checkClusterFixture(t *testing.T, name string) {
	c, root, network := &cluster{T: t}, unpackFixture(t, name), &transport.Network{}
	nodes, databases := map[uint64]*raft.Node{}, map[uint64]*database{}
	for id := uint64(1); id <= 2; id++ {
		dir := filepath.Join(root, fmt.Sprint(id))
		disk, err := storage.Open(filepath.Join(dir, "log"))
		c.must(err)
		defer disk.Close()
		databases[id] = newDatabase()
		nodes[id], err = raft.New(raft.Config{ID: id, SnapshotDir: filepath.Join(dir, "snapshots")}, databases[id], disk.Group(1), network.Endpoint(id))
		c.must(err)
		defer nodes[id].Close()
		info, err := os.ReadFile(dir + ".info")
		identity := nodes[id].Identity()
		if want := fmt.Sprintf("cluster_id:%016x\r\nstorage_id:%016x\r\n", identity.Cluster, identity.Storage); err != nil || !strings.Contains(string(info), want) {
			t.Errorf("server %d has %+v, and had %s (%v)", id, identity, info, err)
		}
		network.Attach(id, nodes[id])
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for id, node := range nodes {
		c.must(node.Read(ctx))
		checkFixtureContent(t, fmt.Sprint("server ", id), databases[id])
	}
	if state := nodes[1].State(); state.LastIndex < state.SnapshotIndex+10 {
		t.Errorf("the fixture must have entries after the snapshot: %+v", state)
	}
	restored := filepath.Join(root, "restored")
	backup, err := os.ReadFile(filepath.Join(root, "backup"))
	c.must(err)
	if output, err := runRestore(backup, restored); err != nil {
		t.Fatal(output)
	}
	db, _ := loadDatabase(t, restored)
	checkFixtureContent(t, "backup", db)
}

// checkFixtureContent compares a database with the commands of testdata/write-fixture.py.
func checkFixtureContent(t *testing.T, name string, db *database) {
	t.Helper()
	checkFixtureKeys(t, name, db)
	wantAnswers := []onceReply{{"first", 7, []byte(":41\r\n")}, {"second", 1, []byte(":42\r\n")}}
	if answers := db.once.Values(); !reflect.DeepEqual(answers, wantAnswers) {
		t.Errorf("%s: the remembered replies are %+v", name, answers)
	}
}

func checkFixtureKeys(t *testing.T, name string, db *database) {
	t.Helper()
	wantKeys := map[string]string{
		"plain": "value+appended", "empty": "", "binary\xff\x00": "\xfe\r\n\x00", "counter": "42", "expiring": "soon",
		"padding": strings.Repeat("p", 2000), "later": "\x80entry", "later expiring": "too",
	}
	const ttl = 1_000_000_000 // milliseconds; the fixture took less than a minute to write
	keys := map[string]string{}
	db.keys.scan(0, 1<<62, func(name []byte, v value) {
		key := string(name)
		keys[key] = string(v.data)
		left := v.expires - db.now
		if expires := strings.HasSuffix(key, "expiring"); expires && (left > ttl || left < ttl-60_000) || !expires && v.expires != 0 {
			t.Errorf("%s: %q expires at %d, the time is %d", name, key, v.expires, db.now)
		}
	})
	if !reflect.DeepEqual(keys, wantKeys) || db.keys.count != len(wantKeys) {
		t.Errorf("%s: %d keys: %q", name, db.keys.count, keys)
	}
}
