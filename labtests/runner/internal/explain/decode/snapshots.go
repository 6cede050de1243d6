package decode

import (
	"slices"

	"pontoon.dev/go-shim/trace"
)

// The ApplyMsg of 2018 and 2020 has no fields for snapshots, so each Raft delivers them
// in its own way. A trace then shows a delivery without an index, as if it were a
// command, or not at all.

// sentSnapshots are the snapshots that one server has been sent.
type sentSnapshots struct {
	ends       map[uint64]bool // their last indexes
	unreadable bool            // it was sent a request that may have been one
	Recent     bool            // one has arrived since the server last applied an entry
}

// SnapshotsSent tracks sentSnapshots by server.
type SnapshotsSent map[int]*sentSnapshots

func (all SnapshotsSent) Of(server int) *sentSnapshots {
	if all[server] == nil {
		all[server] = &sentSnapshots{ends: map[uint64]bool{}}
	}
	return all[server]
}

// Handle notes a request that has arrived at a server.
func (all SnapshotsSent) Handle(server int, m *trace.Message) {
	switch s := all.Of(server); {
	case Readable(m) && m.Type == trace.InstallSnapshot:
		s.ends[m.Index], s.Recent = true, true
	case UnreadableChange(m):
		s.unreadable = true
	}
}

// Explains reports whether a snapshot accounts for applying index directly after last.
func (s *sentSnapshots) Explains(last, index uint64) bool {
	return s.ends[index-1] || s.unreadable || s.Recent && index > last
}

// UnmaskSnapshots returns the events with those deliveries marked as snapshots that look
// like commands: they have no index, or jump to the end of a snapshot that was sent.
func UnmaskSnapshots(events []trace.Event) []trace.Event {
	sent, last, requests := SnapshotsSent{}, map[int]uint64{}, map[uint64]*trace.Message{}
	events = slices.Clone(events)
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == trace.Make:
			last[e.Server] = 0
		case e.Kind == trace.Send && e.Message != nil:
			requests[e.Message.ID] = e.Message
		case e.Kind == trace.Handle && e.Message != nil && requests[e.Message.ID] != nil:
			sent.Handle(e.Peer, requests[e.Message.ID])
		case e.Kind != trace.Receive:
		case e.Index == last[e.Server]+1:
			last[e.Server]++
		case e.Index == 0 || sent.Of(e.Server).ends[e.Index] && !sent.Of(e.Server).ends[e.Index-1]:
			e.Flag, e.Digest, e.Text, last[e.Server] = true, 0, "", max(e.Index, last[e.Server])
		default: // after a restart this may be the restored snapshot, so its command is not compared
			if last[e.Server] == 0 {
				e.Digest = 0
			}
			last[e.Server] = e.Index
		}
	}
	return events
}
