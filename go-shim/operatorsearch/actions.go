package operatorsearch

import (
	"context"
	"slices"

	"pontoon.dev/go-shim/raft"
)

// action is a kind of step. One that has nothing to act on writes nothing to the transcript.
type action struct {
	name      string
	weight    int
	isRequest bool // it only makes a request, and at most starts the empty server that the request names
	do        func(w *world, s step)
}

var actions []action

// weightedActions has each action's name as often as its weight says. The weights add up to 72.
var weightedActions []string

func init() { // the actions refer to this table
	actions = []action{
		{"crash", 4, false, (*world).crashOne},
		{"start", 3, false, (*world).startOne},
		{"restart-all", 2, false, (*world).restartAll},
		{"repair", 1, false, (*world).repair},
		{"write", 2, true, (*world).writeInBackground},
		{"snapshot", 4, true, (*world).snapshot},
		{"join", 6, true, (*world).join},
		{"join-through", 2, true, (*world).joinThrough},
		{"forward", 4, true, (*world).forward},
		{"demote", 2, true, (*world).demote},
		{"add", 4, true, (*world).add},
		{"remove", 6, true, (*world).remove},
		{"replace", 3, true, (*world).replace},
		{"transfer", 2, true, (*world).transfer},
		{"move", 3, false, (*world).move},
		{"wipe", 4, false, (*world).wipe},
		{"delete-files", 2, false, (*world).deleteFiles},
		{"image", 1, true, (*world).takeImages},
		{"roll-back", 2, false, (*world).rollBack},
		{"wrong-disk", 1, false, (*world).mountWrongDisk},
		{"back-up", 1, true, (*world).backUp},
		{"restore", 1, false, (*world).restore},
		{"recover", 3, false, (*world).recover},
		{"other-cluster", 1, false, (*world).bootstrapOther},
		{"isolate", 2, false, (*world).isolate},
		{"break-links", 2, false, (*world).breakLinks},
		{"lose", 1, false, (*world).loseMessages},
		{"break-disk", 1, false, (*world).breakDisk},
		{"storm", 1, false, (*world).storm},
		{"heal", 1, false, (*world).healNetwork},
	}
	for _, a := range actions {
		weightedActions = append(weightedActions, slices.Repeat([]string{a.name}, a.weight)...)
	}
}

func actionNamed(name string) *action {
	if at := slices.IndexFunc(actions, func(a action) bool { return a.name == name }); at >= 0 {
		return &actions[at]
	}
	return nil
}

// leader returns the server to which the operator sends requests: the leader of the newest cluster
// that has one, or else any running server.
func (w *world) leader() (best *server) {
	rank := func(s *server) []int {
		if state := s.node.State(); state.Role == raft.Leader {
			return []int{1, slices.Index(w.clusters, w.identify(s)), int(state.Term)}
		}
		return nil
	}
	for _, s := range w.running() {
		if best == nil || slices.Compare(rank(s), rank(best)) > 0 {
			best = s
		}
	}
	return best
}

// pickHost selects a host that has a directory. 0 is the leader's, so that a plan means the same
// whichever server wins an election.
func (w *world) pickHost(choice int) *host {
	hosts := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.dir == nil })
	if len(hosts) == 0 {
		return nil
	}
	if leader := w.leader(); leader != nil {
		choice += slices.Index(hosts, leader.host)
	}
	return hosts[choice%len(hosts)]
}

// freeHost returns a host without a directory, or nil.
func (w *world) freeHost() *host {
	if at := slices.IndexFunc(w.hosts, func(h *host) bool { return h.dir == nil }); at >= 0 {
		return w.hosts[at]
	}
	return nil
}

func (w *world) crashOne(s step) {
	h := w.pickHost(s.who)
	if h == nil || h.server == nil {
		return
	}
	if s.how%4 == 3 && !h.server.diskHangs {
		w.note("shut down %v", h)
		within(5*electionTimeout, h.server.node.Shutdown)
	} else {
		w.note("kill %v", h)
	}
	w.crash(h)
	if s.how == 1 {
		w.note("start %v", h)
		w.start(h)
	}
}

func (w *world) startOne(s step) {
	for i := range hostCount {
		if h := w.pickHost(s.who + i); h != nil && h.server == nil {
			w.note("start %v", h)
			w.start(h)
			return
		}
	}
}

func (w *world) restartAll(step) {
	w.note("kill and start all running servers")
	servers := w.running()
	for _, s := range servers {
		w.crash(s.host)
	}
	for _, s := range servers {
		w.start(s.host)
	}
}

// repair ends every fault. It starts the stopped servers, except the ones that were removed.
func (w *world) repair(step) {
	w.note("heal the network and the disks, and start the stopped members")
	w.heal()
	for _, h := range w.hosts {
		if h.server != nil && h.server.diskHangs {
			w.crash(h)
		}
		if h.dir != nil && (h.dir.cluster == nil || !h.dir.cluster.removed[h.id]) {
			w.start(h)
		}
	}
}

// writeInBackground starts writes that the next step may interrupt.
func (w *world) writeInBackground(s step) {
	if leader := w.leader(); leader != nil {
		w.note("start %d writes at %v", 1+s.how, leader.host)
		for range 1 + s.how {
			leader.node.Start([]byte(w.newWrite()))
		}
	}
}

// snapshot compacts the log of one server, or of all.
func (w *world) snapshot(s step) {
	for _, server := range w.running() {
		if s.how%2 == 1 && server.host != w.pickHost(s.who) {
			continue
		}
		w.note("take a snapshot at %v", server.host)
		if w.plan.snapshots != asBytes {
			within(heartbeat, func(ctx context.Context) error { _, err := server.node.TakeSnapshot(ctx); return err })
		} else if index, writes := server.fsm.state(); index > 0 {
			server.node.Snapshot(index, encodeState(writes)) // ErrOutOfRange if nothing is new
		}
	}
}

// bootstrapOther starts an unrelated cluster of one server, with a new ID or one that is in use.
func (w *world) bootstrapOther(s step) {
	if h := w.freeHost(); h != nil {
		h.id, h.dir = w.pickNewID(s), w.newDirectory()
		h.bootstrap = []raft.Member{{ID: h.id, Address: h.address()}}
		w.note("bootstrap another cluster with only %v", h)
		w.start(h)
	}
}
