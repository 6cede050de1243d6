package model

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing/synctest"
	"time"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/storage"
)

// place is what the driver of package cluster knows about a directory.
type place struct {
	host      *host // where its server last ran
	spelling  int   // of that host's address
	hasRun    bool  // since the members of its cluster were last seen
	hasDialed atomic.Bool
}

// newDisk returns an empty directory. Unless the plan has blank disks, every other one has an empty log, as
// after a start that has failed.
func (w *peersWorld) newDisk() *directory {
	d := w.newDirectory()
	if !w.hasBlankDisks && d.logSeed%2 == 0 {
		disk, err := storage.Open(filepath.Join(d.path, "log"))
		must(err)
		must(disk.Close())
	}
	return d
}

func (w *peersWorld) replaceDisk(h *host, dir *directory) {
	h.removed = h.dir
	w.mount(h, dir)
	for _, held := range w.held {
		delete(held.obstacles, h)
	}
}

// wipe replaces disks as the manual says.
func (w *peersWorld) wipe(s step) {
	for _, h := range w.startOnEmptyDisks(s) {
		w.removeLost(h)
	}
}

// startWithoutVolume is wipe without a command. The step old-disk mounts the volume.
func (w *peersWorld) startWithoutVolume(s step) { w.startOnEmptyDisks(s) }

// startOnEmptyDisks starts one server, two, or all listed ones on empty disks. One variant restarts all servers.
func (w *peersWorld) startOnEmptyDisks(s step) (hosts []*host) {
	hosts = []*host{w.pickHost(s.Who)}
	if s.How == 6 {
		hosts = slices.Compact(append(hosts, w.pickHost(s.Who+1+s.Which)))
	} else if s.How == 7 && s.Which >= 8 {
		hosts = hosts[0].peers
	}
	for _, h := range hosts {
		w.Note("give %v an empty disk, and start it", h)
		w.replaceDisk(h, w.newDisk())
		w.start(h)
	}
	if s.How == 5 {
		w.restartAll(s)
	}
	return hosts
}

// respell replaces a disk, and starts its server with the other spelling of its address.
func (w *peersWorld) respell(s step) {
	h, dir := w.pickHost(s.Who), w.newDisk()
	dir.spelling = 1 - h.dir.spelling
	w.Note("give %v an empty disk, and start it as %s", h, h.spell(dir.spelling))
	w.replaceDisk(h, dir)
	w.start(h)
	w.removeLost(h)
}

// mountOldDisk starts a server on the disk that was replaced.
func (w *peersWorld) mountOldDisk(s step) {
	for i := range hostCount {
		if h := w.pickHost(s.Who + i); h.removed != nil {
			w.Note("mount the previous disk of %v again, and start it", h)
			w.replaceDisk(h, h.removed)
			w.start(h)
			return
		}
	}
}

// misplace tries to start a copy of a directory at another address: a free one, or a stopped server's.
func (w *peersWorld) misplace(s step) {
	from, to := w.pickHost(s.Who), w.hosts[s.Which%hostCount]
	if to == from || to.server != nil {
		to = w.spare
	}
	if !from.dir.hasData.Load() {
		return
	}
	w.Count("check 6: a misplaced directory")
	dir := from.dir.copy(true)
	before := dir.contents()
	server, err := w.open(to, to, dir, w.network)
	w.Note("start a copy of the directory of %v at %v: %v", from, to, err)
	if err == nil {
		server.kill()
	}
	if !errors.Is(err, peers.ErrWrongAddress) || dir.hasDialed.Load() || !maps.Equal(before, dir.contents()) {
		w.Violate(separateCopy, "a directory is used at another address", "dialed: %v; %v", dir.hasDialed.Load(), err)
	}
}

// clone runs a copy of a whole machine for a while. It keeps the original's address, which does not lead to it.
func (w *peersWorld) clone(s step) {
	h := w.pickHost(s.Who)
	if !h.dir.hasData.Load() {
		return
	}
	if s.How%2 == 1 {
		w.Note("kill %v", h)
		w.crash(h)
		w.disturb()
	}
	w.Count("check 9: a cloned machine")
	clone, err := w.open(h, w.spare, h.dir.copy(true), w.network)
	w.Note("start a clone of %v: %v", h, err)
	if err != nil {
		return
	}
	defer clone.kill()
	write := w.newWrite()
	if search.Eventually(3*w.timeout, w.timeout/2, func() bool {
		return within(w.timeout, func(ctx context.Context) error { return clone.propose(ctx, write) }) == nil
	}) {
		w.Violate(oneCluster, "a cloned machine serves", "with the members %v", clone.members())
	}
}

// deleteFiles starts a server without a part of its directory. If that fails, the operator puts it back.
// Otherwise the directory must also be recoverable, as it was before the start.
func (w *peersWorld) deleteFiles(s step) {
	h := w.pickHost(s.Who)
	name := []string{"log", "log/manifest", "log/log-1", "snapshots", "id", "address"}[s.Which%6]
	path, aside := filepath.Join(h.dir.path, name), h.dir.path+".aside"
	if _, err := os.Stat(path); err != nil || !h.dir.hasData.Load() {
		return
	}
	w.crash(h)
	must(os.Rename(path, aside))
	w.Count("check 3: missing files")
	before := h.dir.copy(true)
	err := w.tryStart(h)
	synctest.Wait()
	if err == nil && h.server.node.Err() != nil { // Restore has failed
		err, h.server = h.server.kill(), nil
	}
	w.Note("start %v without %s: %v", h, name, err)
	if err != nil {
		w.checkAdvice(&server{host: h, dir: h.dir}, err.Error())
		must(os.RemoveAll(path))
		must(os.Rename(aside, path))
		w.start(h)
	} else {
		w.tryRecoveryOf(h, before)
	}
	must(os.RemoveAll(aside))
}

func (d *directory) contents() map[string]file {
	contents := map[string]file{}
	for _, name := range d.files() {
		contents[name] = d.read(name)
	}
	return contents
}

// shortVolume has less free space than a server reserves for its log.
type shortVolume struct{ volume.Volume }

func (shortVolume) Space(string) (free, total int64, err error) { return 1 << 20, 10 << 30, nil }

// shortenDisk makes a server with a durable FSM write a snapshot file, and then remove it to make room.
func (w *peersWorld) shortenDisk(s step) {
	h := w.pickHost(s.Who)
	if w.snapshots != asDurable || h.server == nil {
		return
	}
	w.backUp(s)
	for range 2 { // the FSM is then durable beyond the snapshot
		within(w.timeout, func(ctx context.Context) error { return w.proposeAt(ctx, h.server, w.newWrite()) })
	}
	w.Note("kill %v, and run it for a while on a disk that is nearly full", h)
	w.crash(h)
	defer volume.Mount(h.dir.path, shortVolume{volume.Of(h.dir.path)})()
	w.start(h)
	time.Sleep(3 * w.timeout)
	w.tryRecoveryOf(h, h.dir.copy(true))
}

// recover recovers a copy of a directory, and starts it and the other peers with empty ones. A few variants
// restore a backup instead, which is costly because it creates a long segment. In two variants the operator
// forgets the servers of the old cluster.
func (w *peersWorld) recover(s step) {
	h := w.pickHost(s.Who)
	to, writes := h, h.dir.appliedWrites() // in place
	if s.How < 4 {
		to = w.hosts[firstCopyHost-1] // beside the original
	}
	if site := w.site(to); s.Action == "recover-unlisted" {
		to = site[len(site)-1]
	}
	var dir *directory
	var err error
	if s.Which%8 == 3 {
		w.backup = nil
		w.backUp(s)
		if w.backup == nil {
			return
		}
		w.Note("restore the backup at %s", to.address)
		dir, writes = w.newDirectory(), w.backup.writes
		dir.hasData.Store(true)
		_, err = peers.Restore(dir.path, to.address, bytes.NewReader(w.backup.stream))
	} else if len(writes) > 0 {
		w.Note("recover the directory of %v at %s", h, to.address)
		dir = h.dir.copy(true)
		err = w.recoverAt(dir, to)
	} else {
		return
	}
	if err != nil {
		w.Violate(notStranded, "Recover or Restore fails", "%v", err)
		return
	}
	w.replaceDisk(to, dir)
	for _, other := range w.site(to) {
		if other != to && s.How < 6 && (other.dir != nil || slices.Contains(to.peers, other)) {
			w.Note("give %s an empty disk", other.address)
			w.replaceDisk(other, w.newDisk())
		}
	}
	w.deriveHeld(to, writes)
	for _, other := range w.site(to) {
		w.start(other)
	}
}
