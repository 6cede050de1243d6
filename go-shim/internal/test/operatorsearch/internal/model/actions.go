package model

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"pontoon.dev/go-shim/raft"
)

// These are the actions and faults that both drivers have.

// mount gives a host another directory. The writes that only the old one had are the operator's loss.
func (w *world) mount(h *host, dir *directory) {
	w.crash(h)
	h.dir = dir
	w.forfeit()
}

func (w *world) crashOne(s step) {
	h := w.pickHost(s.Who)
	if h == nil || h.server == nil {
		return
	}
	if s.How%4 == 3 && (w.isUnguarded || !h.server.diskHangs) {
		w.identify(h.server)
		w.Note("shut down %v", h)
		within(5*w.timeout, h.server.shutdown)
	} else {
		w.Note("kill %v", h)
	}
	w.crash(h)
	if s.How == 1 {
		w.Note("start %v", h)
		w.driver.start(h)
	}
}

func (w *world) restartAll(step) {
	w.Note("kill and start all running servers")
	servers := w.running()
	for _, s := range servers {
		w.crash(s.host)
	}
	for _, s := range servers {
		w.driver.start(s.host)
	}
}

// repair ends every fault. It starts the stopped servers, except the ones that were removed.
func (w *world) repair(step) {
	w.Note("heal the network and the disks, and start the stopped members")
	w.driver.heal()
	for _, h := range w.hosts {
		if h.server != nil && h.server.diskHangs {
			w.crash(h)
		}
		if h.dir != nil && (h.dir.cluster == nil || !h.dir.cluster.removed[h.id]) {
			w.driver.start(h)
		}
	}
}

// proposeAt proposes a write at any server, and adds the outcome to the model of its cluster.
func (w *world) proposeAt(ctx context.Context, s *server, write string) error {
	err := s.propose(ctx, write)
	id := s.node.Identity().Cluster
	w.later(func() {
		switch at := slices.IndexFunc(w.clusters, func(c *cluster) bool { return c.id == id }); {
		case at < 0:
		case err == nil:
			w.Count("check 8: an acknowledged write")
			w.clusters[at].acknowledged = append(w.clusters[at].acknowledged, write)
		case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrSuperseded), errors.Is(err, raft.ErrOverloaded):
			w.Count("check 8: a rejected write")
			w.clusters[at].rejected = append(w.clusters[at].rejected, write)
		}
	})
	return err
}

// backup is a backup, and the writes that it must have.
type backup struct {
	stream []byte
	writes []string
}

func (w *world) backUp(s step) {
	h := w.pickHost(s.Who)
	if h == nil || h.server == nil || w.identify(h.server) == nil {
		return
	}
	var stream bytes.Buffer
	server, c := h.server, h.dir.cluster
	err := within(w.timeout, func(ctx context.Context) (err error) {
		if w.snapshots != asBytes {
			_, err = server.node.Backup(ctx, &stream)
		} else if err = server.node.Read(ctx); err == nil {
			index, writes := server.fsm.state()
			state := encodeState(writes)
			info := raft.BackupInfo{Index: index, Term: server.node.State().Term, StateBytes: int64(len(state))}
			err = raft.WriteBackup(&stream, info, bytes.NewReader(state))
		}
		return err
	})
	w.Note("back up %v: %v", h, result(err))
	if err == nil {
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

var errDiskFull = errors.New("no space left on device")

// breakDisk makes a running server's disk slow, hang or fail, until the server restarts.
func (w *world) breakDisk(s step) {
	h := w.pickHost(s.Who)
	if h == nil || h.server == nil || h.server.diskHangs {
		return
	}
	switch s.How % 3 {
	case 0:
		w.Note("slow down the disk of %v", h)
		h.server.storage.SetDelay(w.slowSave)
	case 1:
		w.Note("fill the disk of %v", h)
		h.server.storage.Fail(errDiskFull)
		h.server.diskHangs = true
	case 2:
		w.Note("hang the disk of %v", h)
		h.server.storage.SetDelay(24 * time.Hour)
		h.server.diskHangs = true
	}
}
