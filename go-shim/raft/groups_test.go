package raft_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

var groupSeeds = flag.Uint64("group-seeds", 1, "the number of runs of TestGroupsShareDiskAndTransportUnderFaults")

const sharingGroups = 3

// groupHost is a process whose groups share a disk and a transport.
type groupHost struct {
	*testing.T
	id       uint64
	dir      string
	network  *simnet.Network
	disk     *storage.Disk
	tcp      *transport.TCP
	replicas [sharingGroups]atomic.Pointer[groupReplica]
}

type groupReplica struct {
	*raft.Node
	fsm *saver
}

func (h *groupHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *groupHost) start() {
	listener, err := h.network.Listen(fmt.Sprint(h.id, ":1"))
	h.must(err)
	h.tcp, err = transport.Listen(transport.Options{ID: h.id, Listener: listener, InsecurePlainText: true, Logger: slog.New(slog.DiscardHandler)})
	h.must(err)
	h.disk, err = storage.Open(filepath.Join(h.dir, "log"))
	h.must(err)
	for group := range uint64(sharingGroups) {
		h.startGroup(group)
	}
}

func (h *groupHost) startGroup(group uint64) {
	config := raft.Config{
		ID: h.id, Voters: []uint64{1, 2, 3}, ForwardProposals: true, ReadLease: group == 0, Logger: slog.New(slog.DiscardHandler),
		SnapshotDir: filepath.Join(h.dir, fmt.Sprint(group)), SnapshotBytes: 500,
	}
	link, fsm := h.tcp.Group(group), &saver{id: h.id}
	for _, id := range config.Voters {
		link.SetAddress(id, fmt.Sprint(id, ":1"))
	}
	node, err := raft.New(config, fsm, h.disk.Group(group), link)
	h.must(err)
	link.Serve(node)
	h.replicas[group].Store(&groupReplica{node, fsm})
}

func (h *groupHost) stop() {
	h.tcp.Close()
	for group := range h.replicas {
		h.must(h.replicas[group].Load().Close())
	}
	h.must(h.disk.Close())
}

// groupClient knows the outcomes of its commands in one group.
type groupClient struct {
	*testing.T
	group     int
	positions map[string]int // in the journal, from 1; 0 for a command that must never be committed
}

func (c *groupClient) write(r *groupReplica, command string) {
	ctx, cancel := context.WithTimeout(c.Context(), 500*time.Millisecond)
	defer cancel()
	result, err := r.Propose(ctx, []byte(command))
	if err == nil {
		c.positions[command] = result.Value.(int)
	} else if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrSuperseded) {
		c.positions[command] = 0
	}
}

func (c *groupClient) read(r *groupReplica, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(c.Context(), timeout)
	defer cancel()
	if err := r.Read(ctx); err != nil {
		return err
	}
	found := map[string]int{}
	for i, command := range strings.Fields(r.fsm.String()) {
		if found[command] != 0 || !strings.HasPrefix(command, fmt.Sprint(c.group, "/")) {
			c.Errorf("group %d has the repeated or foreign command %s", c.group, command)
		}
		found[command] = i + 1
	}
	for command, position := range c.positions {
		if found[command] != position {
			c.Errorf("server %d has command %s at position %d, want %d", r.fsm.id, command, found[command], position)
		}
	}
	return nil
}

// run writes and reads on random hosts until the faults end, and then reads on all.
func (c *groupClient) run(faults context.Context, hosts []*groupHost, name uint64) {
	random := rand.New(rand.NewPCG(name, 1))
	anyReplica := func() *groupReplica { return hosts[random.IntN(len(hosts))].replicas[c.group].Load() }
	for n := 0; faults.Err() == nil; n++ {
		c.write(anyReplica(), fmt.Sprintf("%d/%d/%d", c.group, name, n))
		_ = c.read(anyReplica(), 100*time.Millisecond) // it may time out during a fault
		time.Sleep(500 * time.Millisecond)
	}
	for _, h := range hosts {
		if err := c.read(h.replicas[c.group].Load(), time.Minute); err != nil {
			c.Errorf("group %d on server %d after the faults: %v", c.group, h.id, err)
		}
	}
	if len(c.positions) == 0 {
		c.Errorf("no command of group %d had a known outcome", c.group)
	}
}

func TestGroupsShareDiskAndTransportUnderFaults(t *testing.T) {
	for seed := range *groupSeeds {
		synctest.Test(t, func(t *testing.T) { runGroupsUnderFaults(t, seed) })
	}
}

func runGroupsUnderFaults(t *testing.T, seed uint64) {
	defer time.Sleep(time.Minute) // the last packets arrive
	var isolated atomic.Uint64
	network := simnet.New(func(from, to string) simnet.Link {
		return simnet.Link{Delay: 10 * time.Millisecond, Down: slices.Contains([]string{from, to}, fmt.Sprint(isolated.Load()))}
	})
	var hosts []*groupHost
	for id := range uint64(3) {
		h := &groupHost{T: t, id: id + 1, dir: t.TempDir(), network: network}
		h.start()
		defer h.stop()
		hosts = append(hosts, h)
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	faults, end := context.WithCancel(t.Context())
	defer end()
	for name := range 2 * sharingGroups {
		c := &groupClient{t, name % sharingGroups, map[string]int{}}
		clients.Go(func() { c.run(faults, hosts, uint64(name)) })
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for _, fault := range random.Perm(5) {
		time.Sleep(4 * time.Second)
		h, group := hosts[random.IntN(len(hosts))], random.Uint64N(sharingGroups)
		switch fault {
		case 0:
			isolated.Store(h.replicas[group].Load().State().Leader)
			time.Sleep(8 * time.Second)
			isolated.Store(0)
		case 1:
			h.stop()
			time.Sleep(4 * time.Second)
			h.start()
		case 2:
			h.must(h.replicas[group].Load().Close())
			time.Sleep(4 * time.Second)
			h.startGroup(group)
		case 3:
			network.ForgetConnections()
		case 4:
			for _, h := range hosts {
				h.stop()
				h.start()
			}
		}
	}
}
