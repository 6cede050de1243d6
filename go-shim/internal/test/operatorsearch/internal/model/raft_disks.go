package model

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pontoon.dev/go-shim/raft"
)

// wipe replaces a disk. The server starts with its usual command line, with Join, or with a
// Bootstrap that names the present members.
func (w *raftWorld) wipe(s step) {
	h := w.pickHost(s.Who)
	if h == nil {
		return
	}
	c, how := h.dir.cluster, "its usual command line"
	if s.How == 5 || s.How == 6 {
		h.bootstrap, how = nil, "Join"
	} else if s.How == 7 && c != nil && len(c.members) > 0 {
		h.bootstrap, how = c.members, "a Bootstrap of the present members"
	}
	w.Note("give %v an empty disk, and start it with %s", h, how)
	h.removed = h.dir
	w.mount(h, w.newDirectory())
	w.start(h)
}

// deleteFiles deletes some of a stopped server's files, but not all.
func (w *raftWorld) deleteFiles(s step) {
	h := w.pickHost(s.Who)
	if s.Which%2 == 0 && w.snapshots != asBytes {
		w.snapshot(step{Who: s.Who, How: 1})
	}
	if h == nil || len(h.dir.dataFiles()) < 2 {
		return
	}
	w.Note("kill %v", h)
	w.crash(h)
	h.dir.close()
	files := h.dir.dataFiles()
	selected := (s.How+8*(s.Which/2))%max(1<<len(files)-2, 1) + 1
	for i, name := range files {
		if selected>>i&1 == 1 && len(files) > 1 {
			w.Note("delete %s", name)
			must(os.Remove(filepath.Join(h.dir.path, name)))
			h.dir.isDamaged = true
		}
	}
	w.forfeit()
	w.Note("start %v", h)
	w.start(h)
}

// takeImages copies every directory, as a snapshot of the virtual machines does.
func (w *raftWorld) takeImages(step) {
	w.Note("take an image of every directory")
	for _, h := range w.hosts {
		if h.dir != nil {
			h.image = h.dir.copy(true)
		}
	}
}

// rollBack starts servers on their images: one, two, or all but one, which is then down. If there
// are no images, it takes them and first lets the cluster go on.
func (w *raftWorld) rollBack(s step) {
	first := w.pickHost(s.Who)
	if first == nil {
		return
	}
	if first.image == nil {
		w.takeImages(s)
		w.writeInBackground(step{How: s.Which % 4})
		w.settle()
	}
	hosts := slices.Compact([]*host{first, w.pickHost(s.Who + s.How/3)})
	if s.How >= 5 {
		w.Note("kill %v", first)
		w.crash(first)
		hosts = slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == first })
	}
	for _, h := range hosts {
		if h.image != nil && h.dir != nil {
			w.Note("roll %v back to its image", h)
			w.crash(h)
			w.noteRollback(h)
			w.mount(h, h.image.copy(true))
			h.dir.isImage = true
			w.start(h)
		}
	}
	if s.How >= 5 && s.Which >= 8 { // the others compact their new history before it returns
		w.disturb()
		w.settle()
		w.writeInBackground(step{How: 7})
		w.settle()
		w.snapshot(step{})
	}
}

// mountWrongDisk mounts the disk that was replaced, or swaps the disks of two hosts.
func (w *raftWorld) mountWrongDisk(s step) {
	h, other := w.pickHost(s.Who), w.pickHost(s.Who+1+s.How)
	switch {
	case h == nil:
	case h.removed != nil:
		w.Note("mount the replaced disk of %v again", h)
		old := h.removed
		h.removed = h.dir
		if c := cmp.Or(old.cluster, h.dir.cluster); c != nil {
			c.hadOldDisk = true
		}
		w.mount(h, old)
		w.start(h)
	case h != other:
		w.Note("swap the disks of %v and %v, start both, and swap them back", h, other)
		for range 2 {
			w.crash(h)
			w.crash(other)
			h.dir, other.dir = other.dir, h.dir
			w.start(h)
			w.start(other)
			time.Sleep(electionTimeout)
		}
	}
}

// pickPlace selects where a new cluster starts: on a free host beside the original, or on the host
// itself, after the operator has stopped the other servers or forgotten to.
func (w *raftWorld) pickPlace(h *host, how int) *host {
	if how%4 < 2 {
		return w.freeHost()
	}
	if how%4 == 2 {
		w.Note("kill all servers")
		for _, s := range w.running() {
			w.crash(s.host)
		}
	}
	w.crash(h)
	return h
}

func (w *raftWorld) restore(s step) {
	if w.backup == nil {
		w.backUp(s)
	}
	h := w.pickHost(s.Who)
	if w.backup == nil || h == nil {
		return
	}
	to := w.pickPlace(h, s.How)
	if to == nil {
		return
	}
	to.id, to.bootstrap = h.id, nil
	w.mount(to, w.newDirectory())
	w.Note("restore the backup as %v, and start it", to)
	must(w.open(to.dir))
	_, err := raft.Restore(w.config(to.id, to.dir), to.dir, to.address, bytes.NewReader(w.backup.stream))
	if err != nil {
		w.Violate(notStranded, "Restore rejects a backup", "%v", err)
		return
	}
	to.dir.owner = to.id
	w.derive(to, w.backup.writes)
}

func (w *raftWorld) recover(s step) {
	h := w.pickHost(s.Who)
	if h == nil {
		return
	}
	isIntact := !h.dir.isDamaged && h.dir.owner == h.id
	if !isIntact && !w.isUnguarded {
		return
	}
	to := w.pickPlace(h, s.How)
	if to == nil {
		return
	}
	dir, writes := h.dir, w.committedWrites(h.dir)
	if to != h {
		dir = dir.copy(true)
	}
	err := w.open(dir)
	if err == nil {
		err = w.library.recoverAt(w.config(h.id, dir), dir, to.address)
	}
	w.Note("recover the directory of %v at %s, and start it: %v", h, to.address, result(err))
	if err != nil {
		if len(writes) > 0 {
			w.Violate(notStranded, "Recover rejects a directory", "%v", err)
		}
		return
	}
	to.id, to.bootstrap, to.dir = h.id, h.bootstrap, dir
	to.dir.owner = to.id
	w.derive(to, writes)
}

func (d *directory) dataFiles() []string {
	return slices.DeleteFunc(d.files(), func(name string) bool { return filepath.Base(name) == "lock" })
}
