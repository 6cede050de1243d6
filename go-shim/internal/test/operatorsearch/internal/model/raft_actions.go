package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"pontoon.dev/go-shim/raft"
)

// actions returns the kinds of steps. The weights add up to 72.
func (w *raftWorld) actions() []action {
	return []action{
		{"crash", 4, false, w.crashOne},
		{"start", 3, false, w.startOne},
		{"restart-all", 2, false, w.restartAll},
		{"repair", 1, false, w.repair},
		{"write", 2, true, w.writeInBackground},
		{"snapshot", 4, true, w.snapshot},
		{"join", 6, true, w.join},
		{"join-through", 2, true, w.joinThrough},
		{"forward", 4, true, w.forward},
		{"demote", 2, true, w.demote},
		{"add", 4, true, w.add},
		{"remove", 6, true, w.remove},
		{"replace", 3, true, w.replace},
		{"transfer", 2, true, w.transfer},
		{"move", 3, false, w.move},
		{"wipe", 4, false, w.wipe},
		{"delete-files", 2, false, w.deleteFiles},
		{"image", 1, true, w.takeImages},
		{"roll-back", 2, false, w.rollBack},
		{"wrong-disk", 1, false, w.mountWrongDisk},
		{"back-up", 1, true, w.backUp},
		{"restore", 1, false, w.restore},
		{"recover", 3, false, w.recover},
		{"other-cluster", 1, false, w.bootstrapOther},
		{"isolate", 2, false, w.isolate},
		{"break-links", 2, false, w.breakLinks},
		{"lose", 1, false, w.loseMessages},
		{"break-disk", 1, false, w.breakDisk},
		{"storm", 1, false, w.storm},
		{"heal", 1, false, w.healNetwork},
	}
}

// freeHost returns a host without a directory, or nil.
func (w *raftWorld) freeHost() *host {
	if at := slices.IndexFunc(w.hosts, func(h *host) bool { return h.dir == nil }); at >= 0 {
		return w.hosts[at]
	}
	return nil
}

func (w *raftWorld) startOne(s step) {
	for i := range hostCount {
		if h := w.pickHost(s.Who + i); h != nil && h.server == nil {
			w.Note("start %v", h)
			w.start(h)
			return
		}
	}
}

// writeInBackground starts writes that the next step may interrupt.
func (w *raftWorld) writeInBackground(s step) {
	if leader := w.recipient(); leader != nil {
		w.Note("start %d writes at %v", 1+s.How, leader.host)
		for range 1 + s.How {
			leader.node.Start([]byte(w.newWrite()))
		}
	}
}

// snapshot compacts the log of one server, or of all.
func (w *raftWorld) snapshot(s step) {
	for _, server := range w.running() {
		if s.How%2 == 1 && server.host != w.pickHost(s.Who) {
			continue
		}
		w.Note("take a snapshot at %v", server.host)
		if w.snapshots != asBytes {
			within(heartbeat, func(ctx context.Context) error { _, err := server.node.TakeSnapshot(ctx); return err })
		} else if index, writes := server.fsm.state(); index > 0 {
			server.node.Snapshot(index, encodeState(writes)) // ErrOutOfRange if nothing is new
		}
	}
}

// bootstrapOther starts an unrelated cluster of one server, with a new ID or one that is in use.
func (w *raftWorld) bootstrapOther(s step) {
	if h := w.freeHost(); h != nil {
		h.id, h.dir = w.pickNewID(s), w.newDirectory()
		h.bootstrap = []raft.Member{{ID: h.id, Address: h.address}}
		w.Note("bootstrap another cluster with only %v", h)
		w.start(h)
	}
}

// forward proposes writes at any server.
func (w *raftWorld) forward(s step) {
	h, leader := w.pickHost(s.Who+1), w.leader()
	if h == nil || h.server == nil || leader == nil {
		return
	}
	at, c := h.server, w.identify(leader)
	var writes []string
	for range 1 + s.How {
		writes = append(writes, w.newWrite())
	}
	w.send(request{
		text:      fmt.Sprintf("let %v propose %v", h, writes),
		isRoutine: c != nil && w.goodServer(c, at.id) == at && slices.ContainsFunc(c.members, func(m raft.Member) bool { return at.isMember(c, m) }),
		call: func(ctx context.Context, _ *raft.Node) error {
			errs := make([]error, len(writes))
			var calls sync.WaitGroup
			for i, write := range writes {
				calls.Go(func() { errs[i] = w.proposeAt(ctx, at, write) })
			}
			calls.Wait()
			return errors.Join(errs...)
		},
	})
}
