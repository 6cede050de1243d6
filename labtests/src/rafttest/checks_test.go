package rafttest

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// silent is a harness whose servers are up, and lead nothing.
type silent struct {
	Harness
	mu   sync.Mutex
	said string
}

func (*silent) Raft(int) Raft                          { return follower{} }
func (*silent) Connected(int) bool                     { return true }
func (*silent) Note(time.Time, string, ...interface{}) {}

func (s *silent) Fatalf(format string, args ...interface{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

type follower struct{}

func (follower) Start(interface{}) (int, int, bool) { return -1, 3, false }
func (follower) GetState() (int, bool)              { return 3, false }

// verdict runs f in virtual time, and returns how the test would fail and when f
// has ended.
func verdict(t *testing.T, f func(c *Cluster)) (said string, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		s := &silent{}
		c, begun, ended := NewCluster(t, 3, s), time.Now(), make(chan time.Duration)
		go func() {
			defer func() { ended <- time.Since(begun) }()
			f(c)
		}()
		took = <-ended
		said = s.said
	})
	return said, took
}

func TestVerdicts(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		f    func(c *Cluster)
		said string
		took time.Duration
	}{
		"nobody leads":       {func(c *Cluster) { c.One(7, 3, true) }, "one(7) failed to reach agreement", 10 * time.Second},
		"nobody leads, once": {func(c *Cluster) { c.One(7, 3, false) }, "one(7) failed to reach agreement", 10 * time.Second},
		"the test ends": {func(c *Cluster) {
			time.AfterFunc(1020*ms, c.Finish)
			// Without a leader it asks again every 50 ms.
			if got := c.One(7, 3, false); got != -1 {
				t.Errorf("One returns %d", got)
			}
		}, "", 1050 * ms},
		"too few apply": {func(c *Cluster) {
			c.Log(1).Apply(1, 7)
			c.wait(1, 2, -1)
		}, "only 1 servers applied index 1; 2 should have", 30710 * ms},
		"a term ends": {func(c *Cluster) {
			if got := c.wait(1, 2, 2); got != -1 {
				t.Errorf("wait returns %v", got)
			}
		}, "", 10 * ms},
		"servers differ": {func(c *Cluster) {
			c.logs[0].commands[1], c.logs[2].commands[1] = 7, int64(7)
			c.NCommitted(1)
		}, "servers applied 7 and 7 at index 1", 0},
		"agreement": {func(c *Cluster) {
			c.Log(1).Apply(1, 7)
			c.checkNoAgreement(1)
		}, "1 servers committed index 1 without a majority", 0},
	} {
		if said, took := verdict(t, tt.f); said != tt.said || took != tt.took {
			t.Errorf("%s: %q after %v, not %q after %v", name, said, took, tt.said, tt.took)
		}
	}
}

// The pauses are 10, 20, 40 … 1280 ms and then 1280 each, 30 in all: polls are
// at 0, 10, 30, 70 … 2550, 3830 … 29430 and 30710 ms.
func TestWait(t *testing.T) {
	for applied, want := range map[time.Duration]time.Duration{
		-1: 0, 5: 10, 25: 30, 1500: 2550, 2600: 3830, 29000: 29430, 30500: 30710,
	} {
		said, took := verdict(t, func(c *Cluster) {
			c.Log(2).Apply(1, "text")
			time.AfterFunc(applied*time.Millisecond, func() { c.Log(0).Apply(1, "text") })
			synctest.Wait()
			if got := c.wait(1, 2, -1); got != "text" {
				t.Errorf("wait returns %v", got)
			}
		})
		if said != "" || took != want*time.Millisecond {
			t.Errorf("applied after %d ms, wait ends after %v, not %d ms: %q", applied, took, want, said)
		}
	}
}

// A failing CheckOneLeader has ten rounds of 450 to 549 ms. By Hoeffding, the
// mean of 2000 is off by more than 250 ms with a probability below
// 2·exp(-2·2000·(250/990)²) = 8e-111.
func TestNobodyIsElected(t *testing.T) {
	const n = 2000
	var took [n]time.Duration
	said, _ := verdict(t, func(c *Cluster) {
		begun := time.Now()
		var wg sync.WaitGroup
		for i := range took {
			wg.Go(func() {
				defer func() { took[i] = time.Since(begun) }()
				c.CheckOneLeader()
			})
		}
		wg.Wait()
	})
	if said != "no connected server became leader" {
		t.Errorf("the test fails with %q", said)
	}
	sum := time.Duration(0)
	for _, d := range took {
		if d < 4500*time.Millisecond || d > 5490*time.Millisecond {
			t.Fatalf("one check took %v", d)
		}
		sum += d
	}
	if off := sum/n - 4995*time.Millisecond; off.Abs() > 250*time.Millisecond {
		t.Errorf("a check took %v on average", sum/n)
	}
}

func TestOursNamesOnlyAddedTests(t *testing.T) {
	if Ours("TestHardVoteTwice2C") == "" || Ours("TestBackup2B") != "" {
		t.Error("Ours confuses Pontoon's tests with the course's")
	}
}
