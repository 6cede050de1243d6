package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/go-shim/raft"
)

// wipe empties a server's directory, starts it with its usual command line, and removes the lost member.
func (f *fire) wipe(p *process) {
	f.settle() // as docs/recover.md demands before each replaced disk
	p.kill()
	lost := f.serverID(p)
	f.must(os.RemoveAll(p.folder))
	f.start(p)
	f.removeLost(lost, f.members)
}

// unmount starts a server without its volume, and later with it.
func (f *fire) unmount(p *process) {
	f.settle()
	id := f.serverID(p)
	p.kill()
	f.onDirectory(p, f.TempDir(), func() {
		f.until(fmt.Sprintf("server %d waits for its volume", p.id), func() bool {
			_, err := f.query(p, "RAFT", "MEMBERS")
			return strings.Contains(fmt.Sprint(err), fmt.Sprint("RAFT REMOVE ", id))
		})
	})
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
	lost := f.serverID(current[0])
	f.must(os.RemoveAll(current[0].folder))
	f.startAll(append(slices.Clone(stale), current[0]))
	f.rest(3000, 4500) // longer than an election
	f.startAll(current[1:])
	f.removeLost(lost, f.members)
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
		if output := f.output(p)[logged:]; !strings.Contains(output, "belongs to "+other.proxy.address) {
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
	_, err := fetchBackup(context.Background(), "backup", p.clients, access{}, &backup)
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

// restore replaces the cluster by one from a backup, at the same addresses. The old servers
// run on until each is replaced. The clients pause, because their writes after the backup would be lost.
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
	if output, err := runRestore(backup, first.folder); err != nil {
		f.Fatal(output)
	}
	f.start(first)
	f.rest(0, 2500)
	for _, p := range others {
		retire(p)
	}
	resume()
	f.startAll(others)
	f.settle()
}

// blackHole drops all bytes to and from a server's address. The servers must replace those connections.
func (f *fire) blackHole(p *process) {
	p.proxy.set(linkBlackHole)
	f.rest(500, 4000)
	p.proxy.set(linkUp)
	f.catchUp(p)
}

// recordEveryServer records the whole database of each member in the history.
func (f *fire) recordEveryServer() {
	for _, p := range f.members {
		f.backUp(p, math.MaxInt)
	}
}
