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
)

func TestCopyNeverNamesItsOriginal(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	original, backup := c.all[1], c.path("backup", 0)
	c.expect(original, "SET paid yes", "+OK")
	if output, err := run(os.Args[0], nil, "backup", original.clients, backup); err != nil {
		t.Fatal(output)
	}
	original.kill()
	recovered, restored := c.add(os.Args[0]), c.add(os.Args[0])
	c.must(os.CopyFS(recovered.folder, os.DirFS(original.folder)))
	for _, command := range [][]string{{"recover", recovered.folder}, {"restore", backup, restored.folder}} {
		if output, err := run(os.Args[0], nil, command...); err != nil {
			t.Fatal(output)
		} else if !strings.Contains(output, "Keep their old files") {
			t.Errorf("the advice can erase the last copy of a write: %s", output)
		}
	}
	c.start(original)
	for _, p := range []*process{recovered, restored} {
		c.listPeers([]*process{p})
		c.start(p)
		c.until("the copy names itself", func() bool {
			nodes, _ := c.query(p, "CLUSTER", "NODES")
			if strings.Contains(nodes, original.clients) || strings.Contains(nodes, c.all[0].clients) {
				t.Fatalf("server %d shows\n%s", p.id, nodes)
			}
			return strings.Contains(nodes, p.clients)
		})
		c.until("the copy takes a write", func() bool {
			before, _ := c.query(p, "GETSET", "paid", "twice") // expect would turn to the original during the election
			return before == "yes"
		})
	}
	c.expect(original, "GET paid", "yes")
	c.expect(original, "CLUSTER NODES", original.clients+"@")
}

func TestRemovedServerRecovers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	first, second := c.all[0], c.all[1]
	c.expect(first, "SET paid yes", "+OK")
	c.lead(second)
	c.expect(second, "RAFT REMOVE "+second.proxy.address, "+OK")
	killAll(c.all)
	c.must(recoverCommand([]string{second.folder}))
	c.listPeers([]*process{second})
	c.start(second)
	c.expect(second, "GETSET paid twice", "yes")
	c.expect(second, "CLUSTER NODES", second.clients+"@0 myself,master")
}

// tryStart runs a server at an address until it has applied its snapshot and committed entries, or fails.
func (c *cluster) tryStart(dir, at string) error {
	m, err := c.openAt(dir, at, routes{at: free(c.T)})
	if err != nil {
		return err
	}
	defer m.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return m.WaitApplied(ctx, m.State().CommitIndex)
}

// Only the ID and the lock can be replaced. Without any other file, every command rejects the directory.
func TestNoSubsetOfADirectoryIsTakenForEmptyOrComplete(t *testing.T) {
	t.Parallel()
	c := &cluster{T: t}
	at := c.storedAddress(unpackFixture(t, "store2"))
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
			started := c.tryStart(dir, at)
			if strings.Contains(fmt.Sprint(started), "write the server's ID into") { // the fixture's log names no server
				c.must(os.WriteFile(filepath.Join(dir, "id"), []byte("1\n"), 0o600))
				started = c.tryStart(dir, at)
			}
			for i, err := range []error{checked, started, c.tryStart(dir, at), recoverCommand([]string{"-id", "1", dir})} {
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

func TestRecoverTakesTheIDOfALogThatNamesNoServer(t *testing.T) {
	c, dir := &cluster{T: t}, unpackFixture(t, "store1")
	c.must(os.Remove(filepath.Join(dir, "id")))
	if output, err := runCheck(dir); err != nil || !strings.Contains(output, "write the server's ID into") {
		t.Errorf("check: %v\n%s", err, output)
	}
	if err := recoverCommand([]string{dir}); !strings.Contains(fmt.Sprint(err), "give recover the -id") {
		t.Errorf("recover without -id: %v", err)
	}
	c.must(recoverCommand([]string{"-id", "1", dir}))
	c.must(c.tryStart(dir, free(t)))
	db, _ := loadDatabase(t, dir)
	checkFixtureContent(t, "store1", db)
}

func TestDirectoryOfAnotherServerIsRejected(t *testing.T) {
	c, dir := &cluster{T: t}, datadir.Dir(unpackFixture(t, "store1"))
	at := c.storedAddress(string(dir))
	otherAddress := c.tryStart(string(dir), free(t))
	os.WriteFile(dir.IDFile(), []byte("2\r\n"), 0o600)
	for want, err := range map[string]error{
		"belongs to " + at:               otherAddress,
		"belongs to server 2, and keeps": recoverCommand([]string{"-id", "1", string(dir)}),
		"a part of a data directory":     c.tryStart(dir.Log(), at),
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
	if err := certificates(tls, "a"); err != nil {
		t.Fatal(err)
	}
	walk(t, dir, func(path string, _ fs.FileInfo) error { return os.Chown(path, 4321, 8765) })
	key := filepath.Join(tls, "a", "server.key")
	os.Chmod(key, 0o640)
	for _, args := range [][]string{
		{"recover", dir},
		{"certificates", tls, "a", "b"},
		{"restore", backupFixture, filepath.Join(dir, "new", "data")},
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
