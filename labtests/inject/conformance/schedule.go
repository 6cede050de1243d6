package conformance

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/inject/conformance/rig"
)

// Schedules are scenarios without a script. The seed draws the steps of each from the actions of package rig, and
// only general rules check it: the invariants, and that the cluster catches up once the faults stop.
//
// Each step is a round, as in [rig.Record], and has its own random numbers. So it makes the same choices if
// [StepsEnv] leaves out other steps.
var Schedules = newSchedules()

// StepsEnv names the environment variable that lists the numbers of the steps that a random schedule takes,
// separated by commas. If it is empty, the schedule takes all its steps.
const StepsEnv = "PONTOON_SCHEDULE_STEPS"

var survivesFaults = &rig.Rule{ID: "random-schedules", Source: "§2, §5",
	Text: "Raft stays safe under any sequence of faults, and makes progress once they stop."}

func newSchedules() (all []*Scenario) {
	for _, kind := range []struct {
		part           Part
		servers, count int
	}{
		{Log, 3, 4}, {Log, 5, 6},
		{Persistence, 3, 7}, {Persistence, 5, 3},
		{Snapshots, 3, 30}, {Snapshots, 5, 4},
	} {
		for range kind.count {
			name := fmt.Sprintf("schedule-%02d", len(all)+1)
			run := func(c *rig.Cluster) { runSchedule(c, kind.part) }
			all = append(all, &Scenario{Name: name, Part: kind.part, Rule: survivesFaults, Servers: kind.servers, Run: run})
		}
	}
	return all
}

const (
	episodes  = 3  // of faults in a schedule; the cluster must catch up after each
	mostSteps = 24 // in an episode
)

// schedule is the state of a random schedule.
type schedule struct {
	c        *rig.Cluster
	rng      *rand.Rand // of the current step
	commands []*rig.Command

	// victim is the position among the followers of the only server that suffers faults in this episode, or -1.
	// The leader then usually stays, so that no election hides what it does wrong.
	victim int

	// The faults in effect.
	isPartitioned bool
	pause         *pause
	slow          *rig.Server // its service reads nothing
	cancelCrash   func()
}

// step is what a schedule does next, with the seed of its random numbers.
type step struct {
	do     func(*schedule)
	seed   uint64
	victim int
}

func runSchedule(c *rig.Cluster, part Part) {
	s := &schedule{c: c, rng: rand.New(rand.NewPCG(rand.Uint64(), 0))}
	var steps []step
	for range episodes {
		steps = append(steps, s.drawEpisode(part)...)
	}
	kept := keptSteps()
	c.Require(kept == nil || slices.Max(kept) <= len(steps), fmt.Sprintf("with this seed, -steps can go only up to %d", len(steps)))
	elected(c, c.Servers...)
	for i, next := range steps {
		c.NextRound()
		if kept == nil || slices.Contains(kept, i+1) {
			s.rng, s.victim = rand.New(rand.NewPCG(next.seed, 0)), next.victim
			next.do(s)
		}
	}
}

// keptSteps returns the numbers in [StepsEnv].
func keptSteps() (numbers []int) {
	for _, word := range strings.FieldsFunc(os.Getenv(StepsEnv), func(r rune) bool { return r == ',' }) {
		n, _ := strconv.Atoi(word) // labrun has checked the list, and a number that is too large stays large
		numbers = append(numbers, n)
	}
	return numbers
}

// drawEpisode draws from a random subset of the actions, because some faults undo the effects of others.
func (s *schedule) drawEpisode(part Part) (steps []step) {
	victim := -1
	if s.chance(40) {
		victim = s.rng.IntN(len(s.c.Servers) - 1)
	}
	var urn []action
	for _, a := range actions {
		if a.part <= part && (a.isBasic || s.chance(60)) {
			for range a.weight {
				urn = append(urn, a)
			}
		}
	}
	for range 2 + s.rng.IntN(mostSteps-1) {
		steps = append(steps, step{oneOf(s, urn...).take, s.rng.Uint64(), victim})
	}
	return append(steps, step{(*schedule).recover, s.rng.Uint64(), victim})
}

// An action is one kind of step.
type action struct {
	// try does nothing and returns false if the action is not possible now.
	try     func(*schedule) bool
	weight  int
	part    Part // the first whose Raft supports it
	isBasic bool // no episode leaves it out
}

var actions = []action{
	{(*schedule).start, 8, Log, true},
	{(*schedule).reconnect, 4, Log, true},
	{(*schedule).release, 5, Log, true},
	{(*schedule).hold, 4, Log, false},
	{(*schedule).drop, 2, Log, false},
	{(*schedule).changeLatency, 1, Log, false},
	{(*schedule).isolate, 3, Log, false},
	{(*schedule).partition, 3, Log, false},
	{(*schedule).reorder, 2, Log, false},
	{(*schedule).elect, 4, Log, false},
	{(*schedule).pauseGoroutine, 4, Log, false},
	{(*schedule).pauseService, 2, Log, false},
	{(*schedule).crash, 3, Persistence, false},
	{(*schedule).boot, 3, Persistence, true},
	{(*schedule).snapshot, 4, Snapshots, true},
	{(*schedule).snapshotRegularly, 1, Snapshots, false},
	{(*schedule).outrun, 6, Snapshots, false},
}

func (a action) take(s *schedule) {
	if a.try(s) {
		s.wait()
	}
}

// wait lets time pass, often until just after an event.
func (s *schedule) wait() {
	c := s.c
	switch n := s.rng.IntN(100); {
	case n < 15:
	case n < 30:
		c.Sleep(s.upTo(4 * time.Millisecond))
	case n < 65:
		c.Sleep(instant)
	case n < 87:
		c.Sleep(heartbeat/2 + s.upTo(heartbeat/2))
	case s.victim >= 0:
		c.Sleep(heartbeat)
	default:
		terms := s.sumOfTerms()
		c.Within(time.Second, func() bool { return s.sumOfTerms() != terms })
		c.Sleep(s.upTo(4 * time.Millisecond))
	}
}

func (s *schedule) sumOfTerms() (sum int) {
	for _, server := range s.c.Servers {
		sum += server.Term
	}
	return sum
}

func (s *schedule) chance(percent int) bool { return s.rng.IntN(100) < percent }

func (s *schedule) upTo(d time.Duration) time.Duration { return time.Duration(s.rng.Int64N(int64(d))) }

func oneOf[T any](s *schedule, all ...T) T { return all[int(s.rng.Float64()*float64(len(all)))] }

func shuffled[T any](s *schedule, all []T) []T {
	all = slices.Clone(all)
	s.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (s *schedule) serversThat(match func(*rig.Server) bool) []*rig.Server {
	return slices.DeleteFunc(slices.Clone(s.c.Servers), func(server *rig.Server) bool { return !match(server) })
}

// leaders includes those that have been replaced without knowing it. The newest comes first.
func (s *schedule) leaders() []*rig.Server {
	leaders := s.serversThat(func(server *rig.Server) bool { return server.Leads })
	slices.SortFunc(leaders, func(a, b *rig.Server) int { return b.Term - a.Term })
	return leaders
}

// byRole lists the leaders first. Steps choose servers by their position in it, because another server may win an
// election when an earlier step is left out.
func (s *schedule) byRole() []*rig.Server {
	leaders := s.leaders()
	return append(leaders, without(s.c.Servers, leaders...)...)
}

// anyServer returns a random server, which is often the leader.
func (s *schedule) anyServer() *rig.Server {
	if s.chance(35) {
		return s.byRole()[0]
	}
	return oneOf(s, s.byRole()...)
}

// target returns the server that suffers the next fault.
func (s *schedule) target() *rig.Server {
	if s.victim >= 0 {
		return s.byRole()[1+s.victim]
	}
	return s.anyServer()
}

// majority returns a random majority of the cluster from some servers, or nil if they are too few.
func (s *schedule) majority(servers []*rig.Server) []*rig.Server {
	if n := len(s.c.Servers)/2 + 1; len(servers) >= n {
		return shuffled(s, servers)[:n]
	}
	return nil
}
