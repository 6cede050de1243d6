package stress

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

const kib, mib = 1 << 10, 1 << 20

func within(r *rand.Rand, d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))) }

// machine is what a server keeps across restarts.
type machine struct {
	*rafttest.Storage
	bytesPerSecond, stall, applyTime atomic.Int64
	syncTime                         time.Duration
	storageID                        uint64 // 0 until the server has stored one
	hasSaved                         atomic.Bool
}

func (m *machine) Save(change *raft.Change) error {
	var size int64
	for _, entry := range change.Entries {
		size += int64(len(entry.Data))
	}
	m.SetDelay(m.syncTime + time.Duration(m.stall.Swap(0)+size*int64(time.Second)/m.bytesPerSecond.Load()))
	err := m.Storage.Save(change)
	if err == nil {
		m.hasSaved.Store(true)
	}
	return err
}

type server struct {
	node *raft.Node
	rsm  *rsm.RSM
}

// plan is what a seed chooses for a whole run.
type plan struct {
	config       raft.Config
	voters       uint64 // one more server waits to be added
	avoider      uint64 // the server with AvoidLeadership, if there is one with this ID
	volatile     uint64 // bit i is Config.VolatileFSM of server i
	usesRSM      bool
	snapshotTime time.Duration
	diskRate     int64
	longBytes    int // the size of a long command
	link         rafttest.Link
	duration     time.Duration
}

func newPlan(seed uint64, r *rand.Rand) plan {
	p := plan{
		voters:       []uint64{1, 2, 3, 3, 3, 5}[r.IntN(6)],
		avoider:      r.Uint64N(8),
		volatile:     []uint64{0, math.MaxUint64, 0xaaaa}[seed%3],
		usesRSM:      r.IntN(4) == 0,
		snapshotTime: within(r, 2*time.Second) * time.Duration(r.IntN(2)),
		diskRate:     500_000 + r.Int64N(1_500_000),
		longBytes:    96 * kib,
		duration:     25 * time.Second,
		config: raft.Config{
			ForwardProposals: r.IntN(3) > 0,
			Logger:           slog.New(slog.DiscardHandler),
			MaxAppendBytes:   64 * kib,
			MaxBacklogBytes:  []uint64{512 * kib, 2 * mib, 0}[r.IntN(3)],
			SnapshotBytes:    []uint64{128 * kib, 4 * mib}[r.IntN(2)],
			LogTailBytes:     r.IntN(2) * mib,
		},
	}
	if seed%4 == 0 { // requests of the default size, and batches that a leader saves in parts
		p.config.MaxAppendBytes = 0
		p.config.MaxBacklogBytes *= 16
		p.config.SnapshotBytes *= 16
		p.diskRate *= 8
		p.longBytes = []int{768 * kib, 1536 * kib}[r.IntN(2)]
		p.duration = 12 * time.Second
	}
	if r.IntN(2) == 0 {
		p.config.ElectionTimeoutMin, p.config.ElectionTimeoutMax = 300*time.Millisecond, 600*time.Millisecond
		p.config.HeartbeatInterval = 30 * time.Millisecond
	}
	p.link = rafttest.Link{
		Delay:          time.Millisecond + within(r, 10*time.Millisecond),
		Duplication:    float64(r.IntN(2)) / 10,
		BytesPerSecond: r.IntN(2) * 4 * int(p.diskRate),
	}
	return p
}

// cluster differs from rafttest.Cluster in that clients may use it while servers restart.
type cluster struct {
	plan
	t        *testing.T
	dir      string
	network  *rafttest.Network
	history  *history
	machines map[uint64]*machine
	stopped  []*raft.Node

	lastID atomic.Uint64 // of a command
	calls  atomic.Int64  // in progress
	isOver atomic.Bool   // the faults have ended

	mu      sync.Mutex
	servers map[uint64]server
}

func startCluster(t *testing.T, seed uint64, r *rand.Rand) *cluster {
	c := &cluster{
		plan: newPlan(seed, r), t: t, dir: t.TempDir(), network: rafttest.NewNetwork(seed), history: newHistory(t),
		machines: map[uint64]*machine{}, servers: map[uint64]server{},
	}
	c.network.SetLinks(c.link)
	var initial []raft.Member
	for id := uint64(1); id <= c.voters; id++ {
		initial = append(initial, raft.Member{ID: id, Address: rafttest.Address(id)})
	}
	for id := uint64(1); id <= c.voters+1; id++ {
		m := &machine{Storage: &rafttest.Storage{}, syncTime: within(r, 20*time.Millisecond)}
		m.bytesPerSecond.Store(c.diskRate)
		c.machines[id] = m
		if id <= c.voters {
			if err := raft.Bootstrap(m.Storage, initial...); err != nil {
				t.Fatal(err)
			}
		}
		c.start(id)
	}
	return c
}

func (c *cluster) start(id uint64) {
	m, config := c.machines[id], c.config
	config.ID, config.Join, config.AvoidLeadership = id, id > c.voters, id == c.avoider
	config.SnapshotDir = filepath.Join(c.dir, fmt.Sprint(id))
	config.VolatileFSM = c.volatile>>id&1 == 1
	state := &ledger{history: c.history, applyTime: &m.applyTime, snapshotTime: c.snapshotTime}
	link := c.network.AddressedEndpoint(id)
	var started server
	var err error
	if c.usesRSM {
		started.rsm, started.node, err = rsm.Start(rsm.Config{Raft: config, Machine: rsmLedger{state}, Storage: m, Transport: link})
	} else {
		started.node, err = raft.New(config, plainLedger{state}, m, link)
	}
	if err != nil {
		panic(fmt.Sprintf("%s: server %d does not start: %v", c.t.Name(), id, err)) // Fatal would wait for the clients
	}
	if now := started.node.Identity().Storage; m.storageID != 0 && now != m.storageID {
		c.t.Errorf("the storage ID of server %d has changed from %x to %x", id, m.storageID, now)
	}
	c.network.Attach(id, started.node)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers[id] = started
}

func (c *cluster) server(id uint64) server {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.servers[id]
}

func (c *cluster) crash(id uint64) {
	m, node := c.machines[id], c.server(id).node
	c.network.Attach(id, nil)
	node.Stop()
	m.Crash()
	if err := node.Close(); err != nil && !errors.Is(err, raft.ErrStorage) {
		c.t.Errorf("server %d died: %v", id, err)
	}
	if m.hasSaved.Load() {
		m.storageID = node.Identity().Storage
	}
	c.stopped = append(c.stopped, node)
}

func (c *cluster) anyID(r *rand.Rand) uint64 { return 1 + r.Uint64N(c.voters+1) }

// leader returns the running leader with the highest term, or 0.
func (c *cluster) leader() (leader uint64) {
	var term uint64
	for id := uint64(1); id <= c.voters+1; id++ {
		node := c.server(id).node
		select {
		case <-node.Done():
			continue
		default:
		}
		if state := node.State(); state.Role == raft.Leader && state.Term > term {
			leader, term = id, state.Term
		}
	}
	return leader
}
