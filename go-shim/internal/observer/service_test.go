package observer

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/trace"
)

// leader returns the server that leads the highest term, or nil.
func (c *cluster) leader() *server {
	var leader *server
	highest := uint64(0)
	for _, s := range c.servers {
		if s.core == nil {
			continue
		}
		if state, err := s.core.State(); err == nil && state.Role == core.Leader && state.Term > highest {
			leader, highest = s, state.Term
		}
	}
	return leader
}

// propose gives the leader commands.
func (c *cluster) propose(leader *server, count int) {
	for range count {
		c.settle(leader, func(now uint64) (core.Step, error) {
			_, step, err := leader.core.Start(now, []byte(strconv.FormatUint(c.dice.Uint64(), 36)))
			return step, err
		})
	}
}

// change changes the members: one joins, learners become voters, one leaves, or two are
// exchanged in one step.
func (c *cluster) change(leader *server) {
	members, err := leader.core.Members()
	if err != nil {
		c.t.Fatal(err)
	}
	voters, learners := members.Voters, members.Learners
	c.dice.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	change := &core.Change{}
	add := func(id uint64, standing core.Standing) {
		change.Steps = append(change.Steps, core.ChangeStep{ID: id, Standing: standing})
	}
	switch what := c.dice.IntN(6); {
	case what < 3 && len(learners) > 1 && len(voters) > 2:
		for i := range 2 {
			add(learners[i], core.Voter)
			add(voters[i], core.Removed)
		}
	case what == 3 && len(voters) > 3:
		add(voters[0], core.Removed)
	case what == 4 && len(voters) > 3:
		add(voters[0], core.Learner)
	case what == 5 && len(learners) > 1:
		add(learners[0], core.Voter)
	default:
		s := &server{id: first + uint64(len(c.servers))<<8, voters: c.servers[0].voters}
		c.servers = append(c.servers, s)
		c.start(s)
		add(s.id, core.Learner)
	}
	c.settle(leader, func(now uint64) (core.Step, error) {
		_, step, err := leader.core.StartChange(now, change, false)
		return step, err
	})
}

// trouble does something that a service has to live with.
func (c *cluster) trouble() {
	s := c.servers[c.dice.IntN(len(c.servers))]
	switch leader := c.leader(); c.dice.IntN(8) {
	case 0, 1:
		for _, s := range c.servers {
			if c.dice.IntN(2) == 0 {
				c.apart = append(c.apart, s.id)
			}
		}
	case 2:
		if s.core != nil {
			c.kill(s)
		}
	case 3:
		if leader != nil {
			c.settle(leader, func(now uint64) (core.Step, error) { return leader.core.Transfer(now, s.id) })
		}
	default:
		if leader != nil {
			c.change(leader)
		}
	}
}

// restart starts the servers that are down, but for one at times.
func (c *cluster) restart(all bool) {
	for _, s := range c.servers {
		if s.core == nil && (all || c.dice.IntN(3) > 0) {
			c.start(s)
		}
	}
}

// first is the ID of the first server: a large one, as etcd's are.
const first = 0x8e9e05c521646900

// live is the life of a service: 40 times trouble, then peace, in which it has to get on.
func live(t *testing.T, seed uint64, dir string) {
	c := &cluster{t: t, dir: dir, dice: rand.New(rand.NewPCG(seed, 0)), begun: time.Now()}
	var voters []uint64
	for i := range uint64(3) {
		voters = append(voters, first+i<<8)
		c.servers = append(c.servers, &server{id: voters[i]})
	}
	for _, s := range c.servers {
		s.voters = voters
		c.start(s)
	}
	for range 40 {
		c.run(c.dice.Uint64N(3000))
		c.apart = nil
		c.trouble()
		c.run(c.dice.Uint64N(10))
		c.trouble()
		if leader := c.leader(); leader != nil {
			c.propose(leader, c.dice.IntN(10))
		}
		c.restart(false)
	}
	c.apart = nil
	c.restart(true)
	c.run(15_000)
	leader := c.leader()
	if leader == nil {
		t.Fatalf("seed %d: no leader 15 s after the last trouble", seed)
	}
	before := leader.applied
	c.propose(leader, 1)
	c.run(1000)
	if leader.applied == before {
		t.Errorf("seed %d: a command was not applied within a second, in peace", seed)
	}
	for _, s := range c.servers {
		s.observer.Stopped()
		c.kill(s)
	}
}

// Every seed in $OBSERVER_SEEDS, such as 10-20, leaves its trace in a directory of its own
// below $OBSERVER_TRACES: labrun's tests look for broken rules in them.
func TestServicesRecordThemselves(t *testing.T) {
	from, to := uint64(1), uint64(3)
	if seeds := os.Getenv("OBSERVER_SEEDS"); seeds != "" {
		if _, err := fmt.Sscanf(seeds, "%d-%d", &from, &to); err != nil {
			t.Fatalf("OBSERVER_SEEDS=%s is not of the form 10-20: %v", seeds, err)
		}
	}
	parent := os.Getenv("OBSERVER_TRACES")
	if parent == "" {
		parent = t.TempDir()
	}
	for seed := from; seed <= to; seed++ {
		dir := filepath.Join(parent, fmt.Sprint(seed))
		if err := os.MkdirAll(dir, 0o777); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) { live(t, seed, dir) })
		recorded, err := trace.Read(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range []trace.Kind{trace.Name, trace.Make, trace.Member, trace.Alive, trace.RoleChange, trace.Persist, trace.Commit, trace.Apply, trace.Kill} {
			if !slices.ContainsFunc(recorded.Events, func(e trace.Event) bool { return e.Kind == kind }) {
				t.Errorf("seed %d: no %v was recorded", seed, kind)
			}
		}
	}
}
