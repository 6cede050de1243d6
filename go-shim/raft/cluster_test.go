package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// journal is an FSM whose state is the sequence of its commands.
type journal struct {
	mu       sync.Mutex
	commands []string
	restored int
	stopped  int
	after    func(j *journal, entry raft.Entry) // called at the end of Apply
}

func (j *journal) Apply(entry raft.Entry) any {
	j.mu.Lock()
	j.commands = append(j.commands, string(entry.Command))
	count := len(j.commands)
	j.mu.Unlock()
	if j.after != nil {
		j.after(j, entry)
	}
	return count
}

func (j *journal) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.restored++
	j.commands = strings.Split(string(data), " ")
	return nil
}

func (j *journal) Stopped() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stopped++
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.commands, " ")
}

// logBuffer collects the output of concurrent loggers.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// cluster is one whose servers keep a journal.
type cluster struct {
	*rafttest.Cluster
	fsms  map[uint64]*journal
	after func(node *raft.Node, j *journal, entry raft.Entry)
	logs  logBuffer
}

// run calls f with a started cluster.
func run(t *testing.T, size int, f func(c *cluster)) {
	runWith(t, size, nil, f)
}

// runWith is run with a function that is called at the end of each Apply.
func runWith(t *testing.T, size int, after func(node *raft.Node, j *journal, entry raft.Entry), f func(c *cluster)) {
	rafttest.Run(t, size, func(servers *rafttest.Cluster) {
		c := &cluster{Cluster: servers, fsms: map[uint64]*journal{}, after: after}
		c.New = c.journaled
		c.StartAll()
		f(c)
	})
}

func (c *cluster) journaled(config raft.Config) (*raft.Node, error) {
	fsm := &journal{}
	ready := make(chan *raft.Node, 1)
	if c.after != nil {
		node := sync.OnceValue(func() *raft.Node { return <-ready })
		fsm.after = func(j *journal, entry raft.Entry) { c.after(node(), j, entry) }
	}
	config.Logger = slog.New(slog.NewTextHandler(&c.logs, nil))
	node, err := raft.New(config, fsm, c.Stores[config.ID], c.Network.Endpoint(config.ID))
	ready <- node
	c.fsms[config.ID] = fsm
	return node, err
}

// propose commits a command at whoever leads.
func (c *cluster) propose(command string, except ...uint64) raft.Result {
	c.Helper()
	for {
		result, err := c.Leader(except...).Propose(context.Background(), []byte(command))
		if err == nil {
			return result
		}
		if !errors.Is(err, raft.ErrNotLeader) {
			c.Fatalf("propose %q: %v", command, err)
		}
		time.Sleep(time.Millisecond) // a leader may refuse for a while: a transfer has to end first
	}
}

// agree waits until the servers have applied exactly these commands.
func (c *cluster) agree(want string, ids ...uint64) {
	c.Helper()
	if len(ids) == 0 {
		ids = c.Voters
	}
	for _, id := range ids {
		c.Until(fmt.Sprintf("server %d at %q", id, want), func() bool { return c.fsms[id].String() == want })
	}
}

func (c *cluster) id(node *raft.Node) uint64 { return node.State().ID }

// other is a server that is not this one.
func (c *cluster) other(node *raft.Node) uint64 { return c.id(node)%uint64(len(c.Voters)) + 1 }

func TestElectAndAgree(t *testing.T) {
	run(t, 3, func(c *cluster) {
		leader := c.Leader()
		for i := 1; i <= 3; i++ {
			result, err := leader.Propose(context.Background(), fmt.Append(nil, "c", i))
			if err != nil || result.Value != i || result.Term != leader.State().Term {
				t.Fatalf("command %d: %+v, %v", i, result, err)
			}
		}
		c.agree("c1 c2 c3")
		index, term, err := leader.Start([]byte("c4"))
		if err != nil || index != 5 || term != leader.State().Term { // index 1 is the term's no-op
			t.Fatalf("Start: %d, %d, %v", index, term, err)
		}
		c.agree("c1 c2 c3 c4")
		leaders := 0
		for _, node := range c.Nodes {
			if state := node.State(); state.Role == raft.Leader {
				leaders++
			} else if _, _, err := node.Start(nil); !errors.Is(err, raft.ErrNotLeader) {
				t.Errorf("Start on a follower: %v", err)
			} else if hint := new(raft.NotLeaderError); !errors.As(err, &hint) || !hint.Known || hint.Leader != c.id(leader) || hint.Term != state.Term {
				t.Errorf("a follower points at %+v, the leader is %d", hint, c.id(leader))
			}
		}
		if leaders != 1 {
			t.Errorf("%d leaders", leaders)
		}
	})
}

func TestServersComeBack(t *testing.T) {
	run(t, 3, func(c *cluster) {
		c.propose("a")
		victim := c.other(c.Leader())
		c.Crash(victim)
		c.propose("b")
		c.Start(victim)
		c.agree("a b")
		c.Crash(c.id(c.Leader()))
		c.propose("c")
		for id := range c.Nodes {
			c.Crash(id)
		}
		c.StartAll()
		c.propose("d")
		c.agree("a b c d")
	})
}

func TestSnapshots(t *testing.T) {
	snapshot := func(node *raft.Node, j *journal, entry raft.Entry) {
		if entry.Index%5 == 0 {
			if err := node.Snapshot(entry.Index, []byte(j.String())); err != nil {
				t.Errorf("Snapshot(%d): %v", entry.Index, err)
			}
		}
	}
	runWith(t, 3, snapshot, func(c *cluster) {
		c.propose("0")
		want := []string{"0"}
		slow := c.other(c.Leader())
		c.Network.Isolate(slow, true)
		for i := 1; i < 30; i++ {
			want = append(want, fmt.Sprint(i))
			c.propose(fmt.Sprint(i), slow)
		}
		c.Network.Isolate(slow, false)
		c.agree(strings.Join(want, " "))
		if c.fsms[slow].restored == 0 {
			t.Error("the server that was cut off was not given a snapshot")
		}
		for _, id := range c.Voters {
			c.Crash(id)
			c.Start(id)
			synctest.Wait()
			if c.fsms[id].restored != 1 || len(c.fsms[id].String()) == 0 {
				t.Errorf("server %d did not restore its snapshot: %q", id, c.fsms[id])
			}
		}
		c.propose("end")
		c.agree(strings.Join(append(want, "end"), " "))
		leader := c.Leader()
		state := leader.State()
		for _, index := range []uint64{0, state.SnapshotIndex, state.AppliedIndex + 1} {
			if err := leader.Snapshot(index, nil); !errors.Is(err, raft.ErrOutOfRange) {
				t.Errorf("Snapshot(%d) between %d and %d: %v", index, state.SnapshotIndex, state.AppliedIndex, err)
			}
		}
	})
}
