package rafttest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// withPair calls f with a cluster of two servers, in which each commit needs both directions.
func withPair(t *testing.T, f func(c *Cluster, leader, follower uint64)) {
	Run(t, 2, func(c *Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, newCounts(), c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader().State().ID
		time.Sleep(time.Second)
		f(c, leader, 3-leader)
	})
}

// commit returns how long a command of this size takes, or an error after 800 ms.
func commit(node *raft.Node, bytes int) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 800*time.Millisecond)
	defer cancel()
	began := time.Now()
	_, err := node.Propose(ctx, make([]byte, bytes))
	return time.Since(began), err
}

func TestFaultsStopCommitsInTheirDirection(t *testing.T) {
	for name, test := range map[string]struct {
		fault            func(n *Network, leader, follower uint64)
		arrives, commits bool
	}{
		"requests dropped": {func(n *Network, l, f uint64) { n.SetLink(l, f, Link{Down: true}) }, false, false},
		"replies dropped":  {func(n *Network, l, f uint64) { n.SetLink(f, l, Link{Down: true}) }, true, false},
		"replies lost":     {func(n *Network, l, f uint64) { n.SetLink(f, l, Link{Loss: 1}) }, true, false},
		"duplicates":       {func(n *Network, _, _ uint64) { n.SetLinks(Link{Duplication: 1}) }, true, true},
		"partition":        {func(n *Network, l, _ uint64) { n.Partition(l) }, false, false},
		"same side":        {func(n *Network, l, f uint64) { n.Partition(l, f) }, true, true},
		"firewall":         {func(n *Network, l, _ uint64) { n.Filter(func(from, _ uint64, _ []byte) bool { return from == l }) }, true, true},
		"filter":           {func(n *Network, l, _ uint64) { n.Filter(func(from, _ uint64, _ []byte) bool { return from != l }) }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, func(c *Cluster, leader, follower uint64) {
				before := c.Nodes[follower].State().LastIndex
				test.fault(c.Network, leader, follower)
				_, err := commit(c.Nodes[leader], 1)
				if arrives := c.Nodes[follower].State().LastIndex > before; arrives != test.arrives || (err == nil) != test.commits {
					c.Errorf("the entry arrived: %t; Propose: %v", arrives, err)
				}
			})
		})
	}
}

func TestDelayAndBandwidthAddUp(t *testing.T) {
	withPair(t, func(c *Cluster, leader, _ uint64) {
		c.Network.SetLinks(Link{Delay: 20 * time.Millisecond, BytesPerSecond: 1_000_000})
		if took, err := commit(c.Nodes[leader], 50_000); err != nil || took < 90*time.Millisecond || took > 95*time.Millisecond {
			c.Errorf("a commit took %v, want 50 ms for the bytes and 40 ms for the round trip: %v", took, err)
		}
	})
}

func TestRequestArrivesOnlyAtTheReceiversAddress(t *testing.T) {
	withPair(t, func(c *Cluster, _, _ uint64) {
		e := c.Network.AddressedEndpoint(3)
		for address, want := range map[string]string{Address(1): "bad request", Address(2): "is server 2", Address(4): "unreachable", "1": "no host"} {
			e.SetAddress(1, address)
			result := make(chan error)
			e.Send(1, []byte("?"), func(_ []byte, err error) { result <- err })
			if err := <-result; err == nil || !strings.Contains(err.Error(), want) {
				c.Errorf("at %q: %v, want %q", address, err, want)
			}
		}
	})
}

func TestCrashKeepsOnlyWhatIsDurable(t *testing.T) {
	for crashAt, wantTerm := range map[time.Duration]uint64{400 * time.Millisecond: 0, 600 * time.Millisecond: 7} {
		synctest.Test(t, func(t *testing.T) {
			var s Storage
			s.SetDelay(time.Second)
			time.AfterFunc(crashAt, s.Crash)
			err := s.Save(&raft.Change{Term: 7})
			if stored, _ := s.Copy().Load(); !errors.Is(err, errCrashed) || stored.Term != wantTerm {
				t.Errorf("after a crash at %v, Save returned %v and the term is %d", crashAt, err, stored.Term)
			}
		})
	}
}
