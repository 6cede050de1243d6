package raft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// nodeSetup is a combination of parts that raft.New accepts.
type nodeSetup struct {
	fsm            string // the interface that the state machine implements
	hasSnapshotDir bool
	embedsStorage  bool // the node then keeps its whole log in memory
	wrapsStorage   bool // it also cannot tell that the storage is a Group
	config         raft.Config
}

// checkedWrapper has all exported methods of a Group without embedding it.
type checkedWrapper struct {
	raft.Storage
	group *storage.Group
}

func (w checkedWrapper) CheckFiles() error { return w.group.CheckFiles() }

func nodeSetups() map[string]nodeSetup {
	setups := map[string]nodeSetup{
		"fixed voters":                     {fsm: "FSM", config: raft.Config{Voters: []uint64{1, 2, 3}}},
		"wrapped storage":                  {fsm: "FSM", wrapsStorage: true},
		"embedded storage":                 {fsm: "FSM", embedsStorage: true},
		"embedded storage and SnapshotDir": {fsm: "DurableFSM", hasSnapshotDir: true, embedsStorage: true},
	}
	for _, s := range []nodeSetup{{fsm: "FSM"}, {fsm: "Saver"}, {fsm: "Saver", hasSnapshotDir: true}, {fsm: "DurableFSM", hasSnapshotDir: true}} {
		for _, s.config = range []raft.Config{{}, {ForwardProposals: true}, {ReadLease: true}, {ForwardProposals: true, ReadLease: true}} {
			setups[fmt.Sprintf("%s, SnapshotDir %t, forwarding %t, leases %t", s.fsm, s.hasSnapshotDir, s.config.ForwardProposals, s.config.ReadLease)] = s
		}
	}
	return setups
}

// nodeCalls calls each method of Node that leaves it running. The server other is another voter.
func nodeCalls(ctx context.Context, n *raft.Node, other uint64) map[string]func() {
	self, absent := n.State(), raft.Member{ID: 9, Address: "absent", Learner: true}
	return map[string]func(){
		"AddJoiningServer":  func() { n.AddJoiningServer(ctx, absent) },
		"AddServer":         func() { n.AddServer(ctx, absent) },
		"Backup":            func() { n.Backup(ctx, io.Discard) },
		"DemoteServer":      func() { n.DemoteServer(ctx, absent.ID) },
		"Done":              func() { n.Done() },
		"Err":               func() { n.Err() },
		"ForceRemoveServer": func() { n.ForceRemoveServer(ctx, absent.ID) },
		"Handle":            func() { n.Handle([]byte("invalid")) },
		"Health":            func() { n.Health() },
		"Identity":          func() { n.Identity() },
		"IsDemoted":         func() { n.IsDemoted(other) },
		"Join":              func() { n.Join(ctx, voter(self.ID), voter(other)) },
		"Members":           func() { n.Members() },
		"OpenSnapshot":      func() { n.OpenSnapshot("absent", 0) },
		"Propose":           func() { n.Propose(ctx, []byte("one")) },
		"ProposeAll":        func() { n.ProposeAll(ctx, [][]byte{[]byte("two"), []byte("three")}) },
		"Read":              func() { n.Read(ctx) },
		"RemoveServer":      func() { n.RemoveServer(ctx, absent.ID) },
		"ReplaceServer":     func() { n.ReplaceServer(ctx, absent.ID+1, absent) },
		"ReportDown":        func() { n.ReportDown(other) },
		"Rescue":            func() { n.Rescue(ctx, io.Discard) },
		"SetMemberData":     func() { n.SetMemberData(ctx, other, "data") },
		"Snapshot":          func() { n.Snapshot(self.AppliedIndex, make([]byte, 8)) },
		"Start":             func() { n.Start([]byte("four")) },
		"State":             func() { n.State() },
		"Stats":             func() { n.Stats() },
		"Subscribe":         func() { n.Subscribe(ctx) },
		"TakeSnapshot":      func() { n.TakeSnapshot(ctx) },
		"WaitApplied":       func() { n.WaitApplied(ctx, self.AppliedIndex+1) },

		"TransferLeadership": func() { n.TransferLeadership(ctx, other) },
	}
}

// stoppingCalls calls the other methods.
func stoppingCalls(n *raft.Node) map[string]func() {
	return map[string]func(){"Shutdown": func() { n.Shutdown(context.Background()) }, "Stop": n.Stop, "Close": func() { n.Close() }}
}

func TestLostLogTableCallsEveryMethod(t *testing.T) {
	runBulk(t, bulkOptions{}, func(c *bulk) {
		calls := nodeCalls(c.Context(), c.Nodes[1], 2)
		maps.Copy(calls, stoppingCalls(c.Nodes[1]))
		node := reflect.TypeFor[*raft.Node]()
		for method := range node.Methods() {
			if name := method.Name; calls[name] == nil && name != "ScaleSnapshotTrigger" { // only tests have that one
				c.Errorf("the table lacks Node.%s", name)
			}
		}
	})
}

func TestLostLogGivesAnErrorInEverySetup(t *testing.T) {
	for name, setup := range nodeSetups() {
		for _, accident := range []string{"moved and put back", "deleted"} {
			for _, victims := range []string{"leader", "follower", "all"} {
				t.Run(fmt.Sprintf("%s/%s on %s", name, accident, victims), func(t *testing.T) {
					t.Parallel()
					rafttest.Run(t, 3, func(c *rafttest.Cluster) { setup.start(c).checkLostLog(accident, victims) })
				})
			}
		}
	}
}

// start starts a cluster whose logs are real files, and commits a command.
func (s nodeSetup) start(servers *rafttest.Cluster) *bulk {
	c := &bulk{Cluster: servers, isOnDisk: true, logs: map[uint64]raft.Storage{}, logDirs: map[uint64]string{}}
	c.New = func(given raft.Config) (*raft.Node, error) {
		id, config, state := given.ID, s.config, &bulkState{}
		config.ID, config.Seed, config.Logger = id, given.Seed, given.Logger
		if s.hasSnapshotDir {
			config.SnapshotDir = c.TempDir()
		}
		c.openLog(id)
		log := c.log(id)
		if s.embedsStorage {
			log = struct{ *storage.Group }{log.(*storage.Group)}
		}
		if s.wrapsStorage {
			log = checkedWrapper{log, log.(*storage.Group)}
		}
		var transport raft.Transport = c.Network.Endpoint(id) // it has no addresses
		if len(config.Voters) == 0 {
			transport = c.Network.AddressedEndpoint(id)
			c.must(raft.Bootstrap(log, voter(1), voter(2), voter(3)))
		}
		fsms := map[string]raft.FSM{"FSM": struct{ raft.FSM }{state}, "Saver": state, "DurableFSM": durableBulk{state}}
		return raft.New(config, fsms[s.fsm], log, transport)
	}
	c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
	c.StartAll()
	c.commitEverywhere()
	return c
}

// commitEverywhere waits until all servers are healthy, and until they have applied a new command.
func (c *bulk) commitEverywhere() {
	c.Helper()
	c.Until("healthy servers", func() bool {
		return !slices.ContainsFunc(c.Voters, func(id uint64) bool { return c.Nodes[id].Health() != nil })
	})
	result, err := c.Leader().Propose(c.Context(), []byte("command"))
	c.must(err)
	for _, id := range c.Voters {
		c.Until("the command is applied", func() bool { return c.Nodes[id].State().AppliedIndex >= result.Index })
	}
}

func (c *bulk) checkLostLog(accident, victims string) {
	leader, follower, _ := c.roles()
	ids := map[string][]uint64{"leader": {leader}, "follower": {follower}, "all": c.Voters}[victims]
	for _, id := range ids {
		if accident == "deleted" {
			c.must(os.RemoveAll(c.logDirs[id]))
		} else {
			c.must(os.Rename(c.logDirs[id], c.logDirs[id]+".moved"))
		}
	}
	c.callEveryMethod() // before the servers have noticed
	for _, id := range ids {
		_, err := c.Nodes[id].Propose(c.Context(), []byte("command"))
		if health := c.Nodes[id].Health(); err == nil || !errors.Is(health, raft.ErrStorage) {
			c.Errorf("on server %d, Propose returns %v, and Health %v", id, err, health)
		}
	}
	c.callEveryMethod()
	if accident != "deleted" {
		for _, id := range ids {
			c.must(os.Rename(c.logDirs[id]+".moved", c.logDirs[id]))
		}
		c.commitEverywhere()
	}
	for _, id := range c.Voters {
		c.must(c.Nodes[id].Err())
		for _, name := range []string{"Shutdown", "Stop", "Close"} {
			c.expectReturns(10*time.Second, map[string]func(){name: stoppingCalls(c.Nodes[id])[name]})
		}
	}
}

// callEveryMethod makes all calls on all servers concurrently. Each must return when its context has ended.
func (c *bulk) callEveryMethod() {
	const limit = 2 * time.Second
	ctx, cancel := context.WithTimeout(c.Context(), limit)
	defer cancel()
	calls := map[string]func(){}
	for _, id := range c.Voters {
		for name, call := range nodeCalls(ctx, c.Nodes[id], id%3+1) {
			calls[fmt.Sprintf("%s on server %d", name, id)] = call
		}
	}
	c.expectReturns(limit+time.Second, calls)
	<-ctx.Done()
}

func (c *bulk) expectReturns(limit time.Duration, calls map[string]func()) {
	var running sync.WaitGroup
	for name, call := range calls {
		running.Go(func() {
			returned := make(chan struct{})
			go func() { call(); close(returned) }()
			select {
			case <-returned:
			case <-time.After(limit):
				c.Errorf("%s has not returned within %v", name, limit)
			}
		})
	}
	running.Wait()
}
