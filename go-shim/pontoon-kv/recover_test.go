package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// A copy runs with the command line of its original, and only other ports.
func TestCopyNeverNamesItsOriginal(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	original, backup := c.all[1], c.path("backup", 0)
	c.expect(original, "SET paid yes", "+OK")
	c.settleAll(c.all)
	if output, err := run(os.Args[0], nil, "backup", original.clients, backup); err != nil {
		t.Fatal(output)
	}
	original.kill()
	copies := map[*process][]string{}
	for _, flags := range [][]string{{"-bootstrap", c.found}, {"-join", c.all[0].clients}, nil} {
		p := c.add(os.Args[0])
		copies[p] = append(flags, "-id", "2", "-tls", c.path("tls", 2))
		command := []string{"restore", "-id", "2", "-address", original.address(), backup, p.folder}
		if flags != nil {
			c.must(os.CopyFS(p.folder, os.DirFS(original.folder)))
			command = []string{"recover", p.folder}
		}
		if output, err := run(os.Args[0], nil, command...); err != nil {
			t.Fatal(output)
		} else if !strings.Contains(output, "Keep their old directories") {
			t.Errorf("the advice can erase the last copy of a write: %s", output)
		} else if !strings.Contains(output, "remove -bootstrap") {
			t.Errorf("the advice can form a second cluster: %s", output)
		}
	}
	c.start(original)
	for p, flags := range copies {
		c.start(p, flags...)
	}
	for p := range copies {
		c.until("the copy names itself", func() bool {
			nodes, _ := c.query(p, "CLUSTER", "NODES")
			if strings.Contains(nodes, original.clients) || strings.Contains(nodes, c.all[0].clients) {
				t.Fatalf("with %q the copy shows\n%s", copies[p], nodes)
			}
			return strings.Contains(nodes, p.clients)
		})
		c.expect(p, "GETSET paid twice", "yes")
		if _, err := ask(original.clients, access{}, "RAFT", "ADD", "2", original.proxy.address, p.clients); err == nil || !strings.Contains(err.Error(), "a server of cluster") {
			t.Errorf("the original takes the copy's address: %v", err)
		}
	}
	c.expect(original, "GET paid", "yes")
	c.expect(original, "CLUSTER NODES", original.clients+"@")
}

// The server joined, was removed, and starts again with its -join.
func TestRemovedServerRecovers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	first, second := c.all[0], c.add(os.Args[0])
	second.join(first)
	c.start(second)
	c.expect(first, "SET paid yes", "+OK")
	c.settleAll(c.all)
	c.lead(second)
	c.expect(second, "RAFT REMOVE 2", "+OK")
	killAll(c.all)
	c.must(recoverCommand([]string{second.folder}))
	c.start(second)
	c.expect(second, "GETSET paid twice", "yes")
	c.expect(second, "CLUSTER NODES", second.clients+"@0 myself,master")
}

func TestOwnAddressIsNeverAnotherMachines(t *testing.T) {
	for entry, isOwn := range map[string]bool{
		"127.0.0.1:7001,127.0.0.1:6379": true, "127.0.0.1:7002,127.0.0.1:6380": false, "192.0.2.1:7001,192.0.2.1:6379": false,
	} {
		o := &options{id: 1, listen: ":7001", clients: ":6379", address: ":7001,:6379", members: []raft.Member{{ID: 1, Address: entry}}}
		if got, err := o.ownAddress(); (err == nil) != isOwn || isOwn && got != entry {
			t.Errorf("%s: %q, %v", entry, got, err)
		}
		if !isOwn {
			if err := new(server).storeOwnAddress(o, ""); err == nil || !strings.Contains(err.Error(), "give -address") {
				t.Errorf("%s: a recovered server starts without an address: %v", entry, err)
			}
		}
	}
}

// tryStart runs a server with -bootstrap until it has applied its snapshot and committed entries, or fails.
func tryStart(dir datadir.Dir) error {
	o := &options{id: 1, data: dir, insecure: true, listen: "127.0.0.1:1", clients: "127.0.0.1:2", found: "1=127.0.0.1:1,127.0.0.1:2"}
	if err := o.check(); err != nil {
		return err
	}
	o.opened = dir.Pin()
	disk, err := o.opened.OpenLog()
	if err != nil {
		return err
	}
	defer disk.Close()
	tcp, err := transport.Listen(transport.Options{ID: 1, Address: "127.0.0.1:0", InsecurePlainText: true})
	if err != nil {
		return err
	}
	defer tcp.Close()
	db := newDatabase()
	node, err := o.startNode(db, disk.Group(1), &network{Group: tcp.Group(1)})
	if err != nil {
		return err
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return node.WaitApplied(ctx, node.State().CommitIndex)
}

// Only the ID and the lock hold no data. Without any other file, every command rejects the directory.
func TestNoSubsetOfADirectoryIsTakenForEmptyOrComplete(t *testing.T) {
	t.Parallel()
	parts := []string{"id", "log/lock", "log/manifest", "log/log-*", "snapshots/*"}
	for kept := 1; kept < 1<<len(parts); kept++ {
		for _, removesDirectories := range []bool{false, true} {
			dir, missing := unpackFixture(t, "store2"), ""
			for i, part := range parts {
				if kept>>i&1 == 0 {
					editFile(t, filepath.Join(dir, part), func([]byte) []byte { return nil })
					missing += " " + part
				}
			}
			if removesDirectories && os.Remove(filepath.Join(dir, "log")) != nil && os.Remove(filepath.Join(dir, "snapshots")) != nil {
				continue
			}
			before, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
			isComplete := kept>>2 == 0b111
			_, checked := datadir.Dir(dir).Verify()
			started := tryStart(datadir.Dir(dir))
			for i, err := range []error{checked, started, tryStart(datadir.Dir(dir)), recoverCommand([]string{"-id", "1", dir})} {
				if (err == nil) != isComplete || err != nil && !strings.Contains(strings.ToLower(err.Error()), "keep") {
					t.Errorf("without%s, step %d: %v", missing, i, err)
				}
			}
			if isComplete {
				db, _ := loadDatabase(t, dir)
				checkFixtureContent(t, "without"+missing, db)
				continue
			}
			for _, path := range before {
				if _, err := os.Stat(path); err != nil {
					t.Errorf("without%s, another file is lost: %v", missing, err)
				}
			}
		}
	}
}

func TestDirectoryOfAnotherServerIsRejected(t *testing.T) {
	dir := datadir.Dir(unpackFixture(t, "store1"))
	os.WriteFile(dir.IDFile(), []byte("2\r\n"), 0o600)
	for want, err := range map[string]error{
		"belongs to server 2: give server 1": tryStart(dir),
		"belongs to server 2, and keeps":     recoverCommand([]string{"-id", "1", string(dir)}),
		"a part of a data directory":         tryStart(datadir.Dir(dir.Log())),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
}

func walk(t *testing.T, dir string, visit func(path string, info fs.FileInfo) error) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return visit(path, info)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRootKeepsTheOwnerOfFiles(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can write files for another user")
	}
	dir := unpackFixture(t, "store1")
	tls := filepath.Join(dir, "tls")
	if err := certificates(tls, "1"); err != nil {
		t.Fatal(err)
	}
	walk(t, dir, func(path string, _ fs.FileInfo) error { return os.Chown(path, 4321, 8765) })
	key := filepath.Join(tls, "1", "server.key")
	os.Chmod(key, 0o640)
	for _, args := range [][]string{
		{"recover", dir},
		{"certificates", tls, "1", "2"},
		{"restore", "-id", "1", "-address", "127.0.0.1:1,127.0.0.1:2", backupFixture, filepath.Join(dir, "new", "data")},
	} {
		if output, err := run(os.Args[0], nil, args...); err != nil {
			t.Fatal(output)
		}
	}
	walk(t, dir, func(path string, info fs.FileInfo) error {
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != 4321 || stat.Gid != 8765 || path == key && info.Mode() != 0o640 {
			return fmt.Errorf("%s has owner %d:%d and mode %v", path, stat.Uid, stat.Gid, info.Mode())
		}
		return nil
	})
}

func TestCheckNeedsNoWriteAccess(t *testing.T) {
	dir := unpackFixture(t, "store2")
	command := exec.Command(os.Args[0], "check", dir)
	if os.Geteuid() == 0 { // root ignores modes
		program, err := os.ReadFile(os.Args[0])
		if command.Path = filepath.Join(dir, "program"); err != nil || os.WriteFile(command.Path, program, 0o500) != nil {
			t.Fatal("cannot copy the program: ", err)
		}
		command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 4321, Gid: 8765}}
		os.Chmod(filepath.Dir(dir), 0o755)
	}
	walk(t, dir, func(path string, _ fs.FileInfo) error { return os.Chmod(path, 0o555) })
	defer walk(t, dir, func(path string, _ fs.FileInfo) error { return os.Chmod(path, 0o700) })
	command.Env = append(os.Environ(), "PONTOON_KV_SERVER=1")
	if output, err := command.CombinedOutput(); err != nil || !strings.Contains(string(output), ".snapshot: in order") {
		t.Errorf("%v\n%s", err, output)
	}
}
