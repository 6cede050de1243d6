package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"pontoon.dev/go-shim/raft"
)

// runUntilStopped waits until the node or another part fails, or a signal asks the server to stop. After a
// signal it transfers leadership and closes the log. A second signal ends the process immediately.
func (s *server) runUntilStopped() error {
	node, id := s.node, s.node.State().ID
	signaled, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	select {
	case err := <-s.failed:
		return err
	case <-node.Done():
		return fmt.Errorf("server %d stopped: %w", id, node.Err())
	case <-signaled.Done():
		stop()
		s.isStopping.Store(true)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() {
		err := s.shutdown(ctx)
		if errors.Is(err, raft.ErrNotTransferred) { // as for the last server of a cluster that is stopped
			fmt.Fprintln(os.Stderr, "pontoon-kv:", err)
			err = node.Err()
		}
		result <- err
	}()
	select {
	case err := <-result:
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	case <-ctx.Done():
	}
	return fmt.Errorf("server %d did not shut down within %v: check its disk, and keep its directory", id, timeout)
}
