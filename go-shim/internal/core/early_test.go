package core

import (
	"bytes"
	"testing"
)

// pair makes servers 1 and 2 with identities, and runs them until server 1 leads and both are idle.
func pair(t *testing.T) (leader, follower *Node, now uint64) {
	nodes := map[uint64]*Node{}
	for id := uint64(1); id <= 2; id++ {
		n, err := Make(Config{ID: id, Voters: []uint64{1, 2}, Seed: id, Service: true, StorageID: id, CoalesceMS: AtOnce, Trace: true}, &Stored{}, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Free)
		nodes[id] = n
	}
	for ; now < 10_000; now += 10 {
		if _, err := nodes[1].Tick(now); err != nil {
			t.Fatal(err)
		}
		for exchange(t, nodes[1], nodes[2], now) || exchange(t, nodes[2], nodes[1], now) {
		}
	}
	return nodes[1], nodes[2], now
}

// exchange does one batch of from and delivers its messages. It reports whether there was one.
func exchange(t *testing.T, from, to *Node, now uint64) bool {
	work, err := from.Work(now)
	if err == ErrNoWork {
		return false
	} else if err != nil {
		t.Fatal(err)
	}
	deliver(t, work.Early, to, now)
	deliver(t, work.Messages, to, now)
	if _, err := from.WorkDone(now, work.Sequence); err != nil {
		t.Fatal(err)
	}
	return true
}

func deliver(t *testing.T, messages []Message, to *Node, now uint64) {
	for _, m := range messages {
		if _, err := to.Receive(now, m.Ticket, m.Data); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEarlyReplicatesAndLeavesTheBatchAlone(t *testing.T) {
	leader, follower, now := pair(t)
	if _, step, err := leader.Start(now, []byte("first")); err != nil || !step.Early || !step.Work {
		t.Fatalf("without an outstanding batch: %+v, %v", step, err)
	}
	work, err := leader.Work(now)
	if err != nil {
		t.Fatal(err)
	}
	request, entry := bytes.Clone(work.Early[0].Data), bytes.Clone(work.Persist.Entries[0].Data)
	deliver(t, work.Early, follower, now)

	var last Started
	for size := 1; size <= 1<<18; size *= 8 {
		started, step, err := leader.Start(now, make([]byte, size))
		if err != nil || !step.Early || step.Work {
			t.Fatalf("with an outstanding batch: %+v, %v", step, err)
		}
		messages, step, err := leader.Early(now)
		if err != nil || len(messages) != 1 || step.Early {
			t.Fatalf("Early: %d messages, %+v, %v", len(messages), step, err)
		}
		deliver(t, messages, follower, now)
		last = started
	}
	if _, _, err := leader.Early(now); err != ErrNoWork {
		t.Errorf("Early with nothing due: %v", err)
	}
	if state, _ := follower.State(); state.LastIndex != last.Index {
		t.Errorf("the follower's log ends at %d, the leader's at %d", state.LastIndex, last.Index)
	}
	if entries := work.Persist.Entries; len(entries) != 1 || !bytes.Equal(entries[0].Data, entry) || !bytes.Equal(work.Early[0].Data, request) {
		t.Errorf("the outstanding batch has changed: %+v", work)
	}

	if step, err := leader.WorkDone(now, work.Sequence); err != nil || !step.Work {
		t.Fatalf("no batch follows for the entries that were sent: %+v, %v", step, err)
	}
	exchange(t, leader, follower, now)
	if state, _ := leader.State(); state.StableIndex != last.Index {
		t.Errorf("the leader has written up to %d of %d", state.StableIndex, last.Index)
	}
}
