package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
)

// pollInterval is the time between two looks at the node while a server starts.
const pollInterval = 20 * time.Millisecond

var errStarting = errors.New("this server is replaying its log or storing its address")

// takePlace makes the cluster know this server at its address: after a recovery, a move or with -join.
func (s *server) takePlace(o *options) error {
	// A recovered log names the old cluster's servers until its end is applied.
	if s.node.WaitApplied(context.Background(), s.node.State().CommitIndex) != nil {
		return nil // the node has stopped, and the server exits with its error
	}
	own, isAlone := s.onlyMember()
	for isCurrent := false; isAlone && !isCurrent; own, isAlone = s.onlyMember() {
		ctx, cancel := context.WithTimeout(context.Background(), quorumTimeout)
		isCurrent = s.node.Read(ctx) == nil // the entry with its address may be uncommitted until it leads
		cancel()
	}
	if isAlone {
		if err := s.storeOwnAddress(o, own.Address); err != nil {
			return err
		}
	}
	close(s.located)
	go s.watchOwnAddress(o)
	if o.join != "" && isAlone {
		slog.Info("pontoon-kv: ignoring -join, because this server is the only member of its own cluster")
		s.watchIgnoredJoin(o)
	} else if o.join != "" {
		s.join(o)
	}
	return nil
}

// isLocated reports whether the members' addresses may be shown. It waits for that at most limit.
func (s *server) isLocated(limit time.Duration) bool {
	select {
	case <-s.located:
		return true
	default:
		return limit > 0 && wait(s.located, limit)
	}
}

// shownMembers returns the members that clients may be sent to. A new server shows none until it is a
// member itself: the log that it replays may name the cluster that this one was recovered from.
func (s *server) shownMembers() []raft.Member {
	state := s.node.State() // first, so that the members are at least as recent
	members, _ := s.node.Members()
	if _, ok := findMember(members, state.ID); ok {
		s.wasMember.Store(true)
	}
	if !s.wasMember.Load() || !s.isLocated(0) {
		return nil
	}
	for i, m := range members {
		if s.link != nil {
			members[i].Address = s.link.shown(m, state.AppliedIndex)
		}
	}
	return slices.DeleteFunc(members, func(m raft.Member) bool { return address.Clients(m.Address) == "" })
}

func (s *server) onlyMember() (own raft.Member, ok bool) {
	members, _ := s.node.Members()
	own, ok = findMember(members, s.node.State().ID)
	return own, ok && len(members) == 1 && !own.Learner
}

// storeOwnAddress corrects the address of an only member, so that a copy of a directory does not send
// clients and new servers to its original.
func (s *server) storeOwnAddress(o *options, stored string) error {
	own, err := o.ownAddress()
	if stored == o.address || err == nil && stored == own {
		return nil
	}
	// A proxy or NAT may lead from the stored address to this server.
	if clients := address.Clients(stored); stored != "" && !o.givesAddress {
		if clients == o.clients {
			return nil
		}
		found, probeErr := s.probe(clients, s.access.tls)
		isUnknown := probeErr != nil && otherRedisAt(clients, s.access.tls, probeErr) == nil
		switch {
		case probeErr == nil && found.server == o.id && found.cluster == s.node.Identity().Cluster:
			return nil
		case probeErr != nil && err != nil, isUnknown && !address.IsLocal(clients):
			return nil // watchOwnAddress reports it
		}
	}
	if err != nil {
		return fmt.Errorf("server %d is the only member of its cluster and needs an address of its own: give -address HOST:PORT,HOST:PORT, because %w", o.id, err)
	}
	for ; s.node.Err() == nil; time.Sleep(pollInterval) {
		err := s.node.AddServer(context.Background(), raft.Member{ID: o.id, Address: own})
		if err == nil {
			fmt.Printf("server %d has the address %s\n", o.id, own)
			return nil
		} else if errors.Is(err, raft.ErrMembers) {
			return fmt.Errorf("server %d cannot take the address %s: %w", o.id, own, err)
		}
	}
	return nil // the node's error ends the process
}

// ownAddress returns an address that leads to this process. An entry of -bootstrap may be the
// original's, so it counts only if it names this machine and the ports that this process has bound.
func (o *options) ownAddress() (string, error) {
	own, err := address.Reachable(o.address)
	if m, ok := findMember(o.members, o.id); ok && err != nil && !o.givesAddress {
		_, listen := address.Split(o.listen)
		_, clients := address.Split(o.clients)
		isLocal := address.IsLocal(address.Servers(m.Address)) && address.IsLocal(address.Clients(m.Address))
		if hasPorts(m.Address, listen, clients) && (isLocal || m.Address == o.address) {
			return m.Address, nil
		}
	}
	return own, err
}

// join asks the cluster of -join until it has added this server.
func (s *server) join(o *options) {
	for ; ; time.Sleep(time.Second) {
		err := s.askToJoin(o)
		if err == nil {
			s.joinFailure.set("")
			fmt.Println("server", o.id, "has joined")
			return
		}
		isNew := s.joinFailure.set("-join has failed: " + localPort.ReplaceAllString(err.Error(), ""))
		if errors.Is(err, errOtherCluster) {
			slog.Warn("pontoon-kv: ignoring -join", "reason", err)
			return
		} else if isNew {
			slog.Warn("pontoon-kv: not joined yet, and trying every second", "reason", err)
		}
	}
}

// localPort matches the part of a network error that differs with each connection.
var localPort = regexp.MustCompile(`\S+->`)

var errOtherCluster = errors.New("it belongs to another cluster than this server's directory")

func (s *server) askToJoin(o *options) error {
	if own := s.node.Identity().Cluster; own != 0 {
		// -join may stay on the command line, also after a recovery has made it name the old cluster.
		ctx, cancel := context.WithTimeout(context.Background(), quorumTimeout)
		defer cancel()
		hasJoined := func() bool {
			return s.member(o.id) == raft.Member{ID: o.id, Address: o.address, Learner: s.node.IsDemoted(o.id)}
		}
		if hasJoined() && s.node.Read(ctx) == nil && hasJoined() {
			return nil
		}
		if theirs, err := s.clusterOfJoin(o, timeout); err != nil {
			return err
		} else if theirs != 0 && theirs != own {
			return fmt.Errorf("the server at %s: %w: %016x, not %016x", o.join, errOtherCluster, theirs, own)
		}
	}
	send := func(subcommand string) error {
		return askForOK(o.join, s.access, "RAFT", subcommand, fmt.Sprint(o.id), address.Servers(o.address), address.Clients(o.address))
	}
	err := send("JOIN")
	if err != nil && strings.HasPrefix(err.Error(), "ERR syntax error") { // 0.1.1 and earlier
		err = send("ADD")
	}
	return err
}

// clusterAt returns the cluster ID of the server at a client address, or 0 if it has none.
func clusterAt(at string, a access, limit time.Duration) (cluster uint64, err error) {
	info, err := callUnrecognized(at, a, limit, "INFO")
	return clusterIn(info), err
}

// clusterOfJoin is clusterAt for the checks of -join that repeat. Only a recognized server gets the password.
func (s *server) clusterOfJoin(o *options, limit time.Duration) (cluster uint64, err error) {
	info, err := callOnce(o.join, s.access, limit, "INFO")
	if err != nil && !isDialError(err) {
		if info, err := callWithoutProbe(o.join, access{tls: s.access.tls}, limit, []string{"INFO"}); err == nil {
			return clusterIn(info), nil
		}
	}
	return clusterIn(info), s.access.withoutPassword(err)
}

// clusterIn returns the cluster ID in a reply to INFO, or 0 if that is not from pontoon-kv.
func clusterIn(info string) (cluster uint64) {
	if _, field, _ := strings.Cut(info, "cluster_id:"); strings.Contains(info, "pontoon_id:") {
		fmt.Sscanf(field, "%x", &cluster)
	}
	return cluster
}

// preferJoin drops a -bootstrap with which an empty server would start a cluster of its own beside the
// one of -join. If no cluster replies there, this may be the first of servers that all have -join.
func (o *options) preferJoin(log raft.Storage, a access) {
	if len(o.members) != 1 || o.join == "" || o.join == o.clients || !isEmpty(log) {
		return
	}
	cluster, err := clusterAt(o.join, a, probeTimeout)
	logFailedCheck(o.join, err)
	if cluster != 0 {
		slog.Warn("pontoon-kv: ignoring -bootstrap, because a cluster already runs at the address of -join", "address", o.join)
		o.members = nil
	}
}

// compareSizes returns a clause that compares the database at a client address with this one, or "".
func (s *server) compareSizes(at string) string {
	reply, _ := callOnce(at, s.access, probeTimeout, "DBSIZE")
	theirs, err := strconv.Atoi(reply)
	s.db.mu.RLock()
	defer s.db.mu.RUnlock()
	switch {
	case err != nil || theirs == s.db.keys.count:
		return ""
	case theirs < s.db.keys.count:
		return ", which has fewer keys"
	}
	return ", which has more keys"
}

// watchIgnoredJoin warns while this server is alone and another cluster runs at the address of -join.
func (s *server) watchIgnoredJoin(o *options) {
	defer s.ignoredJoin.set("")
	for ; s.node.Err() == nil; time.Sleep(surveyInterval) {
		if _, isAlone := s.onlyMember(); !isAlone {
			return
		}
		problem := ""
		theirs, _ := s.clusterOfJoin(o, probeTimeout)
		if own := s.node.Identity().Cluster; own != 0 && theirs != 0 && theirs != own {
			problem = fmt.Sprintf("server %d is a cluster of its own and has not joined the other cluster at %s%s. %s may be the only copy of its data, "+
				"so back up both clusters. To keep this one, remove -join. To give it up, stop it, move the directory aside, and start it without -bootstrap",
				o.id, o.join, s.compareSizes(o.join), o.data)
		}
		s.ignoredJoin.warn(problem)
	}
}
