package rsm_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// counter adds up what it is told; the answer is the sum.
type counter struct{ sum uint64 }

func (c *counter) Apply(command []byte) []byte {
	n, _ := binary.Uvarint(command)
	c.sum += n
	return binary.AppendUvarint(nil, c.sum)
}

func (c *counter) Snapshot() []byte { return binary.AppendUvarint(nil, c.sum) }

func (c *counter) Restore(snapshot []byte) error {
	sum, used := binary.Uvarint(snapshot)
	if used <= 0 {
		return errors.New("no number")
	}
	c.sum = sum
	return nil
}

// cluster is three servers that count.
type cluster struct {
	*rafttest.Cluster
	replicas map[uint64]*rsm.RSM
}

const limit = 1000 // bytes of state

func run(t *testing.T, isLossy bool, f func(c *cluster)) {
	rafttest.Run(t, 3, func(servers *rafttest.Cluster) {
		c := &cluster{servers, map[uint64]*rsm.RSM{}}
		if isLossy {
			c.Network.SetLinks(rafttest.Link{Loss: 0.1, Duplication: 0.1, Jitter: 30 * time.Millisecond})
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			id := config.ID
			r, node, err := rsm.Start(rsm.Config{
				Raft: config, Machine: &counter{}, Storage: c.Stores[id], Transport: c.Network.Endpoint(id), MaxStateBytes: limit,
			})
			c.replicas[id] = r
			return node, err
		}
		c.StartAll()
		f(c)
	})
}

// insist repeats a call at all servers until one of them answers.
func (c *cluster) insist(f func(ctx context.Context, r *rsm.RSM) error) {
	for id := uint64(1); ; id = id%3 + 1 {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		err := f(ctx, c.replicas[id])
		cancel()
		if err == nil {
			return
		}
		for _, not := range []error{rsm.ErrNoSession, rsm.ErrOutdated} {
			if errors.Is(err, not) {
				c.Errorf("server %d: %v", id, err)
				return
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (c *cluster) open() (client uint64) {
	c.insist(func(ctx context.Context, r *rsm.RSM) (err error) {
		client, err = r.Open(ctx)
		return err
	})
	return client
}

func (c *cluster) add(client, serial, n uint64) (sum uint64) {
	c.insist(func(ctx context.Context, r *rsm.RSM) error {
		answer, err := r.SubmitOnce(ctx, client, serial, binary.AppendUvarint(nil, n))
		sum, _ = binary.Uvarint(answer)
		return err
	})
	return sum
}

func (c *cluster) read() (sum uint64) {
	c.insist(func(ctx context.Context, r *rsm.RSM) error {
		answer, err := r.Submit(ctx, []byte{0})
		sum, _ = binary.Uvarint(answer)
		return err
	})
	return sum
}

func TestCommandsAreExecutedOnce(t *testing.T) {
	for _, lossy := range []bool{false, true} {
		t.Run(fmt.Sprint("lossy=", lossy), func(t *testing.T) {
			run(t, lossy, func(c *cluster) {
				const clients, commands = 4, 40
				var wg sync.WaitGroup
				for range clients {
					wg.Go(func() {
						client := c.open()
						before := uint64(0)
						for serial := uint64(1); serial <= commands; serial++ {
							sum := c.add(client, serial, 1)
							if again := c.add(client, serial, 1); again != sum || sum <= before {
								c.Errorf("%d after %d, and %d when repeated", sum, before, again)
							}
							before = sum
							time.Sleep(20 * time.Millisecond)
						}
					})
				}
				stop := make(chan struct{})
				var faults sync.WaitGroup
				faults.Go(func() { c.disturb(stop) })
				wg.Wait()
				close(stop)
				faults.Wait()
				if sum := c.read(); sum != clients*commands {
					c.Errorf("the sum is %d, want %d", sum, clients*commands)
				}
				for id, node := range c.Nodes {
					if size := node.State().StateBytes; size > limit {
						c.Errorf("server %d: %d bytes of state", id, size)
					}
				}
			})
		})
	}
}

// disturb isolates one server after the other, each for a while.
func (c *cluster) disturb(stop <-chan struct{}) {
	for id := uint64(1); ; id = id%3 + 1 {
		c.Network.Isolate(id, true)
		time.Sleep(3 * time.Second)
		c.Network.Isolate(id, false)
		select {
		case <-time.After(3 * time.Second):
		case <-stop:
			return
		}
	}
}

func TestRestart(t *testing.T) {
	run(t, false, func(c *cluster) {
		client := c.open()
		for serial := uint64(1); serial <= 200; serial++ {
			c.add(client, serial, serial)
		}
		for id := range c.Stores {
			c.Crash(id)
		}
		for id := range c.Stores {
			c.Start(id)
		}
		if c.read() != 20100 {
			c.Errorf("the sum is %d after a restart", c.read())
		}
		if sum := c.add(client, 200, 200); sum != 20100 {
			c.Errorf("a repeated command after a restart: %d", sum)
		}
		if sum := c.add(client, 201, 1); sum != 20101 {
			c.Errorf("the next command after a restart: %d", sum)
		}
	})
}

func TestErrorsOfTheNode(t *testing.T) {
	run(t, false, func(c *cluster) {
		c.read()
		c.Until("two servers point at the leader", func() bool {
			refused := 0
			for _, r := range c.replicas {
				_, err := r.Submit(context.Background(), []byte{0})
				var notLeader *raft.NotLeaderError
				if errors.As(err, &notLeader) && notLeader.Known {
					refused++
				}
			}
			return refused == 2
		})
		// A node that dies ends the calls that wait.
		fire := errors.New("fire")
		leader := c.Leader()
		id := leader.State().ID
		c.Network.Isolate(id, true) // or the followers may commit the command first
		c.Stores[id].Fail(fire)
		if _, err := c.replicas[id].Submit(context.Background(), []byte{0}); !errors.Is(err, fire) || !errors.Is(leader.Close(), fire) {
			c.Errorf("Submit with a storage that fails: %v", err)
		}
	})
}

func TestBadConfigurations(t *testing.T) {
	good := rsm.Config{
		Raft: raft.Config{ID: 1, Voters: []uint64{1}}, Machine: &counter{},
		Storage: &storage.Memory{}, Transport: new(transport.Network).Endpoint(1),
	}
	for _, c := range []struct {
		change func(c *rsm.Config)
		err    error
	}{
		{func(c *rsm.Config) { c.Machine = nil }, rsm.ErrConfig},
		{func(c *rsm.Config) { c.MaxSessions = -1 }, rsm.ErrConfig},
		{func(c *rsm.Config) { c.Storage = nil }, raft.ErrConfig},
		{func(c *rsm.Config) { c.Raft.Voters = nil }, raft.ErrConfig},
	} {
		bad := good
		c.change(&bad)
		if r, _, err := rsm.Start(bad); r != nil || !errors.Is(err, c.err) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
	if _, err := rsm.New(nil, rsm.Config{}); !errors.Is(err, rsm.ErrConfig) {
		t.Errorf("New without a machine: %v", err)
	}
}
