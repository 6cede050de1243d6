package etcd

import "testing"

// A follower replies to several requests in one Ready, and only its last MsgAppResp is sent. Without
// any tick, the leader must learn of the entries and of the heartbeat.
func TestLastAppRespStandsForTheOthers(t *testing.T) {
	w := newWorld(t, newPontoon, *config(0, nil), host{sendsLastAppResp: true}, 2)
	leader, follower := w.programs[1], w.programs[2]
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
	if w.work(leader); leader.applied != want || len(leader.reads) != 1 {
		t.Errorf("the leader applied %d of %d entries, and has the reads %v", leader.applied, want, leader.reads)
	}
}

func TestMergedAppRespShowsARejection(t *testing.T) {
	acks := []message{{index: 7}, {index: 5, reject: true, context: []byte("rejection")}, {index: 8}}
	if m := fields(mergeAcks(acks)); !m.reject || string(m.context) != "rejection" {
		t.Errorf("the outer message is %+v", m)
	}
}
