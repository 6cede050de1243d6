package main

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
)

// Only the leader knows which members are down, and a server that is partitioned from Raft does not even know the
// leader. So that no server sends clients to a lost one, each asks for the leader's view at its client address.
// The view only steers clients. Raft still decides which server may execute a command.

// viewInterval is the pause between two such requests.
const viewInterval = 2 * time.Second

// leaderView is what a server tells clients about the members.
type leaderView struct {
	hasLeader    bool
	leader, term uint64
	down         []uint64 // the members that have stopped replying to the leader; without one, those whose address another program has
	replying     []uint64 // the voters that have replied at their client addresses
	reachesPorts bool     // this server can reach those addresses, so a voter that is silent there is down
}

// knownLeader is the part of a server's own state on which a fetched view depends.
type knownLeader struct {
	hasLeader    bool
	leader, term uint64
}

func knownLeaderOf(state raft.State) knownLeader {
	return knownLeader{state.HasLeader, state.Leader, state.Term}
}

// fetchedView is outdated as soon as this server learns of a change of the leader.
type fetchedView struct {
	leaderView
	under      knownLeader
	otherRedis error // what replies at that leader's client address, if clients must not be sent there
}

// ownView is what a server knows from Raft alone.
func ownView(stats *raft.Stats) leaderView {
	view := leaderView{hasLeader: stats.HasLeader, leader: stats.Leader, term: stats.Term}
	for _, peer := range stats.Peers {
		if peer.Silence >= downAfter {
			view.down = append(view.down, peer.ID)
		}
	}
	return view
}

// view returns the best view that this server has.
func (s *server) view(stats *raft.Stats) leaderView {
	view := ownView(stats)
	fetched := s.fetchedView.Load()
	switch {
	case fetched == nil || fetched.under != knownLeaderOf(stats.State):
	case fetched.hasLeader:
		view = fetched.leaderView
	default:
		view.replying, view.reachesPorts = fetched.replying, fetched.reachesPorts
		view.down = append(view.down, fetched.down...)
	}
	return view
}

// master decides which member comes first in CLUSTER SLOTS. Clients give up on an empty table, so it names one even
// without a leader. That server replies TRYAGAIN or MOVED to their next command.
//
// A voter without a leader names itself. A lost learner must not keep clients from a healthy cluster, so it names a
// voter, if possible one that replies. A voter counts as down if another program or server replies at its client
// address. The learner names itself if all voters are down in that sense, or if it could not reach their client
// addresses while there was a leader, as behind a firewall.
func (v leaderView) master(own uint64, members []raft.Member) uint64 {
	self, _ := nodetypes.FindMember(members, own)
	voter := slices.IndexFunc(members, func(m raft.Member) bool { return !m.Learner && !slices.Contains(v.down, m.ID) })
	switch {
	case v.hasLeader:
		return v.leader
	case !self.Learner, voter < 0, !v.reachesPorts:
		return own
	case len(v.replying) > 0:
		return v.replying[0]
	default:
		return members[voter].ID
	}
}

// probeLeader is PROBE LEADER. A leader replies with its ID, its cluster's ID, its term and the IDs of the members
// that are down. Any other server replies with an empty text.
func (s *server) probeLeader() reply {
	stats := s.node.Stats()
	if stats.Role != raft.Leader {
		return text("")
	}
	var line strings.Builder
	line.WriteString(fmt.Sprintf("%d %016x %d", stats.ID, s.node.Identity().Cluster, stats.Term))
	for _, id := range ownView(&stats).down {
		line.WriteString(fmt.Sprint(" ", id))
	}
	return text(line.String())
}

// parseView reads the reply of member id to PROBE LEADER. It returns the zero value unless that member leads this cluster.
func parseView(line string, id, cluster uint64) leaderView {
	rest, isLeader := strings.CutPrefix(line, fmt.Sprintf("%d %016x ", id, cluster))
	var numbers []uint64
	for field := range strings.FieldsSeq(rest) {
		number, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return leaderView{}
		}
		numbers = append(numbers, number)
	}
	if !isLeader || len(numbers) == 0 {
		return leaderView{}
	}
	return leaderView{hasLeader: true, leader: id, term: numbers[0], down: numbers[1:]}
}

// watchLeader fetches the view at intervals, and whenever the leader changes.
func (s *server) watchLeader() {
	var under knownLeader
	var last time.Time
	var reachesPorts bool
	for !wait(s.node.Done(), tickInterval) {
		state := s.node.State()
		if knownLeaderOf(state) == under && time.Since(last) < viewInterval {
			continue
		}
		under = knownLeaderOf(state)
		view, otherRedis := s.fetchView(state)
		if otherRedis != nil && s.displacedLeader(state) == nil {
			slog.Warn("pontoon-kv: clients are not sent to the leader", "server", state.Leader, "reason", otherRedis)
		}
		if len(view.replying) > 0 {
			reachesPorts = true
		} else if under.hasLeader && knownLeaderOf(s.node.State()) == under {
			reachesPorts = false // the leader runs, and yet its client address is silent
		}
		view.reachesPorts = reachesPorts
		s.fetchedView.Store(&fetchedView{view, under, otherRedis})
		last = time.Now()
	}
}

// isViewFor reports whether a server may use a leader's view. Without a leader of its own, it must be a member that
// this leader misses. A removed server, or a copy of a running one, must not send its clients into the cluster.
func (v leaderView) isViewFor(state raft.State) bool {
	return v.hasLeader && v.term >= state.Term && (state.HasLeader || slices.Contains(v.down, state.ID))
}

// displacedLeader returns an error if another Redis server was found at the client address of the leader in state.
func (s *server) displacedLeader(state raft.State) error {
	if fetched := s.fetchedView.Load(); fetched != nil && fetched.under == knownLeaderOf(state) {
		return fetched.otherRedis
	}
	return nil
}

// fetchView asks the leader, or without one all other voters. A leader of several servers only checks its own address.
func (s *server) fetchView(state raft.State) (view leaderView, otherRedis error) {
	if state.Role == raft.Leader && len(s.shownMembers()) > 1 {
		own, _ := nodetypes.FindMember(s.shownMembers(), state.ID)
		at := address.Clients(own.Address)
		_, err := s.probe(at, s.access.tls)
		return view, otherRedisAt(at, s.access.tls, err)
	}
	var mu sync.Mutex
	var replying, displaced []uint64
	var requests sync.WaitGroup
	for _, m := range s.shownMembers() {
		mayLead := m.ID == state.Leader
		if !state.HasLeader {
			mayLead = !m.Learner
		}
		if !mayLead || m.ID == state.ID {
			continue
		}
		requests.Go(func() {
			line, err := s.askForView(m)
			found := parseView(line, m.ID, s.node.Identity().Cluster)
			if state.HasLeader { // there is only this request
				otherRedis = otherRedisAt(address.Clients(m.Address), s.access.tls, err)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil, isRejection(err): // a proxy may reject PROBE
				replying = append(replying, m.ID)
			case errors.Is(err, errOtherProgram), errors.Is(err, errOtherServer):
				displaced = append(displaced, m.ID)
			}
			if found.isViewFor(state) && found.term >= view.term {
				view = found
			}
		})
	}
	requests.Wait()
	view.replying = replying
	if !state.HasLeader && !view.hasLeader {
		view.down = displaced
	}
	return view, otherRedis
}

var errOtherServer = errors.New("another server replies at the member's client address")

// askForView sends PROBE LEADER to a member.
func (s *server) askForView(m raft.Member) (string, error) {
	conn, err := dialWithin(probeTimeout, address.Clients(m.Address), access{tls: s.access.tls})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if !s.isAt(m, conn.identity) {
		return "", errOtherServer
	}
	return conn.call(probeTimeout, "PROBE", "LEADER")
}
