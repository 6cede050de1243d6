package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/internal/transporterr"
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
	return fmt.Errorf("%w: this directory was restored or recovered at %v, and starts its cluster when every peer replies and is empty",
		raft.ErrNoLeader, h.history.Last)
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
	for _, peer := range slices.DeleteFunc(s.askAllPeers(s.ctx), own.isSameServer) {
		if obstacle := obstacleOf(peer); obstacle != "" {
			obstacles = append(obstacles, obstacle)
		}
	}
	if len(obstacles) > 0 {
		return fmt.Errorf("%w: %s", s.hold.err(), strings.Join(obstacles, "; "))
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

// compareFirst is the advice for a peer that may have data. A server cannot rank two directories itself: no cluster ID
// from before a recovery is stored, and server IDs repeat in copies and where they were chosen.
const compareFirst = "compare both directories with pontoon-kv check, as docs/recover.md says under Compare directories. " +
	"If they cannot be compared, each may have writes that the other lacks, so check the data of both before you choose. " +
	"Recover from the chosen one, and only then move the other's files aside"

// obstacleOf returns why a peer keeps a restored or recovered server waiting, with the remedy. It returns "" for an empty
// peer.
func obstacleOf(peer status) string {
	switch {
	case errors.Is(peer.err, transporterr.ErrOtherProtocol):
		return peer.String() + ": correct the peers"
	case peer.err != nil:
		return peer.String() + ", and may still serve: check the network and the certificates, or correct the peers if this directory is a copy. " +
			"If that server is stopped and has no data, start it. If it has data, " + compareFirst + ". " +
			"Only if it is gone for good, with any writes that only it had, keep it from starting again, since a majority of the old servers would serve as a second cluster, " +
			"and restart every server without it in the peers"
	case peer.IsHeld:
		return peer.String() + ": keep only one such directory. " + adviseOnRival(peer)
	case peer.Leader != "":
		return peer.String() + ", which has a leader and may have later writes. Unless this directory's last write was in that cluster, " +
			"each may have writes that the other lacks. To keep that cluster, move this server's files aside. " +
			"To give it up, stop its servers, move their files aside, and start them empty. If this directory is a copy, correct the peers"
	case !peer.IsEmpty:
		return peer.String() + ", which may only be electing a leader: if a majority of that cluster has its disks, start those servers, " +
			"and read this message again. If not: " + adviseOnRival(peer)
	case peer.HasLostLog:
		return peer.String() + ": restart it"
	case peer.IsInitializing:
		return "an init is in progress at " + peer.at
	default:
		return ""
	}
}

// adviseOnRival says how to choose between this server's directory and that of a running peer.
func adviseOnRival(peer status) string {
	return fmt.Sprintf("It has last %v, and may have later writes. Rescue it while it runs. Then stop both, and %s", peer.Last, compareFirst)
}
