// Package model is the operator search's model of hosts, directories and clusters, its checks, and the
// two drivers that use them. The files raft*.go drive package raft, and peers*.go package cluster.
// Package operatorsearch lists the properties.
package model

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// The properties, as the package documentation numbers them.
const (
	noWorse = iota + 1
	notStranded
	lastCopy
	noFalseAlarm
	trueHealth
	separateCopy
	procedures
	forwarding
	oneCluster
)

// violation is a broken property. Its kind has no values, so that it identifies the fault while the
// plan shrinks.
type violation struct {
	property int
	kind     string
}

func (v violation) String() string { return search.Violation(v.property, v.kind) }

const (
	hostCount = 9
	linkDelay = time.Millisecond
	saveDelay = time.Millisecond
)

// driver runs the servers, and predicts what they must do from its own rules of membership.
type driver interface {
	start(h *host)
	heal()
	// prepare precedes each step.
	prepare(s step, a action)
	// dutyToServe returns the violation that it would be if the cluster did not serve now.
	dutyToServe(c *cluster) (violation, bool)
	// excuses reports whether an exception applies to a cluster that has not met that duty.
	excuses(c *cluster) bool
	// await calls world.awaitWrites, and returns the write that each cluster has acknowledged.
	await(duties map[*cluster]violation) map[*cluster]string
	// observe updates the model of a cluster that has acknowledged this write, or none if it is empty.
	observe(c *cluster, write string)
	// checkServer checks which addresses a server names.
	checkServer(s *server)
	// rank returns what an operator learns about a directory that no server runs on.
	rank(dir *directory) (ranking, error)
	// expectsIdentityError reports whether a server has a reason to exit with ErrIdentity.
	expectsIdentityError(s *server) bool
}

// timing differs between the drivers.
type timing struct {
	timeout   time.Duration // the longest election timeout
	poll      time.Duration
	writeWait time.Duration // for one attempt to write
	logWait   time.Duration // for an unhealthy server's warning
	longWait  time.Duration // for what must happen eventually
	slowSave  time.Duration
}

// world is the hosts of one run, and the model of their clusters. Only the goroutine of the plan
// starts and stops servers.
type world struct {
	*search.Outcome
	timing
	driver    driver
	size      int
	storage   string // one of storages
	snapshots string // one of snapshotForms
	logSeed   uint64
	root      string // of the directories

	isUnguarded bool // see search.Plan
	roles       roles

	hosts       []*host
	clusters    []*cluster
	directories []*directory
	faults      faults
	backup      *backup
	licenses    int // how many more clusters the operator's commands may create
	requests    sync.WaitGroup
	trials      sync.WaitGroup
	isSettled   bool // the last step has let the clusters settle
	lastStep    time.Time
	lastWrite   int

	mu       sync.Mutex
	outcomes []func() // of the requests that have returned; settle applies them to the model
}

type step = search.Step

// action is a kind of step. One that has nothing to act on writes nothing to the transcript.
type action struct {
	name      string
	weight    int
	isRequest bool // a cluster that serves must go on serving
	do        func(step)
}

// weighted returns each action's name as often as its weight says.
func weighted(actions []action) (names []string) {
	for _, a := range actions {
		names = append(names, slices.Repeat([]string{a.name}, a.weight)...)
	}
	return names
}

// setGuards lifts the guards for a plan that asks for it, and then checks only the safety properties.
func (w *world) setGuards(p search.Plan) {
	w.isUnguarded = p.IsUnguarded
	if p.IsUnguarded {
		w.CheckOnly(lastCopy, noFalseAlarm, forwarding, oneCluster)
	}
}

// run performs the steps, and stops all servers. Damage can stay hidden while a leader lasts, so every
// plan ends with a repair and a restart, which follows after this hurry.
func (w *world) run(actions []action, steps []step, hurry int) {
	for _, s := range slices.Concat(steps, []step{{Action: "repair", Hurry: hurry}, {Action: "restart-all"}}) {
		w.perform(s, actions[slices.IndexFunc(actions, func(a action) bool { return a.name == s.Action })])
	}
	w.driver.heal()
	for _, h := range w.hosts {
		w.crash(h)
	}
	w.requests.Wait()
	w.trials.Wait()
	time.Sleep(time.Minute) // for the messages in flight
	for _, dir := range w.directories {
		dir.close()
	}
}

func (w *world) perform(s step, a action) {
	w.checkDirectories()
	w.driver.prepare(s, a)
	before := len(w.Transcript())
	a.do(s)
	if len(w.Transcript()) == before {
		return // the action had nothing to act on
	}
	w.Count("action " + a.name)
	w.lastStep = time.Now()
	if !a.isRequest {
		w.disturb()
	}
	if w.isSettled = s.Hurry == 0; w.isSettled {
		w.settle()
	} else {
		time.Sleep(time.Duration(s.Hurry) * time.Millisecond)
	}
}

// later lets a request update the model when the world next settles.
func (w *world) later(outcome func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outcomes = append(w.outcomes, outcome)
}

// disturb notes that something other than a request has happened.
func (w *world) disturb() {
	for _, c := range w.clusters {
		c.isUndisturbed = false
	}
}

func (w *world) running() (servers []*server) {
	for _, h := range w.hosts {
		if h.server != nil {
			servers = append(servers, h.server)
		}
	}
	return servers
}

// leader returns the server to which the operator sends requests: the leader of the newest cluster
// that has one, or else any running server.
func (w *world) leader() (best *server) {
	rank := func(s *server) []int {
		if state := s.node.State(); state.Role == raft.Leader {
			return []int{1, slices.Index(w.clusters, w.identify(s)), int(state.Term)}
		}
		return nil
	}
	for _, s := range w.running() {
		if best == nil || slices.Compare(rank(s), rank(best)) > 0 {
			best = s
		}
	}
	return best
}

// recipient returns the server that gets a request for the leader. Without guards, that is a replaced
// leader of the same cluster, if one has not stepped down yet.
func (w *world) recipient() *server {
	leader := w.leader()
	if !w.isUnguarded {
		return leader
	}
	for _, s := range w.running() {
		if s != leader && s.isLeader() && w.identify(s) == w.identify(leader) {
			w.Count("unguarded: a request to a replaced leader")
			return s
		}
	}
	return leader
}

// pickHost selects a host that has a directory. 0 is the leader's, so that a plan means the same
// whichever server wins an election.
func (w *world) pickHost(choice int) *host {
	hosts := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.dir == nil })
	if len(hosts) == 0 {
		return nil
	}
	if leader := w.leader(); leader != nil {
		choice += slices.Index(hosts, leader.host)
	}
	return hosts[choice%len(hosts)]
}

var writePattern = regexp.MustCompile(`<write\d+>`)

func (w *world) newWrite() string {
	w.lastWrite++
	return fmt.Sprintf("<write%d>", w.lastWrite)
}

// except counts the use of an exception. The package documentation lists them all.
func (w *world) except(name string, applies bool) bool {
	if applies {
		w.Count("exception: " + name)
	}
	return applies
}

func (w *world) describeServers() string {
	var lines []string
	for _, s := range w.running() {
		state := s.node.State()
		lines = append(lines, fmt.Sprintf("[%v: %v in term %d, committed %d of %d, members %v, untrusted %v, health: %v]",
			s.host, state.Role, state.Term, state.CommitIndex, state.LastIndex, s.members(), s.node.Identity().Untrusted, s.health()))
	}
	return strings.Join(lines, " ")
}

var within, must, canServe = search.Within, search.Must, search.CanServe

// missing returns the writes of want that are not in have.
func missing(want, have []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(write string) bool { return slices.Contains(have, write) })
}

// common returns the writes that are in both lists.
func common(a, b []string) []string { return missing(a, missing(a, b)) }
