// Package rafttest has the tests of the Raft lab, once for the harnesses of all
// years: what they do to the servers, and what they demand of these. How a test
// is called, its title and its number of servers are in package raft (until
// 2024, directory raft; since 2025, directory raft1).
//
// The tests are adapted from MIT 6.824/6.5840: their scenarios, names, parameters
// and printed titles are the course's.
package rafttest

import (
	"sync"
	"testing"
	"time"
)

// ElectionTimeout is generous: how long the tests give servers to settle.
const ElectionTimeout = 1000 * time.Millisecond

// Raft is what the tests ask of a server's Raft.
type Raft interface {
	Start(command interface{}) (index int, term int, leads bool)
	GetState() (term int, leads bool)
}

// Harness is what a year's harness does to the servers.
type Harness interface {
	Raft(i int) Raft // nil while server i is down
	Connected(i int) bool

	Connect(i int)
	Disconnect(i int)
	Crash(i int)
	Restart(i int) // and puts it on the network
	RestartAll()

	// Leave takes server i away, and Return brings it back. Until 2024 it is off
	// the network meanwhile, since 2025 it is down.
	Leave(i int)
	Return(i int)

	SetReliable(reliable bool)
	SetLongReordering(on bool)

	RpcCount(i int) int // RPCs that have reached server i in this life
	BytesTotal() int64  // of all RPCs
	LogSize() int       // of the largest saved Raft state, in bytes

	// Note is for the page that the harness writes about a test, if it does.
	Note(since time.Time, format string, args ...interface{})
	Fatalf(format string, args ...interface{})
}

// Cluster is one test's servers. Its lock is never held while Raft code runs or
// anything waits.
type Cluster struct {
	Harness
	N int // number of servers
	t *testing.T

	logOptional bool // One skips the test if Start is not written yet

	mu       sync.Mutex
	finished bool
	label    string // of the current step
	logs     []*Log // of each server's latest service
	maxIndex int
}

// NewCluster returns n servers, which have applied nothing.
func NewCluster(t *testing.T, n int, harness Harness) *Cluster {
	c := &Cluster{Harness: harness, N: n, t: t, logs: make([]*Log, n)}
	for i := range c.logs {
		c.NewLog(i)
	}
	return c
}

// Finish says that the test is over: who still waits in One is to give up.
func (c *Cluster) Finish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finished = true
}

func (c *Cluster) isFinished() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.finished
}

// onNetwork returns server i's Raft if it is connected, else nil.
func (c *Cluster) onNetwork(i int) Raft {
	if !c.Connected(i) {
		return nil
	}
	return c.Raft(i)
}

// countOnline returns how many servers are up and connected.
func (c *Cluster) countOnline() int {
	online := 0
	for i := 0; i < c.N; i++ {
		if c.onNetwork(i) != nil {
			online++
		}
	}
	return online
}

// only leaves the named servers on the network.
func (c *Cluster) only(servers ...int) {
	for i := 0; i < c.N; i++ {
		c.Disconnect(i)
	}
	for _, i := range servers {
		c.Connect(i)
	}
}

func (c *Cluster) connectAll() { c.forEach(c.Connect) }

func (c *Cluster) forEach(do func(server int)) {
	for server := 0; server < c.N; server++ {
		do(server)
	}
}
