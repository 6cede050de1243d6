package raft

// Tests that the course does not have, for mistakes that its tests notice by luck.

import (
	"testing"
	"time"

	"6.5840/rafttest"
)

func TestHardOldCandidates3A(t *testing.T) {
	makeTest(t, 15, true, false).run("Test (3A): old candidates do not hold up the election", rafttest.HardOldCandidates)
}

func TestHardFigure8Forced3B(t *testing.T) {
	makeTest(t, 5, true, false).run("Test (3B): an old term's entry is not committed by counting", rafttest.HardFigure8Forced)
}

// The service of a Raft that was killed ends with applyCh, which its skeleton
// promises to close, and on which the next lab relies.
func TestHardClosedApplyCh3C(t *testing.T) {
	ts := makeTest(t, 3, true, false)
	defer ts.cleanup()

	ts.Begin("Test (3C): the killed close applyCh")
	ts.cluster.One(101, 3, true)
	dead := append([]*rfsrv{}, ts.srvs...)
	ts.g.Shutdown()
	time.Sleep(5 * RaftElectionTimeout)
	for i, rs := range dead {
		select {
		case <-rs.drained:
		default:
			ts.Fatalf("server %d was killed, and its applyCh is still open: close it after Kill, because lab 4's rsm waits for that", i)
		}
	}

	ts.g.StartServers()
	ts.cluster.One(102, 3, true)
}
