package finite

import (
	"errors"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// slowDiskBytes is what a disk saves in one election timeout during a burst. A full backlog would look like a hung disk.
const slowDiskBytes = backlogBytes * 3 / 4

// burst slows the disks down, and proposes more commands concurrently than the leader's backlog holds. In half of the
// variants they arrive at all servers. The load alone must cause no election and no unknown outcome.
func (w *world) burst(s search.Step) {
	leader, servers := w.leader(), w.running()
	if leader == nil {
		return
	}
	if s.How%2 == 0 {
		servers = []*server{leader}
	}
	size := 2 << 10 << (s.Which % 4)
	count, term := backlogBytes*5/4/size, leader.node.State().Term
	w.Note("let %d servers propose %d commands of %d KiB, with slow disks", len(servers), count, size>>10)
	w.Count("check 1: a burst")
	w.locked(func() { w.owedBytes += int64(count * size) })
	w.areDisksSlow.Store(true)
	defer w.areDisksSlow.Store(false)
	var calls sync.WaitGroup
	errs, handovers := make([]error, count), w.handovers.Load()
	w.disturb(func() { // the burst may outrun a follower, which then needs a snapshot
		for i := range errs {
			calls.Go(func() { errs[i] = w.propose(servers[i%len(servers)], size, w.workLimit()) })
		}
		calls.Wait()
	})
	state, failed := leader.node.State(), slices.IndexFunc(errs, isFailureOfBurst)
	switch {
	case w.handovers.Load() > handovers:
		w.Count("exception: a burst fills the leader's log")
	case state.Term != term || state.Role != raft.Leader:
		w.Violate(progress, "a burst costs the leadership", "%v led term %d, and is a %v in term %d", leader, term, state.Role, state.Term)
	case failed >= 0:
		w.Violate(progress, "a command of a burst fails", "%v: %v", servers[failed%len(servers)], errs[failed])
	}
}

func isFailureOfBurst(err error) bool {
	return err != nil && !errors.Is(err, raft.ErrOverloaded) && !errors.Is(err, raft.ErrOvertaken)
}

// awaitSlowDisk takes the time of a write during a burst.
func (d *disk) awaitSlowDisk(change *raft.Change) {
	w, s := d.host.world, d.host.server.Load()
	if s == nil || !w.areDisksSlow.Load() {
		return
	}
	bytes := 0
	for _, entry := range change.Entries {
		bytes += len(entry.Data)
	}
	s.sleep(w.timeout * time.Duration(bytes) / slowDiskBytes)
}
