package cluster

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

func TestNextInitStep(t *testing.T) {
	for _, c := range []struct {
		obstacle     error
		isContended  bool
		inTime, late initStep
	}{
		{nil, false, createCluster, createCluster},
		{nil, true, askAgain, askAgain},
		{ErrSilentPeer, false, askAgain, rejectInit},
		{ErrSilentPeer, true, askAgain, rejectInit},
		{ErrInitialized, false, rejectInit, rejectInit},
		{ErrInitialized, true, rejectInit, rejectInit},
		{raft.ErrConfig, false, rejectInit, rejectInit},
		{raft.ErrConfig, true, rejectInit, rejectInit},
	} {
		inTime := nextInitStep(c.obstacle, c.isContended, time.Second)
		late := nextInitStep(c.obstacle, c.isContended, 0)
		if inTime != c.inTime || late != c.late {
			t.Errorf("%+v: got %v in time and %v late", c, inTime, late)
		}
	}
}
