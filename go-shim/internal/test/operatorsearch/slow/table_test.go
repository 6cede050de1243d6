package slow

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

const hung = 24 * time.Hour

// operation is a row of the table. Its calls run concurrently, and each is a cell of its own.
type operation struct {
	name    string
	hosts   func(*world, *rafttest.Cluster) hosts
	subject uint64 // the server that is slow if one follower is
	isFirst bool   // there is no cluster yet
	calls   []call
}

type call struct {
	name  string
	needs []uint64 // the hosts whose work it waits for, besides any majority
	run   func(*world) error
}

// operations is filled by the files of the two kinds of server.
var operations []operation

type cell struct {
	operation
	part, where string
	by          time.Duration
	isLoaded    bool
	isEarly     bool // the calls begin as soon as a restoring server is elected, before it transfers leadership
}

func (c cell) isSlow(host uint64) bool {
	return c.where == "all" || c.where == "leader" && host == leader || c.where == "follower" && host == c.subject
}

// timeout returns the election timeout. It is the default, except where a longer one saves heartbeats.
func (c cell) timeout() time.Duration {
	if c.by == 10*time.Minute {
		return 30 * time.Second
	}
	return 2 * time.Second
}

// promptly is the time for what waits for no slow part.
func (c cell) promptly() time.Duration { return 12 * c.timeout() }

// recovery returns when the slow part recovers. An operation may need a few slow calls in a row.
func (c cell) recovery() time.Duration {
	switch {
	case c.by == hung:
		return 20 * c.timeout()
	case c.part == "disk":
		return c.by + 5*c.timeout()
	}
	return 8*c.by + c.promptly()
}

// boundToOldLeader are the calls that need the FSM of the first leader even when another server leads.
var boundToOldLeader = []string{
	"Read on the leader", "WaitApplied on the leader", "TakeSnapshot on the leader", "Backup on the leader",
	"Shutdown", "cluster.Shutdown",
}

// limit returns how long a call may take, and why it may wait.
func (c cell) limit(call call) (time.Duration, string) {
	switch {
	case c.where != "all" && !slices.ContainsFunc(call.needs, c.isSlow):
		return c.promptly(), "it needs no slow server"
	case c.isEarly && !slices.Contains(boundToOldLeader, call.name):
		return c.promptly(), "another server can lead"
	case c.by == hung:
		return c.recovery() + c.promptly(), "it needs a part that is hung"
	case c.part == "disk":
		return c.recovery() + c.promptly(), "it needs a server whose disk makes it silent"
	}
	return c.recovery(), "it needs a slow server that makes progress"
}

// result is the outcome of a call.
type result struct {
	Took  time.Duration
	Fault string // what the table does not allow
}

func TestTable(t *testing.T) {
	debug.SetGCPercent(1000)
	for _, c := range cells() {
		by, load := strings.Replace(c.by.String(), hung.String(), "hung", 1), map[bool]string{false: "idle", true: "writes"}[c.isLoaded]
		if c.isEarly {
			load = "handover"
		}
		t.Run(strings.Join([]string{c.name, c.part, by, c.where, load}, "/"), func(t *testing.T) {
			t.Parallel()
			for i, outcome := range runCell(t, c) {
				t.Logf("%s: %v", c.calls[i].name, outcome.Took)
				if outcome.Fault != "" {
					t.Errorf("%s: %s", c.calls[i].name, outcome.Fault)
				}
			}
		})
	}
}

func cells() (all []cell) {
	for _, o := range operations {
		for _, part := range []string{"Apply", "Save", "writer", "Restore", "Sync", "disk"} {
			for _, by := range []time.Duration{10 * time.Second, 10 * time.Minute, hung} {
				for _, where := range []string{"leader", "follower", "all"} {
					all = append(all, cell{o, part, where, by, false, false}, cell{o, part, where, by, true, false})
					if part == "Restore" && where == "leader" && !o.isFirst {
						all = append(all, cell{o, part, where, by, false, true})
					}
				}
			}
		}
	}
	return all
}

func runCell(t *testing.T, c cell) (results []result) {
	root, err := os.MkdirTemp("/dev/shm", "slow") // syncs cost nothing there
	if err != nil {
		root = t.TempDir()
	}
	defer os.RemoveAll(root)
	rafttest.Run(t, int(newcomer), func(servers *rafttest.Cluster) {
		ctx, cancel := context.WithCancel(context.Background())
		w := &world{T: servers.T, cell: c, root: root, ctx: ctx, recovered: make(chan struct{})}
		w.hosts = c.hosts(w, servers)
		defer func() {
			cancel()
			w.tasks.Wait()
			for host := range newcomer {
				w.kill(host + 1)
			}
		}()
		w.prepare()
		results = w.run()
	})
	return results
}

// prepare creates a cluster that has a snapshot, and begins the fault and the load.
func (w *world) prepare() {
	if w.isFirst {
		w.isFaulty.Store(true)
	}
	for host := range bystander {
		w.start(host + 1)
	}
	if !w.isFirst {
		w.hosts.create()
		w.write(5, 8<<10, 10*time.Millisecond)
		time.Sleep(w.timeout() / 2)
		w.isFaulty.Store(true)
	}
	if w.part == "Restore" && !w.isFirst {
		w.restartSlowServers()
	}
	if w.isEarly {
		return
	}
	burst := 5
	if w.isLoaded {
		burst = 40
		w.tasks.Go(func() { w.write(math.MaxInt, 8<<10, w.timeout()/3) })
	}
	w.write(burst, 8<<10, 10*time.Millisecond)
	time.Sleep(time.Second)
}

// restartSlowServers makes the slow servers call Restore. The leader is elected again, because it
// has the longest log and the other two cannot reach each other. If it restarts, so do they, or TCP
// would still deliver its last entry.
func (w *world) restartSlowServers() {
	w.hosts.cut(func(uint64, uint64) bool { return true })
	w.write(1, 8, 0)
	time.Sleep(time.Millisecond)
	for host := range bystander {
		if w.isSlow(host+1) || w.isSlow(leader) {
			w.kill(host + 1)
			w.start(host + 1)
		}
	}
	w.hosts.cut(func(from, to uint64) bool { return from != leader && to != leader })
	for w.isEarly && w.leader() == nil {
		time.Sleep(time.Millisecond) // a transfer takes several round trips of 2 ms
	}
	w.must(w.until(func() bool { return w.leader() != nil }))
	w.hosts.cut(func(uint64, uint64) bool { return false })
	if !w.isEarly {
		time.Sleep(w.timeout()) // a restoring leader transfers leadership at a random time within this one
	}
}

// run makes the calls, lets the slow part recover, and checks the results.
func (w *world) run() []result {
	began, done := time.Now(), make([]chan result, len(w.calls))
	for i, call := range w.calls {
		done[i] = make(chan result, 1)
		w.tasks.Go(func() {
			err := call.run(w)
			outcome := result{Took: time.Since(began)}
			if limit, reason := w.limit(call); err != nil {
				outcome.Fault = fmt.Sprintf("it fails after %v: %v", outcome.Took, err)
			} else if outcome.Took >= limit {
				outcome.Fault = fmt.Sprintf("it takes %v, although %s", outcome.Took, reason)
			}
			done[i] <- outcome
		})
	}
	await := func(limit time.Duration, condition func() bool) bool {
		for end := time.Now().Add(limit); !condition() && time.Now().Before(end); {
			time.Sleep(w.timeout() / 2)
		}
		return condition()
	}
	haveEnded := func() bool { return !slices.ContainsFunc(done, func(c chan result) bool { return len(c) == 0 }) }
	await(w.recovery(), haveEnded)
	w.Log("the slow part recovers")
	close(w.recovered)
	synctest.Wait() // or a server could pass as healthy before it has taken the requests that waited for its disk
	await(w.promptly(), haveEnded)
	await(w.promptly(), func() bool { return w.health() == nil })
	results := make([]result, len(done))
	for i := range done {
		if len(done[i]) == 0 {
			results[i] = result{Took: hung, Fault: fmt.Sprint("it does not finish after the recovery: ", w.health())}
		} else if results[i] = <-done[i]; results[i].Fault == "" && w.health() != nil {
			results[i].Fault = fmt.Sprint("after the recovery: ", w.health())
		}
	}
	return results
}

// health joins the faults and warnings of the running members.
func (w *world) health() (err error) {
	head := w.leader()
	if head == nil {
		return raft.ErrNoLeader
	}
	members, err := head.Members()
	for _, node := range w.running() {
		id := node.State().ID
		if health := node.Health(); health != nil && slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == id }) {
			err = errors.Join(err, fmt.Errorf("server %d: %w", id, health))
		}
	}
	return err
}
