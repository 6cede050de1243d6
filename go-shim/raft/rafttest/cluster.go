package rafttest

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// Cluster is a test cluster: a set of servers on one simulated Network. Only the test's own
// goroutine may start and crash servers or change the fields.
type Cluster struct {
	// T is the test in which the cluster runs. Report failures to it, for example with c.Fatal. Do
	// not use the *testing.T that was passed to Run: the cluster runs under testing/synctest, which
	// creates its own.
	*testing.T
	Network *Network
	// Voters are the IDs of the initial servers, from 1 up.
	Voters []uint64
	// Stores has each server's storage. Replace one to give a stopped server another disk.
	Stores map[uint64]*Storage
	// Nodes holds the running nodes by server ID. Start adds a node, and Crash removes it.
	Nodes map[uint64]*raft.Node
	// New is the function that creates a server's node. The test must set this field before it
	// starts a server, usually to a function that returns
	//
	//	raft.New(config, fsm, c.Stores[config.ID], c.Network.Endpoint(config.ID))
	//
	// Cluster.Start calls the function with a config whose ID, Voters, Seed and Logger are filled
	// in. With Voters set, the members cannot change. To test membership changes, clear
	// config.Voters and call raft.Bootstrap on the storages instead.
	New func(config raft.Config) (*raft.Node, error)

	random *rand.Rand
	logs   logBuffer
}

// Run creates a test cluster with the given number of servers, and calls f with it. No server is
// running yet at that point. When f returns, Run crashes the servers that are still running.
//
// The cluster and f run under testing/synctest, whose simulated clock skips ahead whenever all
// goroutines are blocked. Sleeps and timeouts therefore take no real time.
func Run(t *testing.T, size int, f func(c *Cluster)) {
	t.Helper()
	seed := drawSeed(t)
	defer func() {
		if t.Failed() {
			t.Log(replayHint(t, seed))
		}
	}()
	run(t, size, seed, f)
}

func run(t *testing.T, size int, seed uint64, f func(c *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{
			T: t, Network: NewNetwork(seed), Stores: map[uint64]*Storage{}, Nodes: map[uint64]*raft.Node{},
			random: rand.New(rand.NewPCG(seed, 0)),
		}
		for id := range uint64(max(size, 0)) {
			c.Voters = append(c.Voters, id+1)
			c.Stores[id+1] = &Storage{}
		}
		defer func() {
			for id := range c.Nodes {
				c.Crash(id)
			}
			time.Sleep(time.Minute) // for the timers of the test's own goroutines
			c.Network.inFlight.Wait()
		}()
		f(c)
	})
}

const seedVariable = "RAFTTEST_SEED"

func drawSeed(t *testing.T) uint64 {
	t.Helper()
	text := os.Getenv(seedVariable)
	if text == "" {
		return uint64(rand.Uint32())
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("rafttest: %s is %q: set it to the number that an earlier run printed", seedVariable, text)
	}
	return seed
}

func replayHint(t *testing.T, seed uint64) string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	return fmt.Sprintf("rafttest: replay with %s=%d go test -run '%s'", seedVariable, seed, strings.ReplaceAll(pattern, "'", `'\''`))
}

// Start starts server id from its storage in c.Stores, or from a new, empty storage if there is
// none. If the server is already running, Start crashes it first.
func (c *Cluster) Start(id uint64) {
	c.Helper()
	if c.New == nil {
		c.Fatal("rafttest: set Cluster.New before starting a server")
	}
	c.Crash(id)
	if c.Stores[id] == nil {
		c.Stores[id] = &Storage{}
	}
	logger := slog.New(slog.NewTextHandler(&c.logs, nil))
	node, err := c.New(raft.Config{ID: id, Voters: c.Voters, Seed: c.random.Uint64() | 1, Logger: logger})
	if err != nil {
		c.Fatalf("rafttest: starting server %d: %v", id, err)
	}
	c.Nodes[id] = node
	c.Network.Attach(id, node)
}

// StartAll starts the servers in Voters.
func (c *Cluster) StartAll() {
	c.Helper()
	for _, id := range c.Voters {
		c.Start(id)
	}
}

// Crash stops a server, if it runs. Its storage keeps only what was durable.
func (c *Cluster) Crash(id uint64) {
	node := c.Nodes[id]
	if node == nil {
		return
	}
	c.Network.Attach(id, nil)
	node.Stop()
	if store := c.Stores[id]; store != nil {
		store.Crash()
	}
	node.Close()
	delete(c.Nodes, id)
}

// Until waits until the condition function returns true. If that takes more than a minute on the
// cluster's simulated clock, it fails the test. The first argument describes the condition, for the
// failure message.
func (c *Cluster) Until(what string, condition func() bool) {
	c.Helper()
	if !await(time.Minute, condition) {
		c.Fatalf("rafttest: waited a minute for: %s", what)
	}
}

func await(limit time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if synctest.Wait(); condition() {
			return true
		}
	}
	return false
}

// Leader waits until there is a leader, and returns its node. It ignores the servers whose IDs are
// passed as arguments. If several servers consider themselves leader, it returns the one with the
// highest term.
func (c *Cluster) Leader(except ...uint64) (leader *raft.Node) {
	c.Helper()
	c.Until("a leader", func() bool {
		leader = c.leader(except...)
		return leader != nil
	})
	return leader
}

func (c *Cluster) leader(except ...uint64) (leader *raft.Node) {
	var term uint64
	for id, node := range c.Nodes {
		if state := raft.Internals(node).State(); state.Role == raft.Leader && state.Term > term && !slices.Contains(except, id) {
			leader, term = node, state.Term
		}
	}
	return leader
}

// Logs returns the text that all servers have logged so far. It includes only the nodes that use
// the Config.Logger that the Cluster provided.
func (c *Cluster) Logs() string {
	c.logs.mu.Lock()
	defer c.logs.mu.Unlock()
	return c.logs.text.String()
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}
