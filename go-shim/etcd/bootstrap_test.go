package etcd

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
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
		w.loses = func(m Message) bool { return torn.hard.commit > 0 && fields(m).to == 1 }
		w.tick(2, w.config.ElectionTick)
		w.tick(1, 4*w.config.ElectionTick)
		w.must(torn.Campaign())
		w.settle()
		if torn.soft.RaftState != StateFollower || torn.applied != 1 {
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
