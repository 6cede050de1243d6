package raft

import (
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// probeScenario is what to run, from the environment.
type probeScenario struct {
	mode          string // seq, conc, pipe, outstanding, idle or traced
	servers       int
	commands      int
	size          int // bytes of a command
	clients       int // in mode conc; in mode outstanding the commands on their way
	snapshotEvery int // commands between two snapshots; 0: none
	limit         time.Duration
}

func probeScenarioFromEnv(t *testing.T) probeScenario {
	number := func(name string) int {
		n, err := strconv.Atoi(os.Getenv("PROBE_" + name))
		if err != nil || n < 0 {
			t.Fatalf("PROBE_%s is %q; it must be a number", name, os.Getenv("PROBE_"+name))
		}
		return n
	}
	sc := probeScenario{
		mode: os.Getenv("PROBE_MODE"), servers: number("SERVERS"), commands: number("COMMANDS"),
		size: number("SIZE"), clients: number("CLIENTS"), snapshotEvery: number("SNAPSHOT"),
		limit: time.Duration(number("LIMIT_MS")) * time.Millisecond,
	}
	if sc.size < 8 || sc.size > len(probeFiller) {
		t.Fatalf("PROBE_SIZE is %d; it must be from 8 to %d", sc.size, len(probeFiller))
	}
	return sc
}

// probeLoad is a scenario under way.
type probeLoad struct {
	probeScenario
	c        *probeCluster
	deadline time.Time
	repeated int32 // atomic: a client has started a command again

	milestones []probeMilestone // in the modes seq and outstanding

	mu        sync.Mutex
	expected  map[int]int     // the index at which each command must have been applied
	latencies []time.Duration // one for each command that a client waited for
}

// submit starts command id and returns where. It insists until the deadline.
func (l *probeLoad) submit(id int) (server *probeServer, index, term int, ok bool) {
	command := probeCommand(id, l.size)
	for time.Now().Before(l.deadline) {
		leader, changes := l.c.currentLeader()
		if index, term, leads := leader.rf.Start(command); leads {
			return leader, index, term, true
		}
		l.c.deposed(changes)
	}
	return nil, 0, 0, false
}

// wait waits until server applies command id at index. It returns false if the server no longer
// leads the command's term, or the deadline has come.
func (l *probeLoad) wait(server *probeServer, index, term, id int, alarm <-chan time.Time) bool {
	applied := server.await(index)
	for {
		select {
		case got := <-applied:
			return got == id || got == probeUnknown
		case <-alarm:
			if now, leads := server.rf.GetState(); !leads || now != term || time.Now().After(l.deadline) {
				return false
			}
		}
	}
}

// client runs commands one after the other until next has no more.
func (l *probeLoad) client(next func() (int, bool)) {
	alarm := time.NewTicker(250 * time.Millisecond)
	defer alarm.Stop()
	expected := map[int]int{}
	var latencies []time.Duration
	for id, more := next(); more; id, more = next() {
		began := time.Now()
		for time.Now().Before(l.deadline) {
			server, index, term, ok := l.submit(id)
			if ok && l.wait(server, index, term, id, alarm.C) {
				latencies = append(latencies, time.Since(began))
				expected[id] = index
				if l.mode == "seq" && id < probeWarmUp {
					l.reached(len(latencies))
				}
				break
			}
			atomic.StoreInt32(&l.repeated, 1)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latencies = append(l.latencies, latencies...)
	for id, index := range expected {
		l.expected[id] = index
	}
}

// runClients runs n clients that share the commands.
func (l *probeLoad) runClients(n int) {
	var taken int64
	next := func() (int, bool) {
		id := int(atomic.AddInt64(&taken, 1)) - 1
		return id, id < l.commands && time.Now().Before(l.deadline)
	}
	var wg sync.WaitGroup
	for i := 0; i < n; i++ {
		wg.Add(1)
		go func() {
			defer wg.Done()
			l.client(next)
		}()
	}
	wg.Wait()
}

// pipe starts all commands back to back and waits until every server has
// applied the last one. A change of leader may lose some of them; without one
// each must be where Start said.
func (l *probeLoad) pipe() {
	var last, firstTerm int
	oneTerm := true
	for id := 0; id < l.commands; id++ {
		_, index, term, ok := l.submit(id)
		if !ok {
			break
		}
		if id == 0 {
			firstTerm = term
		}
		oneTerm = oneTerm && term == firstTerm
		l.expected[id] = index
		last = index
	}
	l.untilApplied(last, l.deadline)
	leader, _ := l.c.currentLeader()
	if term, leads := leader.rf.GetState(); !oneTerm || !leads || term != firstTerm {
		l.expected = map[int]int{}
	}
}

// probeFlight is a command on its way.
type probeFlight struct {
	id, index, term int
	server          *probeServer
	began           time.Time
}

// outstanding keeps n commands on their way: one goroutine starts another as soon
// as the leader has applied the oldest. What a change of leader loses is no op.
func (l *probeLoad) outstanding(n int) {
	flights := make(chan probeFlight, n)
	free := make(chan bool, n)
	for i := 0; i < n; i++ {
		free <- true
	}
	done := make(chan bool)
	go func() {
		defer close(done)
		alarm := time.NewTicker(250 * time.Millisecond)
		defer alarm.Stop()
		isStuck := false // at the deadline; each further command would wait for the alarm
		for f := range flights {
			if !isStuck && l.wait(f.server, f.index, f.term, f.id, alarm.C) {
				l.latencies = append(l.latencies, time.Since(f.began))
				l.expected[f.id] = f.index
				l.reached(len(l.latencies))
			} else {
				isStuck = time.Now().After(l.deadline)
			}
			free <- true
		}
	}()
	for id := 0; id < l.commands && time.Now().Before(l.deadline); id++ {
		<-free
		began := time.Now()
		server, index, term, ok := l.submit(id)
		if !ok {
			break
		}
		flights <- probeFlight{id, index, term, server, began}
	}
	close(flights)
	<-done
}

// untilApplied waits until every server has applied index.
func (l *probeLoad) untilApplied(index int, deadline time.Time) bool {
	timeout := time.NewTimer(time.Until(deadline))
	defer timeout.Stop()
	for _, s := range l.c.servers {
		select {
		case <-s.await(index):
		case <-timeout.C:
			return false
		}
	}
	return true
}

// run is the measured part.
func (l *probeLoad) run() {
	switch l.mode {
	case "seq":
		l.runClients(1)
	case "conc":
		l.runClients(l.clients)
	case "pipe":
		l.pipe()
	case "outstanding":
		l.outstanding(l.clients)
	case "idle":
		time.Sleep(l.limit)
	}
}

// highest returns the highest index any server has applied.
func (l *probeLoad) highest() int {
	highest := int64(0)
	for _, s := range l.c.servers {
		if applied := atomic.LoadInt64(&s.applied); applied > highest {
			highest = applied
		}
	}
	return int(highest)
}

// settle runs up to n more commands, numbered from first on, and waits until every server
// has applied what any server has. It takes at least one command: a new leader
// commits what it has of older terms only together with one of its own (§5.4.2).
func (l *probeLoad) settle(first, n int) bool {
	const enough = 200 * time.Millisecond // for a slow Raft
	begin, id := time.Now(), first-1
	l.deadline = begin.Add(20 * time.Second)
	l.client(func() (int, bool) {
		id++
		return id, id == first || (id < first+n && time.Since(begin) < enough)
	})
	_, isApplied := l.expected[first]
	return isApplied && l.untilApplied(l.highest(), l.deadline)
}

// warmUp runs a few commands before anything is measured, and returns their median latency.
func (l *probeLoad) warmUp(t *testing.T) time.Duration {
	l.c.leaderMu.Lock()
	led := l.c.findLeader(20 * time.Second)
	l.c.leaderMu.Unlock()
	if !led {
		t.Fatalf("no leader within 20 s")
	}
	if !l.settle(probeWarmUp, 20) {
		t.Fatalf("the servers did not apply the first commands within 20 s%s", l.c.faultsSoFar())
	}
	latency := time.Duration(probeQuantile(l.latencies, 0.5) * float64(time.Millisecond))
	l.latencies = nil
	return latency
}

// TestPontoonProbe runs one scenario and prints what it measured.
func TestPontoonProbe(t *testing.T) {
	sc := probeScenarioFromEnv(t)
	if sc.mode == "traced" {
		probeTraced(t, sc)
		return
	}
	c := newProbeCluster(sc.servers, sc.snapshotEvery)
	l := &probeLoad{probeScenario: sc, c: c, expected: map[int]int{}}
	r := probeResult{}
	threads, goroutines := probeStatus("Threads:"), runtime.NumGoroutine()
	c.makeRafts()
	if latency := l.warmUp(t); sc.mode == "seq" && latency >= probeSlow {
		r.heartbeat(c)
	}
	if sc.mode == "idle" {
		r.rest(sc.servers, threads, float64(goroutines))
	}
	runtime.GC()

	l.deadline = time.Now().Add(sc.limit)
	before := takeProbeSample(c.net.rpcs())
	l.run()
	after := takeProbeSample(c.net.rpcs())

	late := sc.mode != "idle" && after.at.After(l.deadline)
	ops := len(l.latencies)
	if sc.mode == "pipe" {
		ops = l.appliedEverywhere()
	}
	r["timed_out"] = late
	r["prefixes"] = l.prefixes(before, l.latencies)
	r.measured(before, after, ops, l.latencies)
	if !late && !l.settle(probeWarmUp+20, 1) {
		r.fault("some servers still lacked commands after 20 s of rest")
	}
	r.judge(l)
	r.print(t)
	c.kill()
}
