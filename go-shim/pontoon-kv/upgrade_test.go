package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestUpgradeFromTheLastRelease upgrades three servers one at a time under writes and faults, and checks that
// clients see one linearizable database. PONTOON_SEED repeats the choices of a run.
func TestUpgradeFromTheLastRelease(t *testing.T) {
	if os.Getenv("PONTOON_UPGRADE") == "" {
		t.Skip("set PONTOON_UPGRADE=1, as make test-upgrade does")
	}
	release := buildLastRelease(t)
	for name, create := range map[string]func(*testing.T, int, string) *cluster{"peers": newClusterOf, "chosen IDs": newClusterWithChosenIDs} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFire(create(t, 3, release), chooseSeed(t))
			f.upgrade()
			f.switchToHostCertificates()
			f.wipe(f.members[0])
			f.finish()
		})
	}
}

// TestUpgradeFromTheLastReleaseStopsHalfway loses disks in a cluster that has both releases, and restores it.
func TestUpgradeFromTheLastReleaseStopsHalfway(t *testing.T) {
	if os.Getenv("PONTOON_UPGRADE") == "" {
		t.Skip("set PONTOON_UPGRADE=1, as make test-upgrade does")
	}
	release := buildLastRelease(t)
	f := startFire(newClusterOf(t, 3, release), chooseSeed(t))
	upgraded, old, other := f.members[0], f.members[1], f.members[2]
	upgraded.kill()
	upgraded.program = os.Args[0]
	f.start(upgraded)
	f.settle()

	f.lead(upgraded) // it makes an empty server of the last release wait too
	f.unmount(old)
	f.wipe(old)
	f.settle()

	f.lead(old) // it still replaces a member without a command
	upgraded.kill()
	f.must(os.RemoveAll(upgraded.folder))
	f.start(upgraded)

	f.restore(upgraded)
	f.restore(other)

	// The last release has started this restored cluster. Its directory does not wait for the peers that are down.
	backup := f.backUp(other, 2000)
	f.finish()
	killAll(f.members)
	f.must(os.RemoveAll(old.folder))
	if output, err := run(release, backup, "restore", "-", old.folder); err != nil {
		t.Fatal(output)
	}
	f.start(old)
	f.expect(old, "SET paid yes", "+OK")
	old.kill()
	old.program = os.Args[0]
	f.start(old)
	f.expect(old, "GETSET paid twice", "yes")
}

// buildLastRelease returns the path of pontoon-kv as built from the git history.
func buildLastRelease(t *testing.T) string {
	script := exec.Command("testdata/build-release.sh")
	script.Stderr = os.Stderr
	path, err := script.Output()
	if err != nil {
		t.Fatalf("building the last release: %v", err)
	}
	return strings.TrimSpace(string(path))
}

// newClusterWithChosenIDs creates a cluster with a release's -id and ID certificates. The last server has -join,
// and the others have -bootstrap.
func newClusterWithChosenIDs(t *testing.T, size int, release string) *cluster {
	c := newIdleCluster(t)
	var initial []string
	for range size - 1 {
		p := c.add(release)
		initial = append(initial, fmt.Sprintf("%d=%s", p.id, p.address()))
	}
	for _, p := range c.all {
		p.flags = []string{"-bootstrap", strings.Join(initial, " ")}
	}
	c.add(release).flags = []string{"-join", c.all[0].clients}
	for _, p := range c.all {
		p.flags = append(p.flags, "-id", fmt.Sprint(p.id), "-address", p.address())
		c.must(c.authority.WriteServer(c.path("tls", p.id), uint64(p.id)))
	}
	c.startAll(c.all)
	c.settleAll(c.all)
	return c
}

// build is a program, and the flags that it needs for one server.
type build struct {
	program string
	flags   []string
}

// upgrade replaces the old build one server at a time, with a fault after each step. Snapshots go from an old
// leader to a new follower, and from a new leader to an old one. One server then goes back, and is upgraded again.
func (f *fire) upgrade() {
	servers := f.shuffled()
	old, current := map[*process]build{}, map[*process]build{}
	for _, p := range servers {
		f.catchUp(p)
		old[p], current[p] = build{p.program, p.flags}, build{os.Args[0], peerFlags(p, f.members)}
	}
	first, last := servers[0], servers[len(servers)-1]
	f.restartBehind(first, current[first], last)
	f.restartBehind(last, old[last], first)
	f.mixClocks(first, last)
	for _, p := range servers[1:] {
		f.inject(machineFaults[f.rng.IntN(len(machineFaults))])
		f.restartBehind(p, current[p], first)
	}
	f.settle()
	f.counts["upgraded"]++

	f.restartBehind(last, old[last], first)
	f.lead(last)
	f.inject(machineFaults[f.rng.IntN(len(machineFaults))])
	f.backUp(last, 2000)
	f.counts["went back"]++
	f.restartBehind(last, current[last], first)
	f.settle()
}

// switchToHostCertificates restarts one server at a time with a certificate for its host.
func (f *fire) switchToHostCertificates() {
	for _, p := range f.shuffled() {
		f.terminate(p)
		f.must(f.authority.WriteHost(f.path("tls", p.id), loopback()))
		f.start(p)
		f.settle()
	}
}

// mixClocks lets a new build with a slow clock and an old one lead in turn. All servers must agree on
// when the keys expire.
func (f *fire) mixClocks(upgraded, old *process) {
	upgraded.kill()
	upgraded.env = []string{"PONTOON_KV_SKEW=-1h"}
	f.start(upgraded)
	upgraded.env = nil
	keys := []string{"first", "second", "third"}
	for i, leader := range []*process{upgraded, old, upgraded} {
		f.lead(leader)
		f.expect(leader, "SETEX "+keys[i]+" 1000000 x", "+OK")
	}
	expiries := map[string]bool{}
	for _, p := range f.members {
		db, expiry := f.databaseIn(bytes.NewReader(f.backUp(p, 2000))), ""
		for _, key := range keys {
			v, ok := db.get([]byte(key))
			if expiry += fmt.Sprint(v.expires, " "); !ok {
				f.Fatalf("server %d lacks the key %s", p.id, key)
			}
		}
		expiries[expiry] = true
	}
	if len(expiries) != 1 {
		f.Fatalf("the servers disagree on when the keys expire: %v", expiries)
	}
}

// restartBehind restarts a server with a build once it needs a snapshot from the leader.
func (f *fire) restartBehind(p *process, next build, leader *process) {
	f.until(fmt.Sprintf("server %d leads", leader.id), func() bool {
		for _, other := range f.members {
			f.query(other, "RAFT", "LEADER", leader.proxy.address)
		}
		return f.info(leader)["role"] == "leader"
	})
	p.kill()
	behind := f.number(leader, "commit_index") + 100 // entries that were in flight
	cl := &client{c: f.cluster, at: leader.clients}
	defer cl.hangUp()
	f.until("the leader has compacted its log", func() bool {
		cl.do("SET", "padding", strings.Repeat("p", 10_000))
		files, _ := fs.Glob(os.DirFS(filepath.Join(leader.folder, "snapshots")), "*.snapshot")
		return len(files) > 0 && files[0] > fmt.Sprintf("%020d", behind)
	})
	p.program, p.flags = next.program, next.flags
	f.start(p)
	f.catchUp(p)
}
