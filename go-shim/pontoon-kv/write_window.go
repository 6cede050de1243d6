package main

import (
	"context"
	"fmt"

	"pontoon.dev/go-shim/raft"
)

const (
	// windowBytes is what a leader keeps in flight to a follower, so more would not be committed sooner.
	windowBytes = 16 << 20
	// windowUnit is the size of a slot. A shorter entry needs none.
	windowUnit = 32 << 10
)

// writeWindow limits the long entries that are proposed and not yet applied. The log, the storage and the
// transport each copy those, whereas a command that waits here is in memory only once.
type writeWindow struct {
	turn  chan struct{} // held while taking slots, so that two entries cannot block each other
	slots chan struct{}
}

func newWriteWindow() writeWindow {
	return writeWindow{turn: make(chan struct{}, 1), slots: make(chan struct{}, windowBytes/windowUnit)}
}

// enter waits for room. The caller passes the result to leave, even after an error. Two entries of any
// length fit, so that one can be replicated while the other is applied.
func (w writeWindow) enter(ctx context.Context, bytes int) (taken int, err error) {
	needed := min(bytes, windowBytes/2) / windowUnit
	if needed == 0 {
		return 0, nil
	}
	if err := occupy(ctx, w.turn); err != nil {
		return 0, err
	}
	defer func() { <-w.turn }()
	for ; taken < needed; taken++ {
		if err := occupy(ctx, w.slots); err != nil {
			return taken, err
		}
	}
	return taken, nil
}

func (w writeWindow) leave(taken int) {
	for range taken {
		<-w.slots
	}
}

func occupy(ctx context.Context, places chan<- struct{}) error {
	select {
	case places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: earlier large commands are still in progress", raft.ErrOverloaded)
	}
}
