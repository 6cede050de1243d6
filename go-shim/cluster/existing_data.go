package cluster

import (
	"context"
	"errors"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

// The state at Init replaces that of every server that joins, and a DurableFSM may be the only copy of a service's
// existing data. An FSM cannot say that it is empty, and equal states need not be saved as equal bytes. So Init compares sizes.

// measuredBytesMax bounds the work at a start. States of this size or more count as equal.
const measuredBytesMax = 64 << 20

// beginMeasuring lets the node measure a DurableFSM. Open must not wait for that, because Save may wait for Open.
func (s *Server) beginMeasuring(fsm raft.FSM) {
	if durable, ok := fsm.(raft.DurableFSM); ok {
		s.measured = raft.Internals(s.Node).InspectInitialState(func() { s.existingBytes.Store(int64(s.measure(durable))) })
	}
}

// isMeasuring reports whether existingBytes is still unknown.
func (s *Server) isMeasuring() bool {
	select {
	case <-s.measured:
		return false
	default:
		return s.measured != nil
	}
}

// awaitMeasurement waits until existingBytes is known.
func (s *Server) awaitMeasurement(ctx context.Context) (err error) {
	for err == nil && s.isMeasuring() {
		err = s.pause(ctx, s.timeouts.round, s.measured)
	}
	return err
}

// measure returns the size of a snapshot.
func (s *Server) measure(durable raft.DurableFSM) int {
	counter := byteCounter{node: s.Node}
	if write, err := durable.Save(); err == nil && write != nil {
		_ = write(&counter) // the bytes before a failure are data too
	}
	return min(counter.bytes, measuredBytesMax)
}

var errMeasured = errors.New("cluster: the rest of this snapshot is not needed")

// byteCounter is an io.Writer that fails after measuredBytesMax, or once the node has stopped or belongs to a cluster.
type byteCounter struct {
	node  *raft.Node
	bytes int
}

func (c *byteCounter) Write(b []byte) (int, error) {
	select {
	case <-c.node.Done():
		return 0, raft.ErrClosed
	default:
	}
	if c.bytes >= measuredBytesMax || c.node.State().Term > 0 {
		return 0, errMeasured
	}
	c.bytes += len(b)
	return len(b), nil
}

// errMoreData is why Init rejects a peer that has a larger state.
func errMoreData(peer status) error {
	return fmt.Errorf("%w: the FSM at %s has more data than this server's, and would lose it: choose the server whose "+
		"data the cluster must have, restart the others with their FSMs' files moved aside, and run the init on that server", raft.ErrConfig, peer.at)
}
