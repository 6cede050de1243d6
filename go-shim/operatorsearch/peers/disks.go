package peers

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
)

// mount stops a host's server, and gives it another directory.
func (w *world) mount(h *host, dir *directory) {
	w.kill(h)
	h.replaced, h.dir = h.dir, dir
}

// wipe replaces the disk of one server, of two, or of all listed ones. One variant restarts all servers.
func (w *world) wipe(s search.Step) {
	hosts := []*host{w.pick(s.Who)}
	if s.How == 6 {
		hosts = slices.Compact(append(hosts, w.pick(s.Who+1+s.Which)))
	} else if s.How == 7 && s.Which >= 8 {
		hosts = hosts[0].peers
	}
	for _, h := range hosts {
		w.Note("give %v an empty disk, and start it", h)
		w.mount(h, w.newDirectory())
		w.start(h)
	}
	if s.How == 5 {
		w.restartAll(s)
	}
}

// mountOldDisk starts a server on the disk that was replaced.
func (w *world) mountOldDisk(s search.Step) {
	for i := range spareHost {
		if h := w.pick(s.Who + i); h.replaced != nil {
			w.Note("mount the previous disk of %v again, and start it", h)
			w.mount(h, h.replaced)
			w.start(h)
			return
		}
	}
}

// misplace tries to start a copy of a directory at another address: a free one, or a stopped server's.
func (w *world) misplace(s search.Step) {
	from, to := w.pick(s.Who), w.hosts[s.Which%spareHost]
	if to == from || to.server != nil {
		to = w.hosts[spareHost-1]
	}
	if !from.dir.hasData.Load() {
		return
	}
	w.Count("check 6: a misplaced directory")
	dir := w.copyOf(from.dir)
	before := dir.files()
	server, err := w.open(to, to, dir, w.network)
	if w.Note("start a copy of the directory of %v at %v: %v", from, to, err); err == nil {
		server.kill()
	}
	if !errors.Is(err, cluster.ErrWrongAddress) || server.dials.Load() > 0 || !maps.Equal(before, dir.files()) {
		w.Violate(separateCopy, "a directory is used at another address", "%d connections; %v", server.dials.Load(), err)
	}
}

// clone runs a copy of a whole machine for a while. It keeps the original's address, which does not lead to it.
func (w *world) clone(s search.Step) {
	h := w.pick(s.Who)
	if !h.dir.hasData.Load() {
		return
	}
	if s.How%2 == 1 {
		w.Note("kill %v", h)
		w.kill(h)
		w.disturb()
	}
	w.Count("check 7: a cloned machine")
	clone, err := w.open(h, w.hosts[spareHost-1], w.copyOf(h.dir), w.network)
	if w.Note("start a clone of %v: %v", h, err); err != nil {
		return
	}
	defer clone.kill()
	write := w.newWrite()
	if search.Eventually(3*timeout, timeout/2, func() bool {
		return search.Within(timeout, func(ctx context.Context) error { return clone.propose(ctx, write) }) == nil
	}) {
		w.Violate(oneCluster, "a cloned machine serves", "with the members %v", clone.members())
	}
}

// deleteFiles starts a server without a part of its directory. If that fails, the operator puts it back.
func (w *world) deleteFiles(s search.Step) {
	h := w.pick(s.Who)
	name := []string{"log", "log/manifest", "log/log-1", "snapshots", "id", "address"}[s.Which%6]
	path, aside := filepath.Join(h.dir.path, name), h.dir.path+".aside"
	if _, err := os.Stat(path); err != nil || !h.dir.hasData.Load() {
		return
	}
	w.kill(h)
	search.Must(os.Rename(path, aside))
	w.Count("check 3: missing files")
	err := w.tryStart(h)
	if synctest.Wait(); err == nil && h.server.Err() != nil { // Restore has failed
		err = h.server.Err()
		h.server.kill()
		h.server = nil
	}
	if w.Note("start %v without %s: %v", h, name, err); err != nil {
		w.checkAdvice(&server{host: h, dir: h.dir}, err.Error())
		search.Must(os.RemoveAll(path))
		search.Must(os.Rename(aside, path))
		w.start(h)
	}
	search.Must(os.RemoveAll(aside))
}

// recover recovers a copy of a directory beside the original, or in place. A few variants restore a
// backup instead, which is costly because it creates a long segment.
func (w *world) recover(s search.Step) {
	if s.Which%8 == 3 {
		w.restore(s)
		return
	}
	h := w.pick(s.Who)
	if len(w.appliedBy(h.dir)) == 0 {
		return
	}
	dir, to := w.copyOf(h.dir), w.pickPlace(h, s.How)
	w.Note("recover the directory of %v at %v", h, to)
	if err := w.library.recover(dir.path, to.address); err != nil {
		w.Violate(notStranded, "a directory cannot be recovered", "%v: %v", h, err)
		return
	}
	w.startDerived(to, dir, s.How)
}

// restore restores a new backup beside the original, or in place.
func (w *world) restore(s search.Step) {
	h := w.pick(s.Who)
	if h.server == nil || h.dir.cluster == nil {
		return
	}
	var backup bytes.Buffer
	want := slices.Clone(h.dir.cluster.acknowledged)
	if search.Within(timeout, func(ctx context.Context) error { _, err := h.server.Backup(ctx, &backup); return err }) != nil {
		return
	}
	dir, to := w.blankDirectory(), w.pickPlace(h, s.How)
	w.Note("back up %v, and restore that at %v", h, to)
	if _, err := cluster.Restore(dir.path, to.address, &backup); err != nil {
		w.Violate(notStranded, "Restore rejects a backup", "%v", err)
		return
	}
	dir.hasData.Store(true)
	w.startDerived(to, dir, s.How).acknowledged = want
}

func (w *world) pickPlace(h *host, how int) *host {
	if how < 4 {
		return w.hosts[firstCopyHost-1]
	}
	return h
}

// startDerived starts a recovered or restored directory, and the other peers with empty ones. In two
// variants the operator forgets the servers of the old cluster.
func (w *world) startDerived(h *host, dir *directory, how int) *model {
	w.mount(h, dir)
	for _, other := range w.site(h) {
		if other != h && how < 6 && (other.dir != nil || slices.Contains(h.peers, other)) {
			w.Note("give %v an empty disk", other)
			w.mount(other, w.newDirectory())
		}
	}
	c := w.newCluster(dir, h)
	c.acknowledged = slices.Clone(dir.applied)
	for _, other := range w.site(h) {
		w.start(other)
	}
	c.members[0].ID = dir.id
	return c
}
