package etcd

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// The file has what two servers of version 0.1.2 sent each other while server 1 was elected and
// committed "x". Each server of today plays against the recording of the other one.
func TestRecordedMessagesOfVersion012(t *testing.T) {
	recording, err := os.ReadFile("testdata/messages-0.1.2.txt")
	if err != nil {
		t.Fatal(err)
	}
	for id := uint64(1); id <= 2; id++ {
		w := &world{T: t, newRaft: newPontoon, config: *config(0, nil), programs: map[uint64]*program{}, sent: map[string]bool{}}
		w.loses = func(Message) bool { return true }
		p := w.start(id, false)
		w.must(p.Bootstrap([]Peer{{ID: 1}, {ID: 2}}))
		if w.settle(); id == 1 {
			w.must(p.Campaign())
		}
		for _, line := range strings.Split(strings.TrimSpace(string(recording)), "\n") {
			data, err := hex.DecodeString(strings.Fields(line)[1])
			w.must(err)
			m, err := decodeMessage(data)
			w.must(err)
			if w.settle(); fields(m).to != id {
				continue
			}
			if w.must(p.Step(m)); fields(m).typ == pb.MsgVoteResp {
				w.must(p.Propose([]byte("x")))
			}
		}
		if w.settle(); p.log[len(p.log)-1] != "2/4 EntryNormal 78" {
			t.Errorf("server %d applied %q", id, p.log)
		}
		if id == 1 && !p.Status().Progress[2].RecentActive {
			t.Error("the follower does not count as active")
		}
	}
}

// withoutResponses reads messages as version 0.1.2 does.
type withoutResponses struct{ anyRaft }

func (r withoutResponses) Step(wire Message) error {
	m := fields(wire)
	m.responses = nil
	return r.anyRaft.Step(m.wire())
}

// A follower replies to several requests in one Ready, and only its last MsgAppResp is sent. Without
// any tick, a leader of either version must learn of the entries, and today's also of the heartbeat.
func TestLastAppRespStandsForTheOthers(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		w := newWorld(t, newPontoon, *config(0, nil), host{sendsLastAppResp: true}, 2)
		leader, follower := w.programs[1], w.programs[2]
		if isOld {
			leader.anyRaft = withoutResponses{leader.anyRaft}
		}
		want := leader.applied + 2
		for _, input := range []func(){
			func() { w.must(leader.Propose([]byte("a"))) },
			func() { w.must(leader.Propose([]byte("b"))) },
			func() { leader.ReadIndex([]byte("read")) },
		} {
			input()
			for _, m := range w.work(leader) {
				w.must(follower.Step(m))
			}
		}
		replies := w.host.send(w.work(follower))
		if len(replies) != 1 || len(fields(replies[0]).responses) != 3 {
			t.Fatalf("the follower sends %v", replies)
		}
		w.deliver(replies[0])
		if w.work(leader); leader.applied != want || !isOld && len(leader.reads) != 1 {
			t.Errorf("old: %v; the leader applied %d of %d entries, and has the reads %v", isOld, leader.applied, want, leader.reads)
		}
	}
}

// A leader of version 0.1.2 that missed the rejection would go on sending entries that do not fit.
func TestMergedAppRespShowsARejection(t *testing.T) {
	acks := []message{{index: 7}, {index: 5, reject: true, context: []byte("rejection")}, {index: 8}}
	if m := fields(mergeAcks(acks)); !m.reject || string(m.context) != "rejection" {
		t.Errorf("the outer message is %+v", m)
	}
}
