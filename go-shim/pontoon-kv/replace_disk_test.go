package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These tests follow the manual's steps for a lost disk.

// removeLost removes a member through any of the servers, unless it is gone already.
func (c *cluster) removeLost(id uint64, servers []*process) {
	c.Helper()
	c.until(fmt.Sprintf("server %d is removed", id), func() bool {
		return slices.ContainsFunc(servers, func(p *process) bool {
			reply, _ := c.query(p, "RAFT", "REMOVE", fmt.Sprint(id))
			members, err := c.query(p, "RAFT", "MEMBERS")
			return reply == "OK" || err == nil && strings.Contains(members, " leader ") && !strings.Contains(members, fmt.Sprintf(" %d", id))
		})
	})
}

func TestEmptyDirectoryWaitsForOneCommandAndJoinsUnderANewID(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, lost := c.all[0], c.all[1]
	c.expect(first, "SET paid yes", "+OK")
	before := c.serverID(lost)
	lost.kill()

	c.must(os.RemoveAll(lost.folder))
	status := free(t)
	c.start(lost, "-status", status)
	advice := regexp.MustCompile(fmt.Sprint("volume is mounted.*RAFT REMOVE ", before))
	c.until("/health and the log name the volume and the command", func() bool {
		return advice.MatchString(get(status, "/health")) && advice.MatchString(c.output(lost))
	})
	for range 2 { // the second command must not remove the replacement
		if output, err := run(os.Args[0], nil, "send", first.clients, "RAFT", "REMOVE", fmt.Sprint(before)); err != nil {
			t.Fatal(output)
		}
		c.settleAll(c.all)
	}
	if c.serverID(lost) == before {
		t.Errorf("the new disk has the ID %d again", before)
	}

	first.kill()
	c.lead(lost)
	c.expect(lost, "GET paid", "yes")
}

func TestRecoveryReplacesOneOfTwoDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	survivor, lost := c.all[0], c.all[1]
	c.expect(lost, "SET paid yes", "+OK")
	killAll(c.all)

	c.must(os.RemoveAll(lost.folder))
	c.must(recoverCommand([]string{survivor.folder}))
	c.startAll([]*process{lost, survivor})
	c.settleAll(c.all)

	c.lead(lost)
	c.expect(lost, "GET paid", "yes")
}

func TestRescueSavesTheOnlyCopyWhereABackupFails(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	p, path := c.all[0], c.path("backup", 0)
	c.expect(p, "SET paid yes", "+OK")
	c.must(os.RemoveAll(p.folder))
	c.until("the loss is logged", func() bool { return strings.Contains(c.output(p), "files have vanished") })
	if output, err := run(os.Args[0], nil, "backup", p.clients, path); err == nil || !strings.Contains(output, "or rescue this one") {
		t.Fatalf("backup: %v\n%s", err, output)
	}
	index := "up to entry " + c.info(p)["applied_index"] + " of term "
	if output, err := run(os.Args[0], nil, "rescue", p.clients, path); err != nil || !strings.Contains(output, index) {
		t.Fatalf("rescue, want %q: %v\n%s", index, err, output)
	}
	p.kill()
	c.must(restoreCommand([]string{path, p.folder}))
	c.start(p)
	c.expect(p, "GET paid", "yes")
}

// The test runs the command of "Move files aside" twice, with only the programs that rename.
func TestFilesThatAreMovedAsideStayIntactAndOutOfTheWay(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/recover.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)\n## Move files aside\n.*?```sh\n(.*?)```").FindSubmatch(page)
	c := newCluster(t, 1)
	p, tools := c.all[0], t.TempDir()
	for _, name := range []string{"mktemp", "mv"} {
		c.must(os.Symlink(tool(t, name), filepath.Join(tools, name)))
	}
	c.expect(p, "SET paid yes", "+OK")
	for range 2 {
		p.kill()
		shell := exec.Command("/bin/sh", "-ec", strings.ReplaceAll(string(block[1]), "/var/lib/kv", p.folder))
		shell.Env = []string{"PATH=" + tools}
		if output, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
		c.must(restoreCommand([]string{backupFixture, p.folder}))
		c.start(p)
		c.expect(p, "SET later yes", "+OK")
	}
	moved, _ := fs.Glob(os.DirFS(p.folder), ".old*")
	for _, dir := range moved {
		if output, err := runCheck(filepath.Join(p.folder, dir)); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
	}
	if len(moved) != 2 {
		t.Errorf("the old files are in %q", moved)
	}
}

func TestRescuePrintsThatTheServerWasRecovered(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	p := c.all[0]
	c.expect(p, "SET paid yes", "+OK")
	p.kill()
	c.must(recoverCommand([]string{p.folder}))
	c.start(p)
	c.expect(p, "GET paid", "yes")
	if output, err := run(os.Args[0], nil, "rescue", p.clients, c.path("backup", 0)); err != nil || !strings.Contains(output, "recovered at entry") {
		t.Errorf("rescue: %v\n%s", err, output)
	}
}
