package raft

// The test harness: a cluster of Rafts on a simulated network, what happens to
// it (start, crash, connect, disconnect), and the services that watch what each
// Raft applies. What the tests do with all that is in package rafttest.

import (
	crand "crypto/rand"
	"encoding/base64"
	"fmt"
	"log"
	"math/big"
	"math/rand"
	"sync"
	"testing"
	"time"

	"6.5840/labrpc"
	"6.5840/rafttest"
)

// SnapShotInterval is the number of commands between two snapshots.
const SnapShotInterval = rafttest.SnapShotInterval

var ncpu_once sync.Once

// config is one test's cluster. Its own lock is never held while Raft code
// runs or anything waits.
type config struct {
	t       *testing.T
	net     *labrpc.Network
	n       int
	made    time.Time                // the 120 seconds count from here
	service func(int, chan ApplyMsg) // what reads the applyCh of a server
	cluster *rafttest.Cluster        // what the tests see, with what servers have applied

	mu        sync.Mutex
	rafts     []*Raft       // nil while crashed
	connected []bool        // whether server i is on the network
	saved     []*Persister  // what server i's Raft saves into
	endnames  rafttest.Mesh // endnames[i][j] is the end from i to j

	before struct { // the counters at begin
		at       time.Time
		rpcs     int
		bytes    int64
		maxIndex int
	}
}

// randstring returns n random characters of the URL-safe base64 alphabet.
func randstring(n int) string {
	b := make([]byte, n)
	if _, err := crand.Read(b); err != nil {
		log.Fatalf("no randomness: %v", err)
	}
	return base64.RawURLEncoding.EncodeToString(b)[:n]
}

func makeSeed() int64 {
	seed, err := crand.Int(crand.Reader, big.NewInt(1<<62))
	if err != nil {
		log.Fatalf("no randomness: %v", err)
	}
	return seed.Int64()
}

// make_config starts n connected servers. With snapshot, their services take a
// snapshot every SnapShotInterval commands.
func make_config(t *testing.T, n int, unreliable bool, snapshot bool) *config {
	ncpu_once.Do(func() { rand.Seed(makeSeed()) })
	rafttest.UseFourThreads()

	cfg := &config{t: t, n: n}
	cfg.prepare()
	if snapshot {
		cfg.service = cfg.applierSnap
	}
	cfg.SetReliable(!unreliable)
	cfg.net.LongDelays(true)
	cfg.RestartAll()
	return cfg
}

// prepare is for a cluster whose servers have not been started.
func (cfg *config) prepare() {
	cfg.made = time.Now()
	cfg.net = labrpc.MakeNetwork()
	cfg.service = cfg.applier
	cfg.cluster = rafttest.NewCluster(cfg.t, cfg.n, cfg)
	cfg.rafts = make([]*Raft, cfg.n)
	cfg.connected = make([]bool, cfg.n)
	cfg.saved = make([]*Persister, cfg.n)
	cfg.endnames = make([][]string, cfg.n)
}

// start1 starts server i, or restarts it with what it had saved. It is left
// disconnected.
func (cfg *config) start1(i int, applier func(int, chan ApplyMsg)) {
	cfg.crash1(i)
	ends, disk := cfg.equip(i)
	rafttest.Serve(cfg.net, i, cfg.boot(i, ends, disk, applier))
}

// forkDisk gives server i a persister with what it has saved so far. No earlier
// incarnation can write to that one. Needs mu.
func (cfg *config) forkDisk(i int) *Persister {
	disk := MakePersister()
	if old := cfg.saved[i]; old != nil {
		disk = old.Copy()
	}
	cfg.saved[i] = disk
	return disk
}

// equip returns what a new incarnation of server i gets for itself.
func (cfg *config) equip(i int) ([]*labrpc.ClientEnd, *Persister) {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	return cfg.endnames.Rewire(cfg.net, i), cfg.forkDisk(i)
}

// boot starts server i's Raft, and above it the service, which begins with its
// snapshot.
func (cfg *config) boot(i int, ends []*labrpc.ClientEnd, persister *Persister, applier func(int, chan ApplyMsg)) *Raft {
	cfg.must(cfg.cluster.Log(i).Boot(persister.ReadSnapshot()))
	applyCh := make(chan ApplyMsg)
	rf := Make(ends, i, persister, applyCh)
	cfg.publish(i, rf)
	go applier(i, applyCh)
	return rf
}

// publish says which Raft server i has from now on.
func (cfg *config) publish(i int, rf *Raft) {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	cfg.rafts[i] = rf
}

// crash1 stops server i, if it runs. What it has saved by now survives, and
// nothing that the dying Raft may still save.
func (cfg *config) crash1(i int) {
	defer cfg.publish(i, nil)
	rf := cfg.fence(i)
	if rf != nil {
		rf.Kill()
	}
}

// fence takes the network and then the disk from server i, so that no reply can
// acknowledge a write that is lost. It returns the Raft, which still runs, or nil.
func (cfg *config) fence(i int) *Raft {
	cfg.setConnected(i, false)
	cfg.net.DeleteServer(i)
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	cfg.forkDisk(i)
	return cfg.rafts[i]
}

// must ends the process if anything is wrong: the Raft has done what it never may.
func (cfg *config) must(wrong string) {
	if wrong != "" {
		log.Fatalf("apply error: %s%s", wrong, rafttest.Ours(cfg.t.Name()))
	}
}

// applier is server i's service in the tests without snapshots: it checks the
// commands and ignores everything else.
func (cfg *config) applier(i int, applyCh chan ApplyMsg) {
	for m := range applyCh {
		if m.CommandValid {
			cfg.must(cfg.cluster.Log(i).Apply(m.CommandIndex, m.Command))
		}
	}
}

// applierSnap is server i's service in the tests with snapshots: its state is
// the list of all commands, of which it takes a snapshot now and then.
func (cfg *config) applierSnap(i int, applyCh chan ApplyMsg) {
	rf := cfg.raft(i)
	if rf == nil {
		return
	}
	for m := range applyCh {
		if m.SnapshotValid {
			cfg.must(cfg.ingestSnap(i, m))
		} else if m.CommandValid {
			wrong, snapshot := cfg.cluster.Log(i).ApplyNext(m.CommandIndex, m.Command)
			cfg.must(wrong)
			if snapshot != nil {
				// From here, where the next message would be received: a Raft that
				// waits for that inside Snapshot waits for ever.
				rf.Snapshot(m.CommandIndex, snapshot)
			}
		}
	}
}

// ingestSnap replaces the state of server i's service by that in m.
func (cfg *config) ingestSnap(i int, m ApplyMsg) string {
	return cfg.cluster.Log(i).Install(m.Snapshot, m.SnapshotIndex)
}

func (cfg *config) connect(i int)    { cfg.setConnected(i, true) }
func (cfg *config) disconnect(i int) { cfg.setConnected(i, false) }

// setConnected puts server i on the network or takes it off. A link works if both of its servers are on it.
func (cfg *config) setConnected(i int, on bool) {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	cfg.connected[i] = on
	for peer, peerOn := range cfg.connected {
		if peerOn || !on {
			cfg.endnames.Switch(cfg.net, i, peer, on)
		}
	}
}

// raft returns server i's Raft, nil if it is crashed.
func (cfg *config) raft(i int) *Raft {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	return cfg.rafts[i]
}

// LogSize returns the size of the largest saved Raft state in bytes.
func (cfg *config) LogSize() int {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	max := 0
	for _, ps := range cfg.saved {
		if size := ps.RaftStateSize(); size > max {
			max = size
		}
	}
	return max
}

// What follows makes a config a rafttest.Harness.

func (cfg *config) Raft(i int) rafttest.Raft {
	if rf := cfg.raft(i); rf != nil {
		return rf
	}
	return nil
}

func (cfg *config) Connected(i int) bool {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	return cfg.connected[i]
}

func (cfg *config) Connect(i int)    { cfg.connect(i) }
func (cfg *config) Disconnect(i int) { cfg.disconnect(i) }
func (cfg *config) Leave(i int)      { cfg.disconnect(i) }
func (cfg *config) Return(i int)     { cfg.connect(i) }
func (cfg *config) Crash(i int)      { cfg.crash1(i) }

func (cfg *config) Restart(i int) {
	cfg.start1(i, cfg.service)
	cfg.connect(i)
}

// RestartAll connects no server before all have started, so they may be electing by then.
func (cfg *config) RestartAll() {
	for i := 0; i < cfg.n; i++ {
		cfg.start1(i, cfg.service)
	}
	for i := 0; i < cfg.n; i++ {
		cfg.connect(i)
	}
}

func (cfg *config) SetReliable(reliable bool) { cfg.net.Reliable(reliable) }
func (cfg *config) SetLongReordering(on bool) { cfg.net.LongReordering(on) }
func (cfg *config) RpcCount(i int) int        { return cfg.net.GetCount(i) }
func (cfg *config) BytesTotal() int64         { return cfg.net.GetTotalBytes() }

func (cfg *config) Note(time.Time, string, ...interface{}) {}

func (cfg *config) Fatalf(format string, args ...interface{}) {
	cfg.t.Helper()
	cfg.t.Fatalf(format+rafttest.Ours(cfg.t.Name()), args...)
}

// run plays a test, and ends it.
func (cfg *config) run(title string, play func(c *rafttest.Cluster)) {
	cfg.t.Helper()
	defer cfg.cleanup()
	cfg.begin(title)
	play(cfg.cluster)
	cfg.end()
}

// begin announces a test and remembers the counters, for end.
func (cfg *config) begin(title string) {
	fmt.Printf("%s ...\n", title)
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	cfg.before.at = time.Now()
	cfg.before.rpcs = cfg.net.GetTotalCount()
	cfg.before.bytes = cfg.BytesTotal()
	cfg.before.maxIndex = cfg.cluster.MaxIndex()
}

// end reports what a test that has passed took since begin: seconds, peers,
// RPCs, their bytes, and commands committed.
func (cfg *config) end() {
	cfg.t.Helper()
	cfg.checkTimeout()
	if cfg.t.Failed() {
		return
	}
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	fmt.Printf("  ... Passed --  %4.1f  %d %4d %7d %4d\n",
		time.Since(cfg.before.at).Seconds(), cfg.n, cfg.net.GetTotalCount()-cfg.before.rpcs,
		cfg.BytesTotal()-cfg.before.bytes, cfg.cluster.MaxIndex()-cfg.before.maxIndex)
}

func (cfg *config) checkTimeout() {
	cfg.t.Helper()
	if time.Since(cfg.made) > 120*time.Second {
		cfg.t.Fatalf("the test took longer than 120 seconds")
	}
}

// cleanup ends the cluster.
func (cfg *config) cleanup() {
	cfg.t.Helper()
	cfg.cluster.Finish()
	for i := 0; i < cfg.n; i++ {
		if rf := cfg.raft(i); rf != nil {
			rf.Kill()
		}
	}
	cfg.net.Cleanup()
	cfg.checkTimeout()
}
