package raft_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// ledgerOperation is a write of a unique command, or a read. The ledger is append-only, so the
// position of a write and the length that a read sees determine the only possible linearization.
type ledgerOperation struct {
	command    string // empty for a read
	position   int
	err        error
	begin, end int64 // on a logical clock
}

func checkLedgerHistory(t *testing.T, history []ledgerOperation, final []string) {
	positions := map[string]int{}
	for i, command := range final {
		if positions[command] > 0 {
			t.Errorf("%s is applied twice", command)
		}
		positions[command] = i + 1
	}
	isNotApplied := func(err error) bool {
		return slices.ContainsFunc([]error{raft.ErrNotLeader, raft.ErrOverloaded, raft.ErrSuperseded}, func(e error) bool { return errors.Is(err, e) })
	}
	for _, o := range history {
		switch position := positions[o.command]; {
		case o.command == "":
		case o.err == nil && position != o.position, isNotApplied(o.err) && position > 0:
			t.Errorf("%s is at position %d, and Propose returned %d, %v", o.command, position, o.position, o.err)
		}
	}
	for _, a := range history {
		for _, b := range history {
			if a.err != nil || a.end > b.begin {
				continue
			}
			if later := positions[b.command]; later > 0 && later <= a.position || b.command == "" && b.err == nil && b.position < a.position {
				t.Fatalf("%+v has ended before %+v", a, b)
			}
		}
	}
}

// Clients use any server, while messages are lost, duplicated and reordered, and servers crash.
// Servers are reported as down, whether they are or not.
func TestForwardingToDurableFSMsIsLinearizable(t *testing.T) {
	var hasLeases bool
	configure := func(config *raft.Config) {
		config.ElectionTimeoutMin, config.ElectionTimeoutMax, config.HeartbeatInterval = 200*time.Millisecond, 400*time.Millisecond, 50*time.Millisecond
		config.MaxBacklogBytes, config.ReadLease = 200, hasLeases
	}
	for run, size := range []int{3, 5, 3} {
		hasLeases = run == 2
		runLedgers(t, size, configure, func(c *ledgers) {
			var mu sync.Mutex // guards history
			var history []ledgerOperation
			var clock atomic.Int64
			var clients sync.WaitGroup
			end := time.Now().Add(20 * time.Second)
			pick := func() uint64 { return rand.Uint64N(uint64(size)) + 1 }
			nodes := make([]atomic.Pointer[raft.Node], size+1)
			for id, node := range c.Nodes {
				nodes[id].Store(node)
			}
			for client := range 8 {
				clients.Go(func() {
					for count := 0; time.Now().Before(end); count++ {
						id := pick()
						node := nodes[id].Load()
						ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+rand.IntN(40))*time.Duration(1+rand.IntN(50))*time.Millisecond)
						o := ledgerOperation{begin: clock.Add(1)}
						if count%4 == 0 {
							o.err = node.Read(ctx)
							if o.position = len(c.fsms[id].commands()); errors.Is(node.Health(), raft.ErrClosed) {
								o.err = raft.ErrClosed // the ledger may belong to the next node already
							}
						} else {
							var result raft.Result
							o.command = fmt.Sprint(client, ".", count)
							result, o.err = node.Propose(ctx, []byte(o.command))
							o.position, _ = result.Value.(int)
						}
						o.end = clock.Add(1)
						cancel()
						mu.Lock()
						history = append(history, o)
						mu.Unlock()
						time.Sleep(time.Duration(rand.IntN(20)) * time.Millisecond)
					}
				})
			}
			c.Network.SetLinks(rafttest.Link{Loss: 0.03, Duplication: 0.3, Delay: time.Millisecond, Jitter: 15 * time.Millisecond})
			for time.Now().Before(end) {
				victim := pick()
				switch rand.IntN(4) {
				case 0:
					c.Start(victim)
					nodes[victim].Store(c.Nodes[victim])
				case 1:
					c.Network.Partition(victim)
				case 2:
					c.Network.Partition()
					c.Leader().TransferLeadership(context.Background(), victim)
				default:
					c.Network.Partition()
				}
				for _, node := range c.Nodes {
					node.ReportDown(victim)
				}
				time.Sleep(time.Duration(rand.IntN(1000)) * time.Millisecond)
			}
			clients.Wait()
			c.Network.Partition()
			c.Network.SetLinks(rafttest.Link{Delay: time.Millisecond})
			time.Sleep(10 * time.Second)
			c.written = c.fsms[c.Leader().State().ID].commands()
			c.agree()
			if checkLedgerHistory(c.T, history, c.written); len(c.written) < 100 {
				c.Errorf("only %d commands were committed", len(c.written))
			}
		})
	}
}
