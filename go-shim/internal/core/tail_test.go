package core

import (
	"bytes"
	"testing"
)

// snapshotsForLateFollower lets a follower join after its leader has taken a snapshot, and returns
// how many InstallSnapshot messages it needs to catch up.
func snapshotsForLateFollower(t *testing.T, tailBytes uint) (snapshots int) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	nodes := map[uint64]*Node{}
	for id := uint64(1); id <= 3; id++ {
		n, err := Make(Config{ID: id, Voters: []uint64{1, 2, 3}, Seed: id, LogTailBytes: tailBytes}, &Stored{}, 0)
		must(n, err)
		t.Cleanup(n.Free)
		nodes[id] = n
	}
	// run advances only node 1's timer, and delivers messages to the nodes up to reachable.
	var now uint64
	run := func(reachable uint64) {
		for end := now + 3000; now < end; now += 10 {
			must(nodes[1].Tick(now))
			for id := uint64(1); id <= 3; id++ {
				work, err := nodes[id].Work(now)
				if err == ErrNoWork {
					continue
				}
				must(work, err)
				for _, messages := range [][]Message{work.Early, work.Messages} {
					for _, m := range messages {
						if m.To > reachable {
							continue
						}
						if m.Kind == InstallSnapshot {
							snapshots++
						}
						must(nodes[m.To].Receive(now, m.Ticket, bytes.Clone(m.Data)))
					}
				}
				must(nodes[id].WorkDone(now, work.Sequence))
			}
		}
	}
	run(2)
	_, _, err := nodes[1].Start(now, []byte("command"))
	must(nil, err)
	run(2)
	must(nodes[1].Apply(1 << 10))
	nodes[1].ApplyDone()
	must(nodes[1].Snapshot(now, 1, []byte("state")))
	run(3)
	if state, err := nodes[3].State(); err != nil || state.CommitIndex != 1 {
		t.Fatalf("the follower did not catch up: %+v, %v", state, err)
	}
	return snapshots
}

func TestLogTailSavesSnapshotTransfer(t *testing.T) {
	if with, without := snapshotsForLateFollower(t, 100), snapshotsForLateFollower(t, 0); with != 0 || without == 0 {
		t.Errorf("%d snapshot messages with a tail, %d without", with, without)
	}
}
