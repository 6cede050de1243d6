package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
)

// heldLog is the log of a restored or recovered directory that has not started its cluster. It stores no vote, term or
// snapshot until the hold ends. The server therefore cannot lead, and is held again after a crash. See README.md.
type heldLog struct {
	raft.Storage
	term      uint64            // of the recovery
	history   nodetypes.History // which ends before the recovery
	ended     chan struct{}     // closed after isAllowed is set
	isAllowed bool
}

// Save implements raft.Storage.
func (h *heldLog) Save(change *raft.Change) error {
	if change.HasVote || change.Term != h.term || change.Snapshot.Index > 0 {
		<-h.ended
		if !h.isAllowed {
			return raft.ErrClosed
		}
	}
	return h.Storage.Save(change)
}

// StorageInfo implements storageinfo.Described.
func (h *heldLog) StorageInfo() storageinfo.Info { return storageinfo.Of(h.Storage) }

// isHeld reports whether the server waits for its peers before it starts a new cluster.
func (s *Server) isHeld() bool {
	if s.hold == nil {
		return false
	}
	select {
	case <-s.hold.ended:
		return false
	default:
		return true
	}
}

// err is the health of a held server.
func (h *heldLog) err() error {
	return fmt.Errorf("%w: this directory was imported, restored or recovered at %v, and waits for empty peers", raft.ErrNoLeader, h.history.Last)
}

// TakeSnapshot is raft.Node.TakeSnapshot. While a restored or recovered server waits for its peers, it returns
// the error of Health instead.
func (s *Server) TakeSnapshot(ctx context.Context) (uint64, error) {
	if health := s.Health(); s.isHeld() {
		return 0, health
	}
	return s.Node.TakeSnapshot(ctx)
}

// awaitNewCluster holds the server until it may start its cluster, or stops. The node gets no requests meanwhile, so
// an old leader finds its member silent, and sends an invitation.
func (s *Server) awaitNewCluster(log *findingLog) {
	defer close(s.hold.ended)
	raft.Internals(s.Node).PauseTimer() // the node would report its held vote as a stalled disk
	for {
		hasListened := !s.mayBeKnown() || time.Now().After(s.invitationDeadline())
		finding := s.checkNewCluster()
		if s.ctx.Err() != nil {
			break
		}
		s.report(finding, log)
		if finding == nil && hasListened {
			s.hold.isAllowed = true
			s.nodeConfig.Logger.Info("cluster: every peer is empty, so this directory starts a new cluster", "address", s.config.Address)
			s.network.Serve(s.Node)
			raft.Internals(s.Node).ResumeTimer()
			return
		}
		if s.pause(s.ctx, s.timeouts.round, nil) != nil {
			break
		}
	}
	s.Stop() // first, so that a rejected Save does not count as a failure of the disk
}

// checkNewCluster asks the servers that Init would ask, and returns what keeps this one from starting its cluster.
func (s *Server) checkNewCluster() error {
	own := s.status("")
	var obstacles []string
	advice := "Keep all files, and start only the peers that have no data"
	for _, peer := range slices.DeleteFunc(s.askAllPeers(s.ctx), own.isSameServer) {
		if obstacle := obstacleOf(peer); obstacle != "" {
			obstacles = append(obstacles, obstacle)
		}
		if peer.err == nil && !peer.IsEmpty {
			advice = "Keep all files, because each may have later writes"
		}
	}
	if len(obstacles) > 0 {
		return fmt.Errorf("%w: %s. %s"+seeNewCluster, s.hold.err(), strings.Join(obstacles, "; "), advice)
	}
	if err := s.checkReachable(s.ctx); err != nil {
		return fmt.Errorf("%w: %w", s.hold.err(), err)
	}
	return nil
}

// isSameServer reports whether a reply comes from this server, under another name. A recovered copy of a directory
// has the original's server ID.
func (st status) isSameServer(other status) bool {
	return other.ID == st.ID && other.Cluster == st.Cluster && other.Address == st.Address
}

// obstacleOf returns why a peer keeps a held server waiting, or "" for an empty peer. A server cannot rank two directories
// itself: no cluster ID from before a recovery is stored, and server IDs repeat in copies and where they were chosen.
func obstacleOf(peer status) string {
	switch {
	case peer.err != nil:
		return peer.String()
	case peer.IsHeld:
		return fmt.Sprintf("%s waits too, at %v", peer.at, peer.Last)
	case peer.Leader != "":
		return peer.String() + ", which has a leader"
	case !peer.IsEmpty:
		return fmt.Sprintf("%v, has no leader, and ends at %v", peer, peer.Last)
	case peer.HasLostLog:
		return peer.String()
	case peer.IsInitializing:
		return "an init is in progress at " + peer.at
	default:
		return ""
	}
}
