package kvraft

// Clients against servers that lose messages, crash and get separated.

import (
	"os"
	"testing"
	"time"

	"6.5840/kvtest"
	"6.5840/rafttest"
)

// electionTimeout is generous: how long the tests give a cluster to settle.
const electionTimeout = 1 * time.Second

// linearizabilityCheckTimeout is how long a history may be looked at.
const linearizabilityCheckTimeout = 1 * time.Second

// partitioner separates the servers into two random sides again and again,
// until stop is closed.
func (cfg *config) partitioner(stop <-chan struct{}) {
	rafttest.Repartition(cfg.n, cfg.partition, stop)
}

// testTitle announces a GenericTest.
func testTitle(part string, nclients int, unreliable, crash, partitions bool, maxraftstate int, randomkeys bool) string {
	title := "Test: "
	if unreliable {
		title += "unreliable net, "
	}
	if crash {
		title += "restarts, "
	}
	if partitions {
		title += "partitions, "
	}
	if maxraftstate != -1 {
		title += "snapshots, "
	}
	if randomkeys {
		title += "random keys, "
	}
	if nclients > 1 {
		title += "many clients"
	} else {
		title += "one client"
	}
	return title + " (" + part + ")"
}

// GenericTest runs clients for three rounds of 5 s. With partitions the servers
// are separated meanwhile, with crash all of them restart after each round. The
// clients of a round end when the servers are well again.
func GenericTest(t *testing.T, part string, nclients int, nservers int, unreliable bool, crash bool, partitions bool, maxraftstate int, randomkeys bool) {
	if randomkeys && os.Getenv("PONTOON_COMPLETE_CHECKS") != "" { // each further client of a key multiplies the check's time
		nclients = min(nclients, 8)
	}
	cfg := make_config(t, nservers, unreliable, maxraftstate)
	defer cfg.cleanup()
	cfg.begin(testTitle(part, nclients, unreliable, crash, partitions, maxraftstate, randomkeys))
	h := kvtest.NewHistory(t, &cfg.ops)
	auditor := h.Client(cfg.makeClient(cfg.All()))

	for round := 0; round < 3; round++ {
		stop := make(chan struct{})
		outcomes := make([]chan kvtest.Outcome, nclients)
		for i := range outcomes {
			outcomes[i] = make(chan kvtest.Outcome, 1)
			go func(i int, c *kvtest.Client) {
				outcomes[i] <- c.Run(i, nclients, randomkeys, stop)
			}(i, h.Client(cfg.makeClient(cfg.All())))
		}

		if partitions {
			time.Sleep(1 * time.Second) // without any, to begin with
		}
		partitioned := make(chan struct{})
		go func() {
			defer close(partitioned)
			if partitions {
				cfg.partitioner(stop)
			}
		}()
		time.Sleep(5 * time.Second)
		close(stop)

		<-partitioned
		if partitions {
			cfg.ConnectAll()
			time.Sleep(electionTimeout)
		}
		if crash {
			cfg.restartAll()
		}
		for i := range outcomes {
			auditor.Audit(i, <-outcomes[i], randomkeys)
		}
		cfg.checkSizes()
	}

	h.CheckLinearizable(linearizabilityCheckTimeout)
	cfg.end()
}

// restartAll shuts every server down, and only then brings the first one back.
func (cfg *config) restartAll() {
	for i := 0; i < cfg.n; i++ {
		cfg.ShutdownServer(i)
	}
	// Long enough for whatever the old servers had sent to be gone.
	time.Sleep(electionTimeout)
	for i := 0; i < cfg.n; i++ {
		cfg.StartServer(i)
	}
	cfg.ConnectAll()
}

// checkSizes demands that Raft states are kept small where servers take
// snapshots, and that there are none where they do not.
func (cfg *config) checkSizes() {
	cfg.t.Helper()
	if size, limit := cfg.LogSize(), 8*cfg.maxraftstate; cfg.maxraftstate > 0 && size > limit {
		cfg.t.Fatalf("a Raft state of %d bytes is too large; the limit is %d", size, limit)
	}
	if size := cfg.SnapshotSize(); cfg.maxraftstate < 0 && size > 0 {
		cfg.t.Fatalf("there is a snapshot of %d bytes, but maxraftstate is %d", size, cfg.maxraftstate)
	}
}

// testSpeed times a thousand operations one after another.
func testSpeed(t *testing.T, part string, maxraftstate int) {
	const servers = 3
	const operations = 1000
	// Three for each heartbeat, if there are ten of these a second.
	const limit = operations * 100 * time.Millisecond / 3
	cfg := make_config(t, servers, false, maxraftstate)
	defer cfg.cleanup()
	c := kvtest.NewHistory(t, &cfg.ops).Client(cfg.makeClient(cfg.All()))

	cfg.begin("Test: ops complete fast enough (" + part + ")")
	c.Get("x") // so that the first election does not count

	c.Paused = 0
	begun := time.Now()
	for j := 0; j < operations; j++ {
		c.Append("x", kvtest.Value(0, j))
	}
	took := time.Since(begun) - c.Paused

	if wrong := kvtest.WrongAppends(c.Get("x"), 0, operations); wrong != "" {
		t.Fatal(wrong)
	}
	if took > limit {
		t.Fatalf("%d operations took %v; the limit is %v", operations, took, limit)
	}
	cfg.end()
}
