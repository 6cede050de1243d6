package raft_test

import (
	"encoding/json"
	"os"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// checkpointFixture is the storage of a one-server cluster and its ledger. The log begins with a
// checkpoint that has the data of server 1, and has an entry with the data of learner 2.
type checkpointFixture struct {
	Stored   raft.Stored
	Commands []string
	Index    uint64
}

func TestCheckpointAndMemberDataOfVersion1AreRead(t *testing.T) {
	t.Run("v1", func(t *testing.T) { checkCheckpointFixture(t, "v1", false) })
	t.Run("d70c5664", func(t *testing.T) { checkCheckpointFixture(t, "d70c5664", true) })
}

func checkCheckpointFixture(t *testing.T, name string, isDemoted bool) {
	content, err := os.ReadFile("testdata/checkpoint-" + name + ".json")
	var fixture checkpointFixture
	if err != nil || json.Unmarshal(content, &fixture) != nil {
		t.Fatal("the fixture is not readable: ", err)
	}
	runLedgers(t, 1, nil, func(c *ledgers) {
		c.Crash(1)
		s := fixture.Stored
		c.Stores[1], c.fsms[1].durable, c.written = &rafttest.Storage{}, ledgerState{fixture.Commands, fixture.Index}, fixture.Commands
		c.must(c.Stores[1].Save(&raft.Change{
			Term: s.Term, HasVote: s.HasVote, VotedFor: s.VotedFor, Snapshot: s.Snapshot, EntriesFrom: s.Snapshot.Index + 1, Entries: s.Entries,
		}))
		c.Start(1)
		c.write(1, 1)
		c.everyServerHas(raft.Member{ID: 1, Address: "host-1", Data: "in the checkpoint"})
		c.everyServerHas(raft.Member{ID: 2, Address: "host-2", Learner: true, Data: "in the log"})
		if c.Nodes[1].IsDemoted(2) != isDemoted {
			t.Errorf("IsDemoted returns %v", !isDemoted)
		}
	})
}
