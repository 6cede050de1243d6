package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

// The state at Init replaces that of every server that joins, and a DurableFSM may be the only copy of a service's
// existing data. An FSM cannot say that it is empty, and equal states need not be saved as equal bytes. So Init compares sizes.

// measuredBytesMax bounds the work at a start. States of this size or more count as equal.
const measuredBytesMax = 64 << 20

// measurement is the result of an attempt to measure the state. The zero value means that there is nothing to lose.
type measurement struct {
	bytes     int64
	failure   string // why the size is unknown
	isPending bool   // the first attempt has not ended
}

// beginMeasuring lets the node measure a DurableFSM. Open must not wait for that, because Save may wait for Open.
func (s *Server) beginMeasuring(fsm raft.FSM) {
	durable, ok := fsm.(raft.DurableFSM)
	if !ok {
		return
	}
	s.existing.Store(&measurement{isPending: true})
	s.running.Go(func() {
		for {
			m := s.measureOnApplier(durable)
			s.existing.Store(&m)
			if m.failure == "" || s.pause(s.ctx, s.timeouts.round, nil) != nil {
				return
			}
		}
	})
}

// measurement returns the result of the latest attempt.
func (s *Server) measurement() measurement { return *cmp.Or(s.existing.Load(), &measurement{}) }

// measureOnApplier makes one attempt on the goroutine that calls the FSM.
func (s *Server) measureOnApplier(durable raft.DurableFSM) measurement {
	var m measurement
	select {
	case <-raft.Internals(s.Node).InspectInitialState(func() { m = s.measure(durable) }):
		return m
	case <-s.Done():
		return measurement{failure: cmp.Or(s.Err(), raft.ErrClosed).Error()}
	}
}

// measure counts the bytes of a snapshot.
func (s *Server) measure(durable raft.DurableFSM) measurement {
	counter := byteCounter{node: s.Node}
	write, err := durable.Save()
	if err == nil && write == nil {
		err = errors.New("Save returned neither a function nor an error")
	}
	if err == nil {
		err = write(&counter)
	}
	if err != nil && counter.bytes < measuredBytesMax && s.State().Term == 0 {
		return measurement{failure: cmp.Or(err.Error(), "Save failed")}
	}
	return measurement{bytes: int64(min(counter.bytes, measuredBytesMax))}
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

// checkExistingData asks the peers of a DurableFSM before Init marks the server. A server that has less data
// than a peer then fails without making another Init give up.
func (s *Server) checkExistingData(ctx context.Context, isForced bool) error {
	if s.existing.Load() == nil {
		return nil
	}
	_, err := s.awaitEmptyPeers(ctx, isForced)
	return err
}

// checkPeersAndSizes is checkPeers, followed by a comparison of the sizes. It also asks for another
// round while a size is being measured.
func (s *Server) checkPeersAndSizes(peers []status, isForced bool) (isContended bool, err error) {
	if isContended, err = s.checkPeers(peers, isForced); isContended || err != nil {
		return isContended, err
	}
	own := s.measurement()
	for _, peer := range peers {
		switch {
		case peer.err != nil || peer.ID == s.nodeConfig.ID:
		case own.isPending || peer.IsMeasuring:
			isContended = true
		case own.failure != "":
			return false, errUnknownSize(s.config.Address, own.failure)
		case peer.MeasureFailure != "":
			return false, errUnknownSize(peer.at, peer.MeasureFailure)
		case peer.ExistingBytes > own.bytes:
			return false, errMoreData(peer)
		}
	}
	return isContended, nil
}

// errMoreData is why Init rejects a peer that has a larger state.
func errMoreData(peer status) error {
	return fmt.Errorf("%w: the FSM at %s has more data than this server's, and would lose it: choose the server whose "+
		"data the cluster must have, restart the others with their FSMs' files moved aside, and run the init on that server", raft.ErrConfig, peer.at)
}

// errUnknownSize is why Init cannot compare a server's state.
func errUnknownSize(address, failure string) error {
	return fmt.Errorf("%w: cannot measure the FSM's data at %s: %s: run the init again once Save works on that server",
		raft.ErrSnapshotFailed, address, failure)
}
