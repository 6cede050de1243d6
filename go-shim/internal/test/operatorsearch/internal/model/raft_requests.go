package model

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// requestTimeout is how long the operator waits for a reply.
const requestTimeout = 5 * electionTimeout

// request is a call of the operator at a leader.
type request struct {
	text      string
	member    raft.Member // the ID and address that it names, if any
	leaves    uint64      // the server that it removes or takes leadership from
	reached   []reached   // the servers that ran when it was made
	demotes   bool        // that server stays a learner
	isJoin    bool        // a voter stays a voter
	isForced  bool
	isRoutine bool // its arguments are right, so it must succeed in a cluster without a fault
	call      func(ctx context.Context, node *raft.Node) error
	err       error
}

// isDone reports whether m is the member that the request names. Without data it keeps the member's.
func (r *request) isDone(m raft.Member, before []raft.Member) bool {
	want := r.member
	want.Learner = want.Learner && !(r.isJoin && slices.Contains(voters(before), want.ID))
	if r.member.Data == "" {
		m.Data = ""
	}
	return m == want
}

// reached is a server that a request may rely on. A recovery in place changes its cluster.
type reached struct {
	placement
	cluster *cluster
}

// send makes a request in the background, so that the next step can interrupt it.
func (w *raftWorld) send(r request) {
	leader := w.recipient()
	if leader == nil {
		return
	}
	for _, s := range w.running() {
		if w.identify(s) == w.identify(leader) || s.id == r.member.ID {
			r.reached = append(r.reached, reached{placement{s.host.number, s.dir}, s.dir.cluster})
		}
	}
	if c := w.identify(leader); c != nil {
		isAtAddress := slices.ContainsFunc(c.members, func(m raft.Member) bool { return leader.isMember(c, m) })
		r.isRoutine = r.isRoutine && w.isFaultless(c) && !w.except("an only member has accepted a wrong address for itself", !isAtAddress)
		c.noteRequest(&r, leader)
	}
	w.Note("at %v: %s", leader.host, r.text)
	w.requests.Go(func() {
		err := within(requestTimeout, func(ctx context.Context) error { return r.call(ctx, leader.node) })
		if r.err = err; err == nil {
			w.Count("request accepted")
			w.Note("%s: accepted", r.text)
		} else {
			w.Count("request rejected or interrupted")
			w.Note("%s: %v", r.text, err)
		}
	})
}

// pickID selects an ID that the operator has used, or with 7 one that is unknown.
func (w *raftWorld) pickID(choice int) uint64 {
	if h := w.pickHost(choice); h != nil && choice < 7 {
		return h.id
	}
	return 99
}

// pickNewID selects the ID of an empty server: mostly a new one, but also one that was used before.
func (w *raftWorld) pickNewID(s step) uint64 {
	if s.Who < 5 {
		return w.newID()
	}
	return uint64(s.Who+s.Which)%w.lastID + 1
}

// pickAddress selects the address of a host, or a wrong one.
func (w *raftWorld) pickAddress(right *host, choice int) string {
	switch {
	case choice < 9 && right != nil:
		return right.address
	case choice < 10:
		return "typo"
	case choice == 10:
		return ""
	case choice == 11:
		return rafttest.Address(hostCount) // usually free
	}
	return w.pickHost(choice - 12).address // a member's, a dead server's or another cluster's
}

func describe(m raft.Member) string {
	if m.Learner {
		return fmt.Sprintf("learner %d at %q", m.ID, m.Address)
	}
	return fmt.Sprintf("%d at %q", m.ID, m.Address)
}

func addition(m raft.Member, isRoutine bool) request {
	return request{
		text: "AddServer " + describe(m), member: m, isRoutine: isRoutine,
		call: func(ctx context.Context, node *raft.Node) error { return node.AddServer(ctx, m) },
	}
}

// startEmpty starts a server that waits to be added, and returns how the operator names it.
func (w *raftWorld) startEmpty(s step) (m raft.Member, isRoutine, ok bool) {
	h := w.freeHost()
	if h == nil || w.leader() == nil {
		return m, false, false
	}
	h.id, h.dir, h.bootstrap = w.pickNewID(s), w.newDirectory(), nil
	w.Note("start %v, empty, to join", h)
	w.start(h)
	m = raft.Member{ID: h.id, Address: w.pickAddress(h, s.Which), Learner: s.How == 7}
	return m, s.Who < 5 && m.Address == h.address, true
}

func (w *raftWorld) join(s step) {
	if m, isRoutine, ok := w.startEmpty(s); ok {
		w.send(addition(m, isRoutine))
	}
}

// joinThrough lets an empty server ask a member of the leader's cluster to add it, with data.
func (w *raftWorld) joinThrough(s step) {
	h, leader := w.pickHost(s.How+1), w.leader()
	if h == nil || h.server == nil || leader == nil || w.identify(leader) == nil {
		return
	}
	c, via := w.identify(leader), raft.Member{ID: h.id, Address: h.address}
	isListed := slices.ContainsFunc(leader.members(), func(m raft.Member) bool { return h.server.isMember(c, m) })
	isMember := w.identify(h.server) == c && isListed
	if !isMember && !w.isUnguarded {
		return
	}
	joiner := w.freeHost()
	m, isRoutine, ok := w.startEmpty(s)
	if !ok || joiner.server == nil {
		return
	}
	server := joiner.server
	m.Data = fmt.Sprint("data of ", joiner)
	w.send(request{
		text: fmt.Sprintf("let %s Join through %v", describe(m), h), member: m, isRoutine: isRoutine, isJoin: true,
		call: func(ctx context.Context, _ *raft.Node) error { return w.followJoin(ctx, server, m, via) },
	})
}

// waitIfFailed returns the result of a Join. After a failure it waits until the leader has given up too.
func waitIfFailed(err error) error {
	if err != nil {
		time.Sleep(4 * electionTimeout)
	}
	return err
}

// demote makes a server a learner. In half of the variants that server then calls Join, as at a start.
func (w *raftWorld) demote(s step) {
	id := w.pickID(s.Who)
	text, rejoin := fmt.Sprint("DemoteServer ", id), func(context.Context) {}
	if h := w.pickHost(s.Who); s.How >= 4 && h != nil && h.id == id && h.server != nil {
		node, self, via := h.server.node, raft.Member{ID: id, Address: h.address}, h.server.members()
		text, rejoin = text+" and let it Join", func(ctx context.Context) {
			if waitIfFailed(node.Join(ctx, self, via...)) == nil {
				w.Count("check 7: a demoted server joins again")
			}
		}
	}
	w.send(request{
		text: text, leaves: id, demotes: true,
		call: func(ctx context.Context, node *raft.Node) error {
			err := node.DemoteServer(ctx, id)
			if err == nil {
				rejoin(ctx)
			}
			return err
		},
	})
}

// add names an existing server, or an unknown one, mostly with a wrong address.
func (w *raftWorld) add(s step) {
	if h := w.pickHost(s.Who); h != nil {
		w.send(addition(raft.Member{ID: w.pickID(s.Who), Address: w.pickAddress(h, 6+s.Which*10/16), Learner: s.How >= 6}, false))
	}
}

func (w *raftWorld) remove(s step) {
	id := w.pickID(s.Who)
	r := request{text: fmt.Sprint("RemoveServer ", id), leaves: id, isForced: s.How == 7}
	r.call = func(ctx context.Context, node *raft.Node) error { return w.library.remove(node, ctx, id) }
	if r.isForced {
		r.text = "Force" + r.text
		r.call = func(ctx context.Context, node *raft.Node) error { return node.ForceRemoveServer(ctx, id) }
	}
	w.send(r)
}

// replace puts an empty server, or an existing one, in the place of another.
func (w *raftWorld) replace(s step) {
	old := w.pickID(s.How)
	var m raft.Member
	if h := w.pickHost(s.Which); s.Who == 4 && h != nil {
		m = raft.Member{ID: h.id, Address: h.address, Learner: s.Which >= 14}
	} else if empty, _, ok := w.startEmpty(s); ok {
		m = empty
	} else {
		return
	}
	w.send(request{
		text: fmt.Sprintf("ReplaceServer %d by %s", old, describe(m)), member: m, leaves: old,
		call: func(ctx context.Context, node *raft.Node) error { return node.ReplaceServer(ctx, old, m) },
	})
}

func (w *raftWorld) transfer(s step) {
	if leader := w.leader(); leader != nil {
		to := w.pickID(s.Who)
		w.send(request{
			text: fmt.Sprint("TransferLeadership to ", to), leaves: leader.id,
			call: func(ctx context.Context, node *raft.Node) error { return node.TransferLeadership(ctx, to) },
		})
	}
}

// move starts a server on another host with its directory. The operator then reports an address,
// or forgets to.
func (w *raftWorld) move(s step) {
	from, to := w.pickHost(s.Who), w.freeHost()
	if from == nil || to == nil {
		return
	}
	w.Note("move %v to %s", from, to.address)
	w.crash(from)
	to.id, to.dir, to.bootstrap, to.image, to.removed = from.id, from.dir, from.bootstrap, from.image, from.removed
	*from = host{number: from.number, address: from.address}
	w.start(to)
	if s.How == 7 {
		return
	}
	if s.How < 5 {
		w.disturb()
		w.settle()
	}
	isLearner := func(m raft.Member) bool { return m.ID == to.id && m.Learner }
	m := raft.Member{ID: to.id, Address: w.pickAddress(to, s.Which)}
	m.Learner = to.dir.cluster != nil && slices.ContainsFunc(to.dir.cluster.members, isLearner)
	w.send(addition(m, false))
}
