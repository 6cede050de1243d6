package finite

import (
	"context"
	"os"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
)

// outage isolates a server up to four times, each for less or more than the transport's timeout.
func (w *world) outage(s search.Step) {
	server := w.pick(s.Who)
	if server == nil {
		return
	}
	length := []time.Duration{2, 12, 25, 45}[s.Which%4] * time.Second
	w.Note("isolate %v for %v, %d times", server, length, 1+s.How%4)
	for range 1 + s.How%4 {
		w.disturb(func() {
			server.isIsolated.Store(true)
			time.Sleep(length)
			if s.Which >= 8 {
				w.write(2, snapshotBytes)
			}
			server.isIsolated.Store(false)
		})
		time.Sleep(w.timeout)
	}
}

// stall makes the next call of one method of an FSM take up to four minutes.
func (w *world) stall(s search.Step) {
	server := w.pick(s.Who)
	if server == nil {
		return
	}
	method, length := []string{"Apply", "Apply", "Save", "Sync"}[s.Which%4], time.Duration(1+s.Which/4)*time.Minute
	w.Note("the next %s of %v takes %v", method, server, length)
	server.fsm.locked(func() { server.fsm.stalls[method] = length })
	w.locked(func() { w.stalls += length })
	if method != "Apply" {
		w.write(2, snapshotBytes)
	}
	time.Sleep(2 * w.timeout)
	server.fsm.locked(func() { clear(server.fsm.stalls) })
}

// fillDisk leaves one disk, or all, the log's reserve and room for a part of a snapshot or a little more.
// If the logs have a tail, some variants first fill that, and then leave only half of the reserve.
func (w *world) fillDisk(s search.Step) {
	takesReserve := w.tailBytes > 0 && s.How%2 == 1
	if takesReserve {
		w.outgrow()
		w.outgrow()
	}
	servers := w.running()
	if one := w.pick(s.Who); one != nil && s.Which < 12 {
		servers = []*server{one}
	}
	for _, server := range servers {
		files, log := server.disk.Usage()
		room := w.stateBytes * int64(1+s.Which%4*2) / 6
		if takesReserve {
			room = -(files + log) / 20
		}
		w.Note("fill the disk of %v, except for %d KiB and the reserve", server, room>>10)
		server.disk.isTight.Store(true)
		server.disk.SetCapacity((files + log + room) * 10 / 9)
	}
	if s.How%2 == 0 {
		w.write(2, snapshotBytes/2)
	}
}

// failSync makes one of the next two syncs of every disk fail.
func (w *world) failSync(s search.Step) {
	w.Note("sync %d from now fails on every disk", 1+s.Which%2)
	for _, server := range w.running() {
		server.disk.FailSync(1 + s.Which%2)
	}
}

// vanish removes the snapshot directory under a running server, which must say so unless it has a
// new file by then. In half of the variants the log vanishes too, and the server must not serve. The
// operator then stops the server and puts the files back.
func (w *world) vanish(s search.Step) {
	server := w.pick(s.Who)
	if server == nil {
		return
	}
	d := server.disk
	lacksFile := func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.storedFile() != "" && !slices.Contains(d.files(), d.storedFile())
	}
	server.wanted.Add(1)
	ctx, cancel := context.WithTimeout(w.ctx, w.workLimit())
	defer cancel()
	_, err := server.node.TakeSnapshot(ctx)
	withLog := s.Which%2 == 1
	w.Note("take a snapshot at %v (%v), and remove its directory; with the log: %v", server, err, withLog)
	w.Count("check 3: vanished files")
	w.disturb(func() {
		d.hasVanished.Store(true)
		d.hasLostLog.Store(withLog)
		search.Must(os.Rename(d.dir, d.dir+".away"))
		isReported := func() bool {
			return !server.canServe() || !withLog && (w.library.health(server.node) != nil || !lacksFile())
		}
		if !search.Eventually(2*w.timeout, w.timeout/4, isReported) {
			w.Violate(readiness, "a server without its files is healthy", "%v", server)
		}
		time.Sleep(time.Duration(s.How) * w.timeout)
		w.Note("kill %v, put its files back, and start it", server)
		server.kill()
		linkFiles(d.dir+".away", d.dir)
		search.Must(os.RemoveAll(d.dir + ".away"))
		d.hasVanished.Store(false)
		d.hasLostLog.Store(false)
		server.start()
	})
}
