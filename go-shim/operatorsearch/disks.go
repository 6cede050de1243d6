package operatorsearch

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pontoon.dev/go-shim/raft"
)

// mount gives a host another directory. The writes that only the old one had are the operator's loss.
func (w *world) mount(h *host, dir *directory) {
	w.crash(h)
	h.dir = dir
	w.forfeit()
}

// wipe replaces a disk. The server starts with its usual command line, with Join, or with a
// Bootstrap that names the present members.
func (w *world) wipe(s step) {
	h := w.pickHost(s.who)
	if h == nil {
		return
	}
	c, how := h.dir.cluster, "its usual command line"
	if s.how == 5 || s.how == 6 {
		h.bootstrap, how = nil, "Join"
	} else if s.how == 7 && c != nil && len(c.members) > 0 {
		h.bootstrap, how = c.members, "a Bootstrap of the present members"
	}
	w.note("give %v an empty disk, and start it with %s", h, how)
	h.removed = h.dir
	w.mount(h, w.newDirectory())
	w.start(h)
}

// deleteFiles deletes some of a stopped server's files, but not all.
func (w *world) deleteFiles(s step) {
	h := w.pickHost(s.who)
	if s.address%2 == 0 && w.plan.snapshots != asBytes {
		w.snapshot(step{who: s.who, how: 1})
	}
	if h == nil || len(h.dir.files()) < 2 {
		return
	}
	w.note("kill %v", h)
	w.crash(h)
	h.dir.close()
	files := h.dir.files()
	selected := (s.how+8*(s.address/2))%max(1<<len(files)-2, 1) + 1
	for i, name := range files {
		if selected>>i&1 == 1 && len(files) > 1 {
			w.note("delete %s", name)
			must(os.Remove(filepath.Join(h.dir.path, name)))
			h.dir.isDamaged = true
		}
	}
	w.forfeit()
	w.note("start %v", h)
	w.start(h)
}

// takeImages copies every directory, as a snapshot of the virtual machines does.
func (w *world) takeImages(step) {
	w.note("take an image of every directory")
	for _, h := range w.hosts {
		if h.dir != nil {
			h.image = h.dir.copy(true)
		}
	}
}

// rollBack starts servers on their images: one, two, or all but one, which is then down. If there
// are no images, it takes them and first lets the cluster go on.
func (w *world) rollBack(s step) {
	first := w.pickHost(s.who)
	if first == nil {
		return
	}
	if first.image == nil {
		w.takeImages(s)
		w.writeInBackground(step{how: s.address % 4})
		w.settle()
	}
	hosts := slices.Compact([]*host{first, w.pickHost(s.who + s.how/3)})
	if s.how >= 5 {
		w.note("kill %v", first)
		w.crash(first)
		hosts = slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == first })
	}
	for _, h := range hosts {
		if h.image != nil && h.dir != nil {
			w.note("roll %v back to its image", h)
			w.crash(h)
			w.noteRollback(h)
			w.mount(h, h.image.copy(true))
			h.dir.isImage = true
			w.start(h)
		}
	}
	if s.how >= 5 && s.address >= 8 { // the others compact their new history before it returns
		w.disturb()
		w.settle()
		w.writeInBackground(step{how: 7})
		w.settle()
		w.snapshot(step{})
	}
}

// mountWrongDisk mounts the disk that was replaced, or swaps the disks of two hosts.
func (w *world) mountWrongDisk(s step) {
	h, other := w.pickHost(s.who), w.pickHost(s.who+1+s.how)
	switch {
	case h == nil:
	case h.removed != nil:
		w.note("mount the replaced disk of %v again", h)
		old := h.removed
		h.removed, old.isStale = h.dir, true
		w.mount(h, old)
		w.start(h)
	case h != other:
		w.note("swap the disks of %v and %v, start both, and swap them back", h, other)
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

// backup is a backup, and the writes that it must have.
type backup struct {
	stream []byte
	writes []string
}

func (w *world) backUp(s step) {
	h := w.pickHost(s.who)
	if h == nil || h.server == nil || w.identify(h.server) == nil {
		return
	}
	var stream bytes.Buffer
	server, c := h.server, h.dir.cluster
	err := within(electionTimeout, func(ctx context.Context) (err error) {
		if w.plan.snapshots != asBytes {
			_, err = server.node.Backup(ctx, &stream)
		} else if err = server.node.Read(ctx); err == nil {
			index, writes := server.fsm.state()
			state := encodeState(writes)
			info := raft.BackupInfo{Index: index, Term: server.node.State().Term, StateBytes: int64(len(state))}
			err = raft.WriteBackup(&stream, info, bytes.NewReader(state))
		}
		return err
	})
	if w.note("back up %v: %v", h, result(err)); err == nil {
		w.backup = &backup{stream: stream.Bytes()}
		if !w.mayBeForked(c) {
			w.backup.writes = slices.Clone(c.acknowledged)
		}
	}
}

func result(err error) any {
	if err == nil {
		return "done"
	}
	return err
}

// pickPlace selects where a new cluster starts: on a free host beside the original, or on the host
// itself, after the operator has stopped the other servers or forgotten to.
func (w *world) pickPlace(h *host, how int) *host {
	if how%4 < 2 {
		return w.freeHost()
	}
	if how%4 == 2 {
		w.note("kill all servers")
		for _, s := range w.running() {
			w.crash(s.host)
		}
	}
	w.crash(h)
	return h
}

func (w *world) restore(s step) {
	if w.backup == nil {
		w.backUp(s)
	}
	h := w.pickHost(s.who)
	if w.backup == nil || h == nil {
		return
	}
	to := w.pickPlace(h, s.how)
	if to == nil {
		return
	}
	to.id, to.bootstrap = h.id, nil
	w.mount(to, w.newDirectory())
	w.note("restore the backup as %v, and start it", to)
	must(to.dir.open())
	_, err := raft.Restore(w.config(to.id, to.dir), to.dir, to.address(), bytes.NewReader(w.backup.stream))
	if err != nil {
		w.violate(notStranded, "Restore rejects a backup", "%v", err)
		return
	}
	w.startDerived(to, w.backup.writes)
}

func (w *world) recover(s step) {
	h := w.pickHost(s.who)
	if h == nil || h.dir.isDamaged || h.dir.owner != h.id {
		return
	}
	to := w.pickPlace(h, s.how)
	if to == nil {
		return
	}
	dir, writes := h.dir, w.committedWrites(h.dir)
	if to != h {
		dir = dir.copy(true)
	}
	must(dir.open())
	err := w.library.recoverAt(w.config(h.id, dir), dir, to.address())
	w.note("recover the directory of %v at %s, and start it: %v", h, to.address(), result(err))
	if err != nil {
		if len(writes) > 0 {
			w.violate(notStranded, "Recover rejects a directory", "%v", err)
		}
		return
	}
	to.id, to.bootstrap, to.dir = h.id, h.bootstrap, dir
	w.startDerived(to, writes)
}

// startDerived starts the only server of a recovered or restored cluster, which must have these writes.
func (w *world) startDerived(h *host, writes []string) {
	self := raft.Member{ID: h.id, Address: h.address()}
	c := w.newCluster(0)
	c.isDerived, c.members, c.acknowledged, c.kept = true, []raft.Member{self}, writes, slices.Clone(writes)
	c.given[self], c.good[h.id] = true, placement{h.number, h.dir}
	h.dir.cluster, h.dir.owner, h.dir.isFounder = c, h.id, true
	w.forfeit()
	w.start(h)
	if h.server != nil {
		c.id = h.server.node.Identity().Cluster
	}
}
