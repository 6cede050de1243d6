package metrics_test

import (
	"errors"
	"fmt"
	"testing"

	"pontoon.dev/go-shim/internal/transporterr"
	"pontoon.dev/go-shim/metrics"
	"pontoon.dev/go-shim/raft"
)

func TestCanServeTellsWarningsFromFaults(t *testing.T) {
	corrupt := fmt.Errorf("%w: %w", raft.ErrSnapshotFailed, raft.ErrCorrupt)
	for _, warning := range []error{nil, raft.ErrCertificate, corrupt, raft.ErrForeignCluster} {
		if !metrics.CanServe(warning) {
			t.Errorf("%v counts as a fault", warning)
		}
		for _, fault := range []error{raft.ErrNoLeader, raft.ErrLeaderUnreachable, raft.ErrNotCommitting, raft.ErrBehind, raft.ErrDiskHangs, transporterr.ErrListenerEnded} {
			if health := errors.Join(fault, warning); metrics.CanServe(health) {
				t.Errorf("%q counts as a warning", health)
			}
		}
	}
}
