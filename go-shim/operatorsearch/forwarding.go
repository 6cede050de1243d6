package operatorsearch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"pontoon.dev/go-shim/raft"
)

// forwarded is the outcome of a Propose at any server.
type forwarded struct {
	write   string
	cluster uint64
	err     error
}

// forward proposes writes at any server.
func (w *world) forward(s step) {
	h, leader := w.pickHost(s.who+1), w.leader()
	if h == nil || h.server == nil || leader == nil {
		return
	}
	at, c := h.server, w.identify(leader)
	var writes []string
	for range 1 + s.how {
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

func (w *world) proposeAt(ctx context.Context, s *server, write string) error {
	result, err := s.node.Propose(ctx, []byte(write))
	if err == nil && result.Value != write {
		w.violate(forwarding, "Propose returns another command's result", "%v returns %v for %s", s.host, result.Value, write)
	}
	cluster := s.node.Identity().Cluster
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forwarded = append(w.forwarded, forwarded{write, cluster, err})
	return err
}

// noteForwarded adds the outcomes to their clusters' models. No request is running.
func (w *world) noteForwarded() {
	for _, f := range w.forwarded {
		at := slices.IndexFunc(w.clusters, func(c *cluster) bool { return c.id == f.cluster })
		if at < 0 {
			continue
		}
		switch c := w.clusters[at]; {
		case f.err == nil:
			w.count("check 8: an acknowledged write")
			c.acknowledged = append(c.acknowledged, f.write)
		case errors.Is(f.err, raft.ErrNotLeader), errors.Is(f.err, raft.ErrSuperseded), errors.Is(f.err, raft.ErrOverloaded):
			w.count("check 8: a rejected write")
			c.rejected = append(c.rejected, f.write)
		}
	}
	w.forwarded = nil
}

// checkApplied checks that a server has applied no write twice, and none that was rejected.
func (w *world) checkApplied(s *server) {
	_, writes := s.fsm.state()
	if slices.Sort(writes); len(slices.Compact(slices.Clone(writes))) < len(writes) {
		w.violate(forwarding, "a write is applied twice", "%v has %v", s.host, writes)
	}
	if c := s.dir.cluster; c != nil && !c.wasRolledBack && len(common(c.rejected, writes)) > 0 {
		w.violate(forwarding, "a rejected write is applied", "%v has %v", s.host, common(c.rejected, writes))
	}
}
