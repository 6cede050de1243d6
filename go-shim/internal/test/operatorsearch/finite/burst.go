package finite

import (
	"errors"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

const (
	// slowDiskBytes is what a disk saves in one election timeout during a burst. A full backlog would look like a hung disk.
	slowDiskBytes = backlogBytes * 3 / 4
	// measuredBytes is the size from which a Save tells a server the speed of its disk. With appendBytes, the smallest
	// part of a batch has 64 KiB, and a slow disk here saves 96 KiB in the minimum election timeout.
	measuredBytes = 4 << 10
)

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
	isSudden := leader.disk.seemsFast()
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
	isDeposed := state.Term != term || state.Role != raft.Leader
	switch {
	case w.handovers.Load() > handovers:
		w.Count("exception: a burst fills the leader's log")
	case isDeposed && isSudden:
		w.Count("exception: a disk is suddenly much slower")
	case isDeposed:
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
	if s == nil {
		return
	}
	bytes := 0
	for _, entry := range change.Entries {
		bytes += len(entry.Data)
	}
	if w.areDisksSlow.Load() {
		s.sleep(w.timeout * time.Duration(bytes) / slowDiskBytes)
	} else if bytes >= measuredBytes/2 { // the server also counts the entries' overhead
		d.lastFastSave.Store(time.Now().UnixNano())
	}
}

// seemsFast reports whether the server may still rely on a speed that it has measured outside a burst. It does so for
// ten minimum election timeouts.
func (d *disk) seemsFast() bool {
	return time.Since(time.Unix(0, d.lastFastSave.Load())) <= 10*d.host.world.timeout/2
}
