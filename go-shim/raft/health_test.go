package raft_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

func TestHealthReportsAFollowerThatNeedsASnapshot(t *testing.T) {
	filed(t, func(c *cluster, folder func(id uint64) string) {
		c.StartAll()
		leader := c.Leader()
		late := c.other(leader)
		c.Network.Isolate(late, true)
		for i := range 100 {
			c.propose(fmt.Sprint(i), late)
		}
		synctest.Wait()
		damage(t, folder(c.id(leader))) // the follower cannot catch up with this file
		c.Network.Isolate(late, false)
		c.Until("the follower reports it", func() bool { return errors.Is(c.Nodes[late].Health(), raft.ErrBehind) })
		if err := leader.Health(); err != nil {
			t.Errorf("the leader: %v", err)
		}
		c.propose("more", late)
		synctest.Wait()
		if _, err := leader.TakeSnapshot(context.Background()); err != nil {
			t.Fatal(err)
		}
		c.Crash(late) // ends the transfer of the corrupt file
		time.Sleep(10 * time.Second)
		c.Start(late)
		c.Until("the follower has caught up", func() bool {
			return c.fsms[late].String() == c.fsms[c.id(leader)].String() && c.Nodes[late].Health() == nil
		})
	})
}

// expiring is a transport whose certificate needs renewal an hour before it expires.
type expiring struct {
	raft.Transport
	expiry time.Time
}

func (e expiring) CheckCertificate() (time.Time, error) {
	if time.Until(e.expiry) < time.Hour {
		return e.expiry, errors.New("expires soon")
	}
	return e.expiry, nil
}

// An expired certificate ends in a lost leader, and Health must still name the cause.
func TestHealthReportsTheCertificateBesideOtherProblems(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		expiry := time.Now().Add(time.Hour + time.Minute)
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, &journal{}, c.Stores[config.ID], expiring{c.Network.Endpoint(config.ID), expiry})
		}
		c.StartAll()
		node := c.Leader()
		if err, got := node.Health(), node.Stats().CertificateExpiry; err != nil || !got.Equal(expiry) {
			t.Errorf("with a valid certificate: %v, expiry %v", err, got)
		}
		c.Network.Isolate(node.State().ID, true)
		time.Sleep(time.Minute)
		if err := node.Health(); !errors.Is(err, raft.ErrCertificate) || !errors.Is(err, raft.ErrNoLeader) {
			t.Errorf("Health returns %v", err)
		}
	})
}

func TestHealthReportsAStalledFSM(t *testing.T) {
	runWith(t, 1, func(*raft.Node, *journal, raft.Entry) { time.Sleep(time.Minute) }, func(c *cluster) {
		leader := c.Leader()
		time.Sleep(time.Minute) // idle time does not count
		leader.Start([]byte("slow"))
		for _, step := range []struct {
			wait time.Duration
			want error
		}{{time.Second, nil}, {9 * time.Second, raft.ErrApplyStalled}, {time.Minute, nil}} {
			time.Sleep(step.wait)
			if err := leader.Health(); !errors.Is(err, step.want) {
				t.Errorf("after another %v: %v, want %v", step.wait, err, step.want)
			} else if err != nil && !strings.Contains(err.Error(), "wait, and restart the server only if") {
				t.Errorf("a command that will finish gets the advice %q", err)
			}
		}
	})
}
