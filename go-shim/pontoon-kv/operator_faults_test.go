package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
)

// wipe empties a server's directory, and starts it with its usual command line.
func (f *fire) wipe(p *process) {
	f.settle() // as docs/recover.md demands before each replaced disk
	p.kill()
	f.must(os.RemoveAll(p.folder))
	f.start(p)
}

// wipeBesideStale leaves the latest writes on a bare majority, wipes one server of it, and stops the
// rest of it. If the empty server's vote counted, a stale server would lead and those writes be lost.
func (f *fire) wipeBesideStale(*process) {
	f.settle()
	servers := f.shuffled()
	stale, current := servers[:len(servers)/2], servers[len(servers)/2:]
	killAll(stale)
	f.expect(current[0], "SET progress 1", "+OK")
	f.rest(200, 500)
	killAll(current)
	f.must(os.RemoveAll(current[0].folder))
	f.startAll(append(slices.Clone(stale), current[0]))
	f.rest(3000, 4500) // longer than an election
	f.startAll(current[1:])
}

// onDirectory runs a stopped server on another directory while during runs, and then on its own again.
func (f *fire) onDirectory(p *process, dir string, during func()) {
	own := p.folder
	p.folder = dir
	f.start(p)
	during()
	p.kill()
	p.folder = own
	f.start(p)
}

// swapDirectory starts a server on another member's directory, which it must reject.
func (f *fire) swapDirectory(p *process) {
	f.settle()
	other := f.members[(slices.Index(f.members, p)+1)%len(f.members)]
	killAll([]*process{p, other})
	if f.rng.IntN(2) == 0 { // the log alone must also identify its server
		f.must(os.Remove(filepath.Join(other.folder, "id")))
	}
	logged := len(f.output(p))
	f.onDirectory(p, other.folder, func() {
		f.until(fmt.Sprintf("server %d rejects the directory of server %d", p.id, other.id), p.hasExited)
		if output := f.output(p)[logged:]; !regexp.MustCompile(fmt.Sprintf(`belongs to server %d\b`, other.id)).MatchString(output) {
			f.Fatalf("server %d exited with: %s", p.id, output)
		}
	})
	f.start(other)
}

// foreignDirectory starts a server on its directory from before a restore, which is another cluster's.
func (f *fire) foreignDirectory(p *process) {
	if _, err := os.Stat(f.path("foreign", p.id)); err != nil {
		f.restore(p)
	}
	p.kill()
	f.onDirectory(p, f.path("foreign", p.id), func() { f.rest(1500, 5000) })
}

// backUp takes a backup from a server, and records its content in the history for the keys of the last
// operations.
func (f *fire) backUp(p *process, operations int) []byte {
	f.settle()
	var backup bytes.Buffer
	call := f.load.now()
	_, err := fetchBackup(context.Background(), p.clients, access{}, &backup)
	end := f.load.now()
	f.must(err)
	f.load.recordState(f.databaseIn(bytes.NewReader(backup.Bytes())), operations, call, end)
	return backup.Bytes()
}

func (c *cluster) databaseIn(backup io.Reader) *database {
	state, err := raft.OpenBackup(backup)
	c.must(err)
	db := newDatabase()
	c.must(db.Restore(raft.Snapshot{State: state}))
	return db
}

// restore replaces the cluster by one from a backup, with the same IDs and addresses. The old servers
// run on until each is replaced, so the clients pause: two clusters are not one database.
func (f *fire) restore(first *process) {
	f.settle()
	f.load.gate.Lock()
	resume := sync.OnceFunc(f.load.gate.Unlock)
	defer resume()
	backup := f.backUp(f.shuffled()[0], 2000)
	retire := func(p *process) {
		p.kill()
		f.must(os.RemoveAll(f.path("foreign", p.id)))
		f.must(os.Rename(p.folder, f.path("foreign", p.id)))
	}
	others := slices.DeleteFunc(f.shuffled(), func(p *process) bool { return p == first })
	retire(first)
	_, err := datadir.Dir(first.folder).Restore(uint64(first.id), first.address(), bytes.NewReader(backup))
	f.must(err)
	first.join(others[0])
	f.start(first)
	f.rest(0, 2500)
	for _, p := range others {
		retire(p)
	}
	resume()
	for _, p := range others {
		p.join(first)
		f.start(p)
	}
	f.settle()
}

// blackHole drops all bytes to and from a server's address. The servers must replace those connections.
func (f *fire) blackHole(p *process) {
	p.proxy.set(linkBlackHole)
	f.rest(500, 4000)
	p.proxy.set(linkUp)
	f.catchUp(p)
}

// upgrade replaces the old build one server at a time, with a fault after each step. Snapshots go
// from an old leader to a new follower, and from a new leader to an old one.
func (f *fire) upgrade(release string) {
	servers := f.shuffled()
	for _, p := range servers {
		f.catchUp(p)
	}
	old, last := servers[0].program, servers[len(servers)-1]
	f.restartBehind(servers[0], os.Args[0], last)
	f.restartBehind(last, old, servers[0])
	if release == firstRelease {
		f.expect(servers[0], "MSET upgraded yes", "needs every member to be upgraded")
	} else {
		f.mixClocks(servers[0], last)
	}
	for _, p := range servers[1:] {
		f.inject(machineFaults[f.rng.IntN(len(machineFaults))])
		f.restartBehind(p, os.Args[0], servers[0])
	}
	f.settle()
	f.expect(last, "MSET upgraded yes", "+OK")
	f.counts["upgraded from "+release]++
	if release != firstRelease { // it has the same formats, so a server can go back
		f.restartBehind(last, old, servers[0])
		f.settle()
		return
	}
	late := f.add(old)
	late.join(last)
	f.start(late)
	f.until("the old build is not added", func() bool { return strings.Contains(f.output(late), "runs an older build") })
	late.kill()

	last.kill()
	if output, err := run(old, nil, "check", last.folder); err == nil || !strings.Contains(output, "the store has format") {
		f.Fatalf("the old build must reject an upgraded directory: %v\n%s", err, output)
	}
	f.start(last)
}

// changeToPeers restarts one server at a time with -peers, beside the older flags and any old build that
// still runs. It then replaces a disk as that model does.
func (f *fire) changeToPeers() {
	var peers []string
	for _, p := range f.members {
		peers = append(peers, p.proxy.address)
	}
	for _, p := range f.shuffled() {
		f.terminate(p)
		p.program, p.flags = os.Args[0], []string{"-peers", strings.Join(peers, ","), "-address", p.address()}
		f.start(p)
		f.settle()
		f.inject(machineFaults[f.rng.IntN(len(machineFaults))])
	}
	f.wipe(f.members[0])
	f.settle()
	f.counts["changed to -peers"]++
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

// restartBehind restarts a server with a program once it needs a snapshot from the leader.
func (f *fire) restartBehind(p *process, program string, leader *process) {
	f.until(fmt.Sprintf("server %d leads", leader.id), func() bool {
		for _, other := range f.members {
			f.query(other, "RAFT", "LEADER", fmt.Sprint(leader.id))
		}
		return f.info(leader)["role"] == "leader"
	})
	p.kill()
	behind := f.number(leader, "commit_index") + 100 // entries that were in flight
	cl := &client{c: f.cluster, at: leader.clients}
	defer cl.hangUp()
	f.until("the leader has compacted its log", func() bool {
		cl.do("SET", "padding", strings.Repeat("p", 10_000))
		files, _ := filepath.Glob(filepath.Join(leader.folder, "snapshots", "*.snapshot"))
		return len(files) > 0 && filepath.Base(files[0]) > fmt.Sprintf("%020d", behind)
	})
	p.program = program
	f.start(p)
	f.catchUp(p)
}

// recordEveryServer records the whole database of each member in the history.
func (f *fire) recordEveryServer() {
	for _, p := range f.members {
		f.backUp(p, math.MaxInt)
	}
}
