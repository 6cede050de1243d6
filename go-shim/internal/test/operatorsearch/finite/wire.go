package finite

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/trace"
	"pontoon.dev/go-shim/transport"
)

// wire is a server's TCP transport. It checks what passes, and changes nothing.
type wire struct {
	*transport.Group
	server *server
}

// ReportsLosses repeats the promise of the Group.
func (*wire) ReportsLosses(any) bool { return true }

// Send implements raft.Transport.
func (t *wire) Send(to uint64, request []byte, done func([]byte, error)) {
	s, w := t.server, t.server.world
	if m, ok := forward.Decode(request); ok && m.Kind == forward.Commands {
		s.forwardedBytes.Add(int64(len(request)))
	}
	switch m, _, _ := raft.Describe(request); {
	case m.Type == trace.AppendEntries && m.Entries > 0:
		s.checkMemory(m.Index)
	case m.Type == trace.TimeoutNow && !w.isTransferring.Load():
		s.checkSuccessor(w.hosts[to-1].server.Load())
	}
	t.Group.Send(to, request, done)
}

// checkSuccessor checks a leader's own choice, which must not be a busy server if an idle one could serve.
func (s *server) checkSuccessor(target *server) {
	w := s.world
	w.Count("check 3: a leader chooses its successor")
	isBetter := func(other *server) bool {
		return other != s && other.id <= uint64(w.size) && !other.isIsolated.Load() && other.node.Health() == nil && other.fsm.isIdle()
	}
	if target != nil && target.fsm.isBusy(w.timeout/2) && slices.ContainsFunc(w.running(), isBetter) {
		w.Violate(readiness, "leadership goes to a server that is busy", "%v", target)
	}
}

// checkMemory checks a leader that sends the entries after an index. It has kept in memory those that
// its snapshot has replaced.
func (s *server) checkMemory(after uint64) {
	w := s.world
	s.disk.mu.Lock()
	compacted := s.disk.snapshotIndex
	s.disk.mu.Unlock()
	if after >= compacted {
		return
	}
	w.Count("check 2: entries that are only in memory")
	w.mu.Lock()
	defer w.mu.Unlock()
	bytesUpTo := func(index uint64) int64 {
		for ; ; index-- {
			if state, ok := w.states[index]; ok {
				return state.Bytes
			}
		}
	}
	if kept := bytesUpTo(compacted) - bytesUpTo(after); kept > w.keptBytesMax() {
		w.Violate(bounds, "a leader's memory grows beyond its bound", "%v has kept %d KiB of entries", s, kept>>10)
	}
}

// FetchSnapshot implements raft.Fetcher.
func (t *wire) FetchSnapshot(ctx context.Context, from uint64, name string, offset int64) (io.ReadCloser, error) {
	source, err := t.Group.FetchSnapshot(ctx, from, name, offset)
	if err != nil {
		return nil, err
	}
	s := t.server
	<-s.ready
	s.world.Note("    %v downloads %s from server %d, at byte %d", s, name, from, offset)
	if s.downloads.Add(1) > 1 {
		s.world.Violate(progress, "two downloads run at once", "%v", s)
	}
	s.disk.transfer.begin(name, offset, s.node.State().Term)
	return &download{source, &s.disk.transfer, sync.OnceFunc(func() { s.downloads.Add(-1) })}, nil
}

type download struct {
	io.ReadCloser
	transfer *transfer
	end      func()
}

func (d *download) Read(b []byte) (int, error) {
	count, err := d.ReadCloser.Read(b)
	d.transfer.receive(int64(count))
	return count, err
}

func (d *download) Close() error {
	d.end()
	return d.ReadCloser.Close()
}

// transfer counts the bytes of the latest snapshot that was sent to one disk.
type transfer struct {
	host *host
	disk *disk

	mu       sync.Mutex
	name     string
	term     uint64    // when the first download of the file began
	began    time.Time // of the latest download
	position int64
	bytes    int64
}

// begin checks the start of a download.
func (t *transfer) begin(name string, offset int64, term uint64) {
	w := t.host.world
	w.Count("check 1: a download")
	t.mu.Lock()
	defer t.mu.Unlock()
	var lastFault time.Time
	w.locked(func() { lastFault = w.lastFault })
	// An announcement that has waited in a connection may be followed by a newer one.
	isDisturbed := !lastFault.Before(t.began) || time.Since(lastFault) < 2*w.timeout
	switch isUnfinished := t.name != "" && t.position < w.stateBytes; {
	case name == t.name && !isDisturbed:
		t.bytes += 2 * simnet.BufferBytes // what was in flight
	case name == t.name, !isUnfinished, isDisturbed, t.disk.isTight.Load():
	case term > t.term && name[:20] > t.name[:20]: // the names begin with the index
		w.Count("exception: a new leader has a newer snapshot")
	default:
		w.Violate(progress, "a download is abandoned without a fault", "%v had %d KiB of %s", t.host, t.position>>10, t.name)
	}
	if name != t.name || t.disk.isTight.Load() {
		t.name, t.term, t.bytes = name, term, 0
	}
	t.began, t.position = time.Now(), offset
}

func (t *transfer) receive(count int64) {
	w := t.host.world
	t.mu.Lock()
	defer t.mu.Unlock()
	t.position += count
	if t.bytes += count; t.name != "" && t.bytes > w.stateBytes+w.stateBytes/4+2*simnet.BufferBytes {
		w.Violate(progress, "a snapshot is sent more than once", "%v has been sent %d KiB of %s", t.host, t.bytes>>10, t.name)
	}
}

// noteKill allows for the buffer of the file, which is lost.
func (t *transfer) noteKill() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes = max(t.bytes-256<<10, 0)
}

// forget follows a fault of the disk, after which the whole file may be needed again.
func (t *transfer) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.name = ""
}
