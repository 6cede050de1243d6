package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/internal/transporterr"
	"pontoon.dev/go-shim/raft"
)

// logInterval is the least time between two log records about the same search for a place.
const logInterval = 10 * time.Second

// localPort matches the part of a network error that differs with each connection.
var localPort = regexp.MustCompile(`\S+->`)

// Health is like raft.Node.Health, and also covers the server's membership. Each error gives the cause and a safe next step.
//
//   - raft.ErrNotAdmitted lasts until a server that started empty has joined in its role.
//   - raft.ErrNoLeader lasts while a restored or recovered server waits for its peers.
//   - ErrRemoved begins when a removed server learns of its removal from the leader.
//   - raft.ErrForeignCluster is the warning of an only member while a listed peer belongs to another cluster.
func (s *Server) Health() error {
	s.mu.Lock()
	finding := s.finding
	s.mu.Unlock()
	health := s.Node.Health()
	members, err := s.Members()
	own, isMember := nodetypes.FindMember(members, s.nodeConfig.ID)
	switch {
	case err != nil: // the node has stopped
		return health
	case s.isHeld():
		return withListenerError(cmp.Or(finding, s.hold.err()), &s.network)
	case errors.Is(finding, ErrRemoved):
		return finding
	case !isMember || s.awaitsVote(own) || own.Address == s.config.Address && s.config.ClientAddress != "":
		waiting := fmt.Errorf("%w: %w", raft.ErrNotAdmitted, cmp.Or(finding, errJoining))
		switch isEmpty := s.State().Term == 0; {
		case errors.Is(health, raft.ErrStorage) && isEmpty:
			return fmt.Errorf("%w: %w: it started empty, and its directory has changed since, as after a late mount: restart it"+seeMissingVolume,
				raft.ErrNotAdmitted, raft.ErrStorage)
		case errors.Is(health, raft.ErrStorage), errors.Is(health, nodetypes.ErrWasRemoved): // the advice to wait or to run init would be wrong
			return fmt.Errorf("%w: %w", raft.ErrNotAdmitted, health)
		case isEmpty: // the node knows no more than that
			return withListenerError(waiting, &s.network)
		}
		return errors.Join(waiting, health)
	case errors.Is(finding, raft.ErrForeignCluster), finding != nil && errors.Is(health, raft.ErrNoLeader):
		return errors.Join(finding, health)
	}
	return health
}

// withListenerError adds the fault of a listener that has ended, which keeps a server from joining.
func withListenerError(err error, transport raft.Transport) error {
	if ended := transporterr.ListenerError(transport); ended != nil {
		return errors.Join(err, ended)
	}
	return err
}

var errJoining = errors.New("it is joining or catching up: wait")
var errNoCluster = errors.New("no cluster was found")

func (s *Server) awaitsVote(own raft.Member) bool { return own.Learner && !s.IsDemoted(own.ID) }

// keepMembership is the membership goroutine. It runs until the server stops or learns of its removal.
func (s *Server) keepMembership() {
	var log findingLog
	if s.hold != nil {
		s.awaitNewCluster(&log)
	}
	for isRunning := true; isRunning; isRunning = s.pause(s.ctx, s.timeouts.round, s.wakeup) == nil {
		finding := s.round()
		if s.ctx.Err() != nil {
			return
		}
		s.report(finding, &log)
		if errors.Is(finding, ErrRemoved) {
			return
		}
	}
}

// findingLog keeps the membership goroutine from logging brief or repeated findings.
type findingLog struct {
	kind, logged    string
	since, loggedAt time.Time
}

// report passes the result of a round to Health, and logs it if it lasts.
func (s *Server) report(finding error, log *findingLog) {
	s.mu.Lock()
	s.finding = finding
	s.mu.Unlock()
	if kind, _, _ := strings.Cut(fmt.Sprint(finding), ":"); kind != log.kind {
		log.kind, log.since = kind, time.Now()
	}
	if finding == nil {
		return
	}
	grace := s.timeouts.reply // an election is no reason for a warning
	if errors.Is(finding, errNoCluster) {
		grace = logInterval // nor is a prompt Init
	}
	text := localPort.ReplaceAllString(finding.Error(), "")
	isDue := time.Since(log.since) > grace && text != log.logged && time.Since(log.loggedAt) >= logInterval
	if isDue || errors.Is(finding, ErrRemoved) {
		log.logged, log.loggedAt = text, time.Now()
		s.nodeConfig.Logger.Warn("cluster: the membership needs attention", "reason", finding)
	}
}

// wake starts the next round early.
func (s *Server) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

// round does what the server's state requires, and returns what keeps it from its place. See README.md.
func (s *Server) round() error {
	if !s.network.maySend() {
		s.proveAddress()
	}
	replay, cancel := context.WithTimeout(s.ctx, s.timeouts.round)
	defer cancel()
	if s.WaitApplied(replay, s.storedCommit) != nil { // until then the members are outdated
		s.invite(s.config.Peers)
		return nil
	}
	own := s.status("")
	members, _ := s.Members()
	here := s.membersAt(s.config.Address)
	isRecorded := len(here) == 1 && here[0].ID == own.ID && here[0].Address == s.config.memberAddress() && !s.awaitsVote(here[0])
	invited := s.invite(s.absentServers(isRecorded || !own.IsEmpty && own.Leader == ""))
	switch {
	case isRecorded && len(members) == 1:
		return findOtherClusters(own.Cluster, invited)
	case isRecorded && own.Leader != "":
		return cmp.Or(s.checkSilentMembers(invited), s.config.warnOfPromotion(here[0]))
	case !s.network.isOpen.Load() && len(members) > 1:
		return s.explainUnreached(invited)
	case len(members) == 1 && len(here) == 1 && here[0].ID == own.ID && own.Leader == "": // it is about to elect itself
		return nil
	}
	leader := own
	if _, isMember := nodetypes.FindMember(members, own.ID); own.Leader == "" || !isMember {
		var err error
		if leader, err = s.findLeader(own, invited); leader.Leader == "" {
			return err
		}
	}
	self := raft.Member{ID: own.ID, Address: s.config.memberAddress(), Learner: s.config.Learner}
	err := s.callLeader(s.ctx, leader.Leader, joinRequest(self, leader.Cluster))
	if errors.Is(err, nodetypes.ErrRemovedID) {
		return fmt.Errorf("%w: stop it. To add %s again, move the files in %s aside and start it empty", ErrRemoved, s.config.Address, s.config.Dir)
	} else if err != nil {
		return fmt.Errorf("joining through the leader: %v", err)
	}
	return nil
}

// proveAddress asks for a request to this server's address, which opens its network.
func (s *Server) proveAddress() {
	if s.trustsOwnRequest {
		s.call(s.ctx, s.config.Address, request{})
		return
	}
	members, _ := s.Members()
	s.callAll(s.ctx, s.others(slices.Concat(s.config.Peers, addressesOf(members, ""))), request{CallBack: true, Cluster: s.Identity().Cluster})
}

// findOtherClusters returns a warning if listed peers belong to other clusters. That happens after ForceInit,
// or if a peer returns with an old directory, and no Raft message would reveal it.
func findOtherClusters(own uint64, peers []status) error {
	foreign := slices.DeleteFunc(peers, func(st status) bool {
		return st.err != nil || st.IsEmpty || st.Cluster == 0 || st.Cluster == own
	})
	if own == 0 || len(foreign) == 0 {
		return nil
	}
	return fmt.Errorf("%w: this server is the only member of cluster %016x, but %s: "+
		"keep the files of both clusters, because each may have writes that the other lacks"+seeTwoClusters,
		raft.ErrForeignCluster, own, describe(foreign))
}

// absentServers returns the addresses that this server is responsible for inviting.
func (s *Server) absentServers(withPeers bool) (addresses []string) {
	stats := s.Stats()
	members, _ := s.Members()
	if withPeers {
		addresses = slices.DeleteFunc(slices.Clone(s.config.Peers), func(peer string) bool { return len(s.membersAt(peer)) > 0 })
	}
	for _, m := range members {
		isSilent := func(p raft.Peer) bool { return p.ID == m.ID && p.Silence >= s.timeouts.round }
		if !stats.HasLeader || slices.ContainsFunc(stats.Peers, isSilent) {
			addresses = append(addresses, raftAddress(m.Address))
		}
	}
	return addresses
}

// invite tells servers of this one, so that an empty one joins its cluster instead of creating another.
func (s *Server) invite(addresses []string) []status {
	return s.callAll(s.ctx, s.others(addresses), request{Inviter: s.config.Address})
}

// findLeader returns the status of a server that knows the leader of this server's cluster, or of the
// one cluster that an empty server can join. Otherwise the error, if any, says what is wrong.
func (s *Server) findLeader(own status, invited []status) (leader status, err error) {
	var asked []string
	for _, st := range invited {
		asked = append(asked, st.at)
	}
	found := append(s.callAll(s.ctx, s.others(append(own.Peers, own.Leader), asked...), request{}), invited...)
	found = slices.DeleteFunc(found, func(st status) bool { return st.ID == own.ID })
	inCluster := slices.DeleteFunc(slices.Clone(found), func(st status) bool {
		return st.err != nil || st.IsEmpty || own.Cluster != 0 && st.Cluster != own.Cluster
	})
	// An inviter counts only if no listed peer belongs to another cluster.
	listed := slices.DeleteFunc(slices.Clone(inCluster), func(st status) bool { return !slices.Contains(s.config.Peers, st.at) })
	for _, st := range inCluster {
		switch {
		case st.Leader == "":
		case len(listed) > 0 && !slices.ContainsFunc(listed, func(peer status) bool { return peer.Cluster == st.Cluster }):
		case leader.Cluster != 0 && st.Cluster != 0 && leader.Cluster != st.Cluster:
			return status{}, fmt.Errorf("%v, but %v: check the peers"+seeTwoClusters, leader, st)
		case leader.Cluster == 0:
			leader = st
		}
	}
	switch {
	case leader.Leader != "":
		return leader, nil
	case !own.IsEmpty:
		if empty := slices.DeleteFunc(invited, func(st status) bool { return !st.IsEmpty }); len(empty) > 0 {
			// Health adds the node's error, which names the section.
			return leader, fmt.Errorf("%s, and can join only when there is a leader: check its volume and its path", describe(empty))
		}
		return leader, nil
	case slices.ContainsFunc(inCluster, func(st status) bool { return st.IsHeld }):
		return leader, fmt.Errorf("a new cluster has not started yet: %s: check the health of the waiting server", describe(found))
	case len(inCluster) > 0:
		return leader, fmt.Errorf("no peer knows a leader: %s: "+checkVolume+seeNoLeader, describe(found))
	}
	return leader, fmt.Errorf("%w: %s: if one has run here, "+checkVolume+". Only for a new cluster without data, run init once"+seeMissingVolume,
		errNoCluster, cmp.Or(describe(found), "it has no other peers"))
}

// checkVolume is the first advice to an empty server.
const checkVolume = "check that the volume is mounted and the path is right"
