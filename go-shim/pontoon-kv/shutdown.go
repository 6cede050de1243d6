package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// runUntilStopped waits until the node or another part fails, or a signal asks the server to stop. After a
// signal it transfers leadership and closes the log. A second signal ends the process immediately.
func runUntilStopped(id uint64, node *raft.Node, disk *storage.Disk, failed <-chan error) error {
	signaled, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	select {
	case err := <-failed:
		return err
	case <-node.Done():
		return fmt.Errorf("server %d stopped: %w", id, node.Err())
	case <-signaled.Done():
		stop()
	}
	result := make(chan error, 1)
	go func() {
		err := node.Shutdown(context.Background())
		if errors.Is(err, raft.ErrNotTransferred) { // as for the last server of a cluster that is stopped
			fmt.Fprintln(os.Stderr, "pontoon-kv:", err)
			err = node.Err()
		}
		result <- errors.Join(err, disk.Close())
	}()
	select {
	case err := <-result:
		return err
	case <-time.After(timeout):
		return fmt.Errorf("server %d did not shut down within %v: no acknowledged write is lost", id, timeout)
	}
}
