package raft_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/transport"
)

// shapedLinks is a cluster of three on links with limited bandwidth.
type shapedLinks struct {
	*rafttest.Cluster
	link rafttest.Link
	// overtaking gives messages without entries a network of their own, as transport.TCP does.
	overtaking *rafttest.Network
	sent       [4]atomic.Int64 // bytes of requests, by receiver
}

type shapedEndpoint struct {
	links *shapedLinks
	id    uint64
}

// reportingEndpoint declares that it reports every loss, as transport.Group does.
type reportingEndpoint struct{ raft.Transport }

func (e reportingEndpoint) ReportsLosses(self any) bool { return self == e }

func TestWrapperDoesNotInheritReportsLosses(t *testing.T) {
	group := new(transport.Group)
	wrapper := struct{ *transport.Group }{group}
	if !group.ReportsLosses(group) || wrapper.ReportsLosses(wrapper) {
		t.Error("only the group itself may promise to report every loss")
	}
}

func (e shapedEndpoint) Send(to uint64, request []byte, done func([]byte, error)) {
	e.links.sent[to].Add(int64(len(request)))
	network := e.links.Network
	if e.links.overtaking != nil && len(request) < 512 {
		if m, _, _ := raft.Describe(request); m.Entries == 0 {
			network = e.links.overtaking
		}
	}
	network.Endpoint(e.id).Send(to, request, done)
}

func startShaped(c *rafttest.Cluster, link rafttest.Link, heartbeatsOvertake bool, wrap ...func(raft.Transport) raft.Transport) *shapedLinks {
	s := &shapedLinks{Cluster: c, link: link}
	c.Network.SetLinks(link)
	if heartbeatsOvertake {
		s.overtaking = rafttest.NewNetwork(1)
		s.overtaking.SetLinks(rafttest.Link{Delay: link.Delay})
	}
	c.New = func(config raft.Config) (*raft.Node, error) {
		var endpoint raft.Transport = shapedEndpoint{s, config.ID}
		for _, f := range wrap {
			endpoint = f(endpoint)
		}
		node, err := raft.New(config, &counter{}, c.Stores[config.ID], endpoint)
		if err == nil && heartbeatsOvertake {
			s.overtaking.Attach(config.ID, node)
		}
		return node, err
	}
	c.StartAll()
	c.Leader()
	time.Sleep(2 * time.Second)
	return s
}

// burst appends commands to the leader's log, and returns the last index.
func (s *shapedLinks) burst(count, size int) (index uint64) {
	leader, command := s.Leader(), make([]byte, size)
	for range count {
		var err error
		if index, _, err = leader.Start(command); err != nil {
			s.Fatal(err)
		}
	}
	return index
}

// checkTransfer waits until a follower has the log up to index. It must have been sent the bytes
// about once, on a link that was busy after a few round trips, by the leader of term.
func (s *shapedLinks) checkTransfer(follower, index, term uint64, bytes int, began time.Time) {
	s.Helper()
	s.Until("the follower has the burst", func() bool { return s.Nodes[follower].State().LastIndex >= index })
	ideal := time.Duration(bytes) * time.Second / time.Duration(s.link.BytesPerSecond)
	if took, limit := time.Since(began), ideal*11/10+20*s.link.Delay+150*time.Millisecond; took > limit {
		s.Errorf("the transfer took %v; the link needs %v", took, ideal)
	}
	time.Sleep(2 * time.Second)
	if ratio := float64(s.sent[follower].Load()) / float64(bytes); ratio > 1.1 {
		s.Errorf("each byte was sent %.2f times", ratio)
	}
	if now := s.Leader().State().Term; now != term {
		s.Errorf("the term went from %d to %d", term, now)
	}
}

// For any rate, delay and entry size, a burst is sent once, fills the link and keeps the leader.
func TestBurstIsSentOnceAndFillsTheLink(t *testing.T) {
	for _, rate := range []int{50e3, 1e6, 12e6} {
		for _, delay := range []time.Duration{100 * time.Microsecond, 10 * time.Millisecond, 150 * time.Millisecond} {
			for _, size := range []int{500, 16 << 10, 512 << 10} {
				for _, overtake := range []bool{false, true} {
					if size > rate*2/3 {
						continue // one entry would take about an election timeout
					}
					t.Run(fmt.Sprintf("rate=%d,delay=%v,size=%d,overtake=%t", rate, delay, size, overtake), func(t *testing.T) {
						rafttest.Run(t, 3, func(c *rafttest.Cluster) {
							s := startShaped(c, rafttest.Link{BytesPerSecond: rate, Delay: delay}, overtake)
							state, count, began := s.Leader().State(), min(20*rate, 4<<20)/size, time.Now()
							s.checkTransfer(state.ID%3+1, s.burst(count, size), state.Term, count*size, began)
						})
					})
				}
			}
		}
	}
}

// An entry that takes many seconds looks like a lost one, unless the transport would report that.
func TestSlowEntryIsSentOnceIfLossesAreReported(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		const size = 1 << 20
		reporting := func(t raft.Transport) raft.Transport { return reportingEndpoint{t} }
		s := startShaped(c, rafttest.Link{BytesPerSecond: 200e3, Delay: time.Millisecond}, true, reporting)
		state, began := s.Leader().State(), time.Now()
		s.checkTransfer(state.ID%3+1, s.burst(1, size), state.Term, size, began)
	})
}

func TestCatchingUpFillsTheLinkAndDelaysNoWrite(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		const count, size, delay = 256, 16 << 10, 10 * time.Millisecond
		s := startShaped(c, rafttest.Link{BytesPerSecond: 1e6, Delay: delay}, false)
		leader := s.Leader()
		state := leader.State()
		behind := state.ID%3 + 1
		c.Crash(behind)
		index := s.burst(count, size)
		c.Until("the burst is committed", func() bool { return leader.State().CommitIndex >= index })
		c.Start(behind)
		s.sent[behind].Store(0)
		began := time.Now()
		for range 100 {
			proposed := time.Now()
			if _, err := leader.Propose(c.Context(), []byte("short")); err != nil || time.Since(proposed) > 3*delay {
				c.Fatalf("a write took %v: %v", time.Since(proposed), err)
			}
		}
		s.checkTransfer(behind, index, state.Term, count*size, began)
	})
}

// A slow disk has a high latency and no lack of bandwidth, so it must not shrink the window.
func TestSlowDisksGetALongPipeline(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		const count, size, save = 512, 16 << 10, 300 * time.Millisecond
		s := startShaped(c, rafttest.Link{BytesPerSecond: 1e9, Delay: time.Millisecond}, true)
		state := s.Leader().State()
		follower := state.ID%3 + 1
		c.Stores[follower].SetDelay(save)
		began, index := time.Now(), s.burst(count, size)
		c.Until("the follower has the burst", func() bool { return c.Nodes[follower].State().LastIndex >= index })
		if took := time.Since(began); took > 20*save {
			c.Errorf("the burst took %v with saves of %v", took, save)
		}
		if ratio := float64(s.sent[follower].Load()) / (count * size); ratio > 1.1 {
			c.Errorf("each byte was sent %.2f times", ratio)
		}
	})
}
