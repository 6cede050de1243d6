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

// TestUpgradeFromTheLastRelease upgrades servers one at a time under writes and faults, goes back, and checks that
// clients see one linearizable database. PONTOON_SEED repeats the choices of a run.
func TestUpgradeFromTheLastRelease(t *testing.T) {
	if os.Getenv("PONTOON_UPGRADE") == "" {
		t.Skip("set PONTOON_UPGRADE=1, as make test-upgrade does")
	}
	release := buildLastRelease(t)
	for _, size := range []int{3, 4} {
		t.Run(fmt.Sprint(size, " servers"), func(t *testing.T) {
			f := startFire(newClusterOf(t, size, release), chooseSeed(t))
			f.switchTo(os.Args[0])
			f.wipe(f.members[0])
			f.switchTo(release)
			f.backUp(f.members[0], 2000)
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

	f.lead(upgraded)
	f.unmount(old)
	f.wipe(old)
	f.settle()

	f.lead(old)
	f.wipe(upgraded)

	f.restore(upgraded)
	f.restore(other)
	f.finish()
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

// switchTo replaces the program of one server at a time, with a fault after each step. Snapshots go
// from a leader with either program to a follower with the other.
func (f *fire) switchTo(program string) {
	f.settle() // a server with a new disk serves reads before it votes
	servers := f.shuffled()
	first, last := servers[0], servers[len(servers)-1]
	f.restartBehind(first, program, last)
	f.restartBehind(last, last.program, first)
	if program == os.Args[0] {
		f.mixClocks(first, last)
	}
	for _, p := range servers[1:] {
		f.inject(machineFaults[f.rng.IntN(len(machineFaults))])
		f.restartBehind(p, program, first)
	}
	f.settle()
	f.counts["switched releases"]++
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

// restartBehind kills a server, and starts it with a program once it needs a snapshot from the leader.
func (f *fire) restartBehind(p *process, program string, leader *process) {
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
	p.program = program
	f.start(p)
	f.catchUp(p)
}
