package etcd

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Server 1 crashes during its first write, and is partitioned while the leader sends it the entries
// that name the initial members. The first of them names only server 1.
func TestServerWithSomeInitialMembersDoesNotCampaign(t *testing.T) {
	peers := []Peer{{ID: 1}, {ID: 2}, {ID: 3}}
	for stored := range len(peers) + 1 {
		w := &world{T: t, newRaft: newPontoon, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
		w.config.MaxSizePerMsg = 0 // one entry in each message
		w.must(w.start(2, false).Bootstrap(peers))
		w.must(w.start(3, false).Bootstrap(peers))
		w.tick(2, 2*w.config.ElectionTick)
		w.write(2, "acknowledged")

		entries, err := founding(peers)
		w.must(err)
		torn := &program{storage: raft.NewMemoryStorage()}
		w.must(torn.storage.Append(entries[:stored]))
		w.programs[1] = torn
		w.start(1, false)
		w.loses = func(m Message) bool { return torn.hard.term > 0 && torn.lastIndex() > 0 && fields(m).to == 1 }
		w.tick(2, w.config.ElectionTick)
		w.tick(1, 4*w.config.ElectionTick)
		w.must(torn.Campaign())
		w.settle()
		if torn.soft.RaftState != StateFollower || torn.applied != 0 {
			t.Fatalf("with %d stored entries, server 1 is a %v and has applied %q", stored, torn.soft.RaftState, torn.log)
		}

		w.loses = nil
		w.tick(2, 2*w.config.ElectionTick)
		if !slices.Equal(torn.log, w.programs[2].log) {
			t.Fatalf("server 1 has applied %q, and the leader %q", torn.log, w.programs[2].log)
		}
		w.isolated = 2
		w.must(w.programs[3].ForgetLeader())
		w.tick(1, 2*w.config.ElectionTick)
		if torn.soft.RaftState != StateLeader {
			t.Errorf("server 1 is not elected after it has caught up")
		}
	}
}

// Only server 1 calls Bootstrap. It fails when the others have some of its entries, but not its empty one.
// Its first request has that empty entry, so a server that misses it has only the commit index to go by.
func TestServerCampaignsOnceItHasAllInitialMembers(t *testing.T) {
	peers := []Peer{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}}
	for name, newRaft := range map[string]library{"raft/v3": newOwn, "Pontoon": newPontoon} {
		for _, c := range []struct {
			size, received    uint64
			losesFirstRequest bool
		}{{3, 3, false}, {5, 3, false}, {5, 4, false}, {5, 5, false}, {3, 3, true}, {5, 4, true}, {5, 5, true}} {
			w := &world{T: t, newRaft: newRaft, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
			w.config.MaxSizePerMsg = 0 // one entry in each message
			w.config.MaxInflightMsgs, w.config.MaxCommittedSizePerReady = 1, 1<<20
			for id := range c.size {
				w.start(id+1, false)
			}
			w.must(w.programs[1].Bootstrap(peers[:c.size]))
			hadRequest := map[uint64]bool{}
			w.loses = func(m Message) bool {
				to := fields(m).to
				if fields(m).typ == pb.MsgApp && !hadRequest[to] {
					hadRequest[to] = true
					return c.losesFirstRequest
				}
				return fields(m).from == 1 && w.programs[to].lastIndex() == c.received
			}
			w.settle()
			w.must(w.programs[1].Campaign())
			w.tick(1, 4)
			if last, _ := w.programs[2].storage.LastIndex(); last != c.received {
				t.Fatalf("%s, %+v: server 2 has %d entries", name, c, last)
			}

			w.isolated = 1
			isElected := false
			for _, id := range w.ids()[1:] {
				w.tick(id, 2*w.config.ElectionTick)
				isElected = isElected || w.programs[id].soft.RaftState == StateLeader
			}
			// raft/v3 also elects a leader that lacks committed entries of Bootstrap.
			if want := c.received == c.size || name == "raft/v3"; isElected != want {
				t.Errorf("%s, %+v: a leader is elected: %v", name, c, isElected)
			}
		}
	}
}

// Server 1 starts empty, gets some of the entries that name the five initial members, and restarts.
func TestRestartedServerWithSomeInitialMembersDoesNotCampaign(t *testing.T) {
	peers := []Peer{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}}
	for received := uint64(1); received < uint64(len(peers)); received++ {
		w := &world{T: t, newRaft: newPontoon, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
		w.config.MaxSizePerMsg, w.config.MaxInflightMsgs = 0, 1
		for _, peer := range peers[1:] {
			w.must(w.start(peer.ID, false).Bootstrap(peers))
		}
		w.tick(2, 2*w.config.ElectionTick)
		w.write(2, "acknowledged")
		late := w.start(1, false)
		w.loses = func(m Message) bool { return fields(m).to == 1 && late.lastIndex() == received }
		w.tick(2, w.config.ElectionTick)
		for range 2 {
			w.start(1, false)
			w.tick(1, 4*w.config.ElectionTick)
			if late.lastIndex() != received || late.soft.RaftState != StateFollower {
				t.Fatalf("with %d initial members, server 1 is a %v with %d entries", received, late.soft.RaftState, late.lastIndex())
			}
		}

		w.loses = nil
		w.tick(2, 4*w.config.ElectionTick)
		if !slices.Equal(late.log, w.programs[2].log) {
			t.Errorf("server 1 has applied %q, and the leader %q", late.log, w.programs[2].log)
		}
	}
}

// The first leader fails for good before it sends an entry. The others have only the entries of Bootstrap.
func TestRestartedInitialMembersElectALeader(t *testing.T) {
	peers := []Peer{{ID: 1}, {ID: 2}, {ID: 3}}
	w := &world{T: t, newRaft: newPontoon, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
	for _, peer := range peers {
		w.must(w.start(peer.ID, false).Bootstrap(peers))
	}
	w.loses = func(m Message) bool { return fields(m).typ == pb.MsgApp }
	w.tick(1, 2*w.config.ElectionTick)
	if voter := w.programs[2]; voter.hard.vote != 1 || voter.lastIndex() != 3 {
		t.Fatalf("server 2 has %+v and %d entries", voter.hard, voter.lastIndex())
	}
	w.loses, w.isolated = nil, 1
	w.start(2, true)
	w.start(3, true)
	w.tick(3, 2*w.config.ElectionTick)
	w.tick(2, 2*w.config.ElectionTick)
	if w.programs[2].soft.RaftState != StateLeader && w.programs[3].soft.RaftState != StateLeader {
		t.Error("no leader is elected")
	}
}

func (p *program) lastIndex() uint64 {
	last, _ := p.storage.LastIndex() // a MemoryStorage never fails
	return last
}
