package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

var (
	stateMiB = flag.Int64("state-mib", 0, "size of the state in TestLargeState, at least 256; with 0 that test does not run")
	volumes  = flag.String("volumes", "", "directory with the empty mount points 1 to 4 for TestLargeState (default: temporary directories)")
)

// pauseMax is the longest time without an acknowledged write.
const pauseMax = 3 * time.Second

func counterName(number int) string { return fmt.Sprintf("%0240d", number) }

// importState makes dir the first server of a cluster with many counters, which are all 1.
func importState(t *testing.T, dir, address string, size int64) (count int) {
	seed := &counters{path: filepath.Join(t.TempDir(), "state.db")}
	check(seed.open())
	defer os.Remove(seed.path)
	defer seed.Close()
	for written := int64(0); written < size; {
		check(seed.db.Update(func(tx *bbolt.Tx) (err error) {
			written = tx.Size()
			for end := count + 20_000; count < end && written < size && err == nil; count++ {
				err = put(tx, valuesBucket, []byte(counterName(count)), 1)
				tx.Bucket(valuesBucket).FillPercent = 1
			}
			return err
		}))
	}
	check(cluster.Import(dir, address, seed, 0))
	return count
}

// largeRun is a cluster under steady writes, and what was measured so far.
type largeRun struct {
	*testing.T
	stateBytes int64
	counters   int

	mu                  sync.Mutex
	servers             []*process
	attempts, successes map[string]uint64 // by counter
	acknowledgedAt      time.Time
	pause               time.Duration
	disk, memory        int64
}

func (r *largeRun) dir(id int) string {
	if *volumes != "" {
		return filepath.Join(*volumes, fmt.Sprint(id))
	}
	return r.TempDir()
}

func (r *largeRun) add(p *process) *process {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.servers = append(r.servers, p)
	return p
}

// write increments counters through one server, every 50 ms. Every other name has 32 KB, so that the log grows.
func (r *largeRun) write(ctx context.Context, p *process) {
	for turn, tick := 0, time.Tick(50*time.Millisecond); ctx.Err() == nil; turn++ {
		name := counterName(rand.IntN(1000) * (r.counters / 1000))
		if <-tick; turn%2 == 1 {
			name = strings.Repeat("x", 32_000)
		}
		err := p.call("POST", "/"+name, new(int))
		r.mu.Lock()
		if r.attempts[name]++; err == nil {
			r.successes[name]++
			r.pause, r.acknowledgedAt = max(r.pause, time.Since(r.acknowledgedAt)), time.Now()
		}
		r.mu.Unlock()
	}
}

func (r *largeRun) measure(ctx context.Context) {
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		r.mu.Lock()
		for _, p := range r.servers {
			pid := p.running.Load().Pid
			r.disk, r.memory = max(r.disk, diskUse(p.dir, pid)), max(r.memory, memoryUse(pid))
		}
		r.mu.Unlock()
	}
}

func (r *largeRun) step(name string, f func()) {
	began := time.Now()
	f()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Logf("%-32s %4.0f s; so far: longest pause %.2f s, disk %.2f times the state, memory %d MiB",
		name, time.Since(began).Seconds(), r.pause.Seconds(), float64(r.disk)/float64(r.stateBytes), r.memory>>20)
}

func (r *largeRun) awaitVoters(count int) {
	for _, p := range r.servers {
		until(r.T, "healthy voters", func() bool {
			var members []raft.Member
			return p.call("GET", "/health", new(string)) == nil && p.call("GET", "/members", &members) == nil &&
				len(slices.DeleteFunc(members, func(m raft.Member) bool { return m.Learner })) == count
		})
	}
}

func (r *largeRun) leader() (leader *process) {
	until(r.T, "a leader", func() bool {
		return slices.ContainsFunc(r.servers, func(p *process) bool {
			var role string
			leader = p
			return p.call("GET", "/health", &role) == nil && role == "leader"
		})
	})
	return leader
}

// restart sends a signal, and waits until the next process has started.
func (r *largeRun) restart(p *process, signal syscall.Signal) {
	old := p.running.Load()
	check(old.Signal(signal))
	until(r.T, "a restart", func() bool { return p.running.Load() != old })
}

// awaitDownload waits until a server has a share of a download other than the file except.
func (r *largeRun) awaitDownload(p *process, percent int64, except string) (path string) {
	until(r.T, "a download", func() bool {
		paths, _ := filepath.Glob(filepath.Join(p.dir, "snapshots", "*.snapshot.part"))
		return slices.ContainsFunc(paths, func(found string) bool {
			info, err := os.Stat(found)
			path = found
			return err == nil && found != except && info.Size() >= r.stateBytes*percent/100
		})
	})
	return path
}

func (r *largeRun) backUp(p *process) {
	response, err := http.Get("http://" + p.clients + "/backup")
	check(err)
	defer response.Body.Close()
	if info, err := raft.CheckBackup(response.Body); err != nil || info.StateBytes < r.stateBytes {
		r.Errorf("the backup: %s, %+v, %v", response.Status, info, err)
	}
}

func (r *largeRun) checkCounters() {
	var failures atomic.Int32
	var readers sync.WaitGroup
	for _, p := range r.servers {
		readers.Go(func() {
			for name, attempts := range r.attempts {
				var value uint64
				err := p.call("GET", "/"+name, &value)
				if name[0] != 'x' {
					value-- // it was imported
				}
				if (err != nil || value < r.successes[name] || value > attempts) && failures.Add(1) < 10 {
					r.Errorf("%d of %d increments were acknowledged, and %s has %d: %v", r.successes[name], attempts, p.clients, value, err)
				}
			}
		})
	}
	readers.Wait()
}

// TestLargeState is make test-large.
func TestLargeState(t *testing.T) {
	if *stateMiB == 0 {
		t.Skip("it needs -state-mib")
	}
	r := &largeRun{T: t, stateBytes: *stateMiB << 20, attempts: map[string]uint64{}, successes: map[string]uint64{}}
	first := newProcess(r.dir(1))
	r.counters = importState(t, first.dir, first.peers, r.stateBytes)
	r.add(first.start(t, 1, first.peers, r.stateBytes))
	r.awaitVoters(1)

	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	r.acknowledgedAt = time.Now()
	workers.Go(func() { r.measure(ctx) })
	workers.Go(func() { r.write(ctx, first) })
	join := func(id int) *process {
		p := r.add(newProcess(r.dir(id)).start(t, id, first.peers, r.stateBytes))
		workers.Go(func() { r.write(ctx, p) })
		return p
	}
	r.step("two servers join", func() {
		join(2)
		join(3)
		r.awaitVoters(3)
	})
	r.step("rolling restart", func() {
		for _, p := range r.servers {
			r.restart(p, syscall.SIGTERM)
			r.awaitVoters(3)
		}
	})
	r.step("a fourth joins, with faults", func() {
		fourth := join(4)
		r.awaitDownload(fourth, 25, "")
		r.restart(fourth, syscall.SIGKILL)
		abandoned := r.awaitDownload(fourth, 50, "")
		r.restart(r.leader(), syscall.SIGTERM)
		r.awaitDownload(fourth, 50, abandoned)
		r.restart(fourth, syscall.SIGKILL)
		r.awaitVoters(4)
	})
	r.step("backups of two servers", func() {
		r.backUp(r.leader())
		r.backUp(r.servers[3])
	})
	cancel()
	workers.Wait()
	r.checkCounters()

	var writes uint64
	for _, count := range r.successes {
		writes += count
	}
	t.Logf("%d writes were acknowledged, with %d counters", writes, r.counters)
	// The stated bound adds the state and MaxBacklogBytes, which these writes never come near.
	memoryMax := 12*snapshotBytes(r.stateBytes) + 128<<20
	if err := errors.Join(exceeds("the longest pause", r.pause, pauseMax),
		exceeds("the disk use", r.disk, volumeFactor*r.stateBytes), exceeds("the memory", r.memory, memoryMax)); err != nil {
		t.Error(err)
	}
}

func exceeds[T ~int64](what string, value, limit T) error {
	if value > limit {
		return fmt.Errorf("%s is %v, and the limit is %v", what, value, limit)
	}
	return nil
}
