package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"
)

// fire injects faults into a cluster under a workload.
type fire struct {
	*cluster
	rng     *rand.Rand
	load    *workload
	members []*process
	counts  map[string]int
}

// fault is something that happens to a member, and is healed when inject returns.
type fault struct {
	name   string
	inject func(f *fire, p *process)
}

// machineFaults need no operator.
var machineFaults = []fault{
	{"killed", (*fire).crash},
	{"all killed", func(f *fire, _ *process) {
		killAll(f.members)
		f.startAll(f.members)
	}},
	{"stopped", func(f *fire, p *process) {
		p.signal(syscall.SIGSTOP)
		f.rest(500, 4000)
		p.signal(syscall.SIGCONT)
	}},
	{"cut off", func(f *fire, p *process) {
		p.proxy.set(linkCut)
		f.rest(500, 4000)
		p.proxy.set(linkUp)
	}},
	{"disk hung", func(f *fire, p *process) { f.failDisk(p, "hung") }},
	{"disk full", func(f *fire, p *process) { f.failDisk(p, "full") }},
	{"disk broken", func(f *fire, p *process) { f.failDisk(p, "broken") }},
}

var operatorFaults = []fault{
	{"replaced", (*fire).replace},
	{"terminated", func(f *fire, p *process) {
		f.terminate(p)
		f.start(p)
	}},
	{"wiped", (*fire).wipe},
	{"unmounted", (*fire).unmount},
	{"wiped beside stale", (*fire).wipeBesideStale},
	{"swapped directory", (*fire).swapDirectory},
	{"foreign directory", (*fire).foreignDirectory},
	{"backed up", func(f *fire, p *process) { f.backUp(p, 2000) }},
	{"restored", (*fire).restore},
	{"black hole", (*fire).blackHole},
}

// TestServersUnderFire injects the faults above for 15 s, and checks that clients see one
// linearizable database. These variables change it:
//
//	PONTOON_SOAK=1h        the length; the run then begins with a rolling upgrade
//	PONTOON_SEED=n         repeats the choices of a run
//	PONTOON_FAULTS=regexp  selects faults by name
func TestServersUnderFire(t *testing.T) {
	length, soak := 15*time.Second, os.Getenv("PONTOON_SOAK")
	selected, err := regexp.Compile(os.Getenv("PONTOON_FAULTS"))
	if err == nil && soak != "" {
		length, err = time.ParseDuration(soak)
	}
	if err != nil {
		t.Fatal(err)
	}
	faults := slices.DeleteFunc(slices.Concat(machineFaults, operatorFaults), func(f fault) bool { return !selected.MatchString(f.name) })
	if len(faults) == 0 {
		t.Fatalf("PONTOON_FAULTS=%s selects no fault", selected)
	}
	program, seed := os.Args[0], chooseSeed(t)
	if soak != "" {
		program = buildLastRelease(t)
	}
	f := startFire(newClusterOf(t, 3+2*int(seed%2), program), seed)
	end := time.Now().Add(length)
	if soak != "" {
		f.switchTo(os.Args[0])
	}
	for i := 0; time.Now().Before(end); i = (i + 1) % len(faults) {
		if i == 0 { // every fault occurs once before any occurs again
			f.rng.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		}
		f.inject(faults[i])
	}
	f.finish()
}

func chooseSeed(t *testing.T) uint64 {
	seed := uint64(time.Now().UnixNano())
	fmt.Sscan(os.Getenv("PONTOON_SEED"), &seed)
	t.Logf("PONTOON_SEED=%d", seed)
	return seed
}

// startFire puts a cluster under its workload.
func startFire(c *cluster, seed uint64) *fire {
	f := &fire{c, rand.New(rand.NewPCG(seed, 99)), startWorkload(c, seed), slices.Clone(c.all), map[string]int{}}
	f.rest(1000, 1500)
	return f
}

// finish stops the workload, and checks its history together with every server's data.
func (f *fire) finish() {
	f.load.stop()
	f.recordEveryServer()
	f.Logf("%d operations, %v", len(f.load.history), f.counts)
	f.load.check(f.cluster)
}

func (f *fire) inject(fault fault) {
	p := f.members[f.rng.IntN(len(f.members))]
	f.Logf("%v: %s, server %d", time.Since(f.load.begin).Round(time.Millisecond), fault.name, p.id)
	f.counts[fault.name]++
	fault.inject(f, p)
	f.rest(500, 2500)
}

// rest waits for a random number of milliseconds.
func (f *fire) rest(least, most int) {
	time.Sleep(time.Duration(least+f.rng.IntN(most-least)) * time.Millisecond)
}

func (f *fire) settle() {
	f.Helper()
	f.settleAll(f.members)
}

func (f *fire) shuffled() []*process {
	servers := slices.Clone(f.members)
	f.rng.Shuffle(len(servers), func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
	return servers
}

func (f *fire) crash(p *process) {
	p.kill()
	f.rest(0, 2000)
	f.start(p)
}

func (f *fire) failDisk(p *process, fault string) {
	if !hasDiskFaults {
		f.Logf("NOT CHECKED: a disk that is %s; disk faults need Linux", fault)
		return
	}
	p.disk(fault)
	f.rest(500, 4000)
	p.disk("")
	if fault != "hung" { // the server has exited if it has written meanwhile
		p.kill()
		f.start(p)
	}
}

// replace adds a new server, and removes p once the new one votes.
func (f *fire) replace(p *process) {
	f.settle()
	fresh := f.add(os.Args[0])
	f.listPeers(append(slices.Clone(f.members), fresh))
	f.start(fresh)
	hasVote := regexp.MustCompile(regexp.QuoteMeta(fresh.clients) + "@0 (myself,)?(master|slave) ")
	cl := &client{c: f.cluster, at: f.members[0].clients}
	defer cl.hangUp()
	f.until(fmt.Sprintf("server %d has replaced server %d", fresh.id, p.id), func() bool {
		if nodes, _, err := cl.do("CLUSTER", "NODES"); err != nil || !hasVote.MatchString(nodes) {
			cl.elsewhere()
			return false
		}
		reply, _, _ := cl.do("RAFT", "REMOVE", fmt.Sprint(f.serverID(p)))
		return reply == "+OK"
	})
	p.kill()
	f.members[slices.Index(f.members, p)] = fresh
	f.listPeers(f.members)
}
