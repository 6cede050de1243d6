package main

import (
	"context"
	"sync"
	"time"
)

// writeProgress times writes out. In a burst, a write may wait longer than the timeout for the ones ahead of it.
// An error would then help no client, and might leave the outcome unknown. So the timeout starts again whenever
// another write succeeds, or the disk finishes a part of a long batch.
type writeProgress struct {
	savedAt func() time.Time // when the disk last finished such a part

	mu        sync.Mutex
	writtenAt time.Time // when a write last succeeded
}

func (p *writeProgress) noteWritten() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writtenAt = time.Now()
}

// remaining returns how long writes may still make no progress.
func (p *writeProgress) remaining() time.Duration {
	savedAt := p.savedAt()
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(time.Until(p.writtenAt.Add(timeout)), time.Until(savedAt.Add(timeout)))
}

// untilStalled returns a context that ends once writes have made no progress for the timeout, counted from now at the earliest.
func (p *writeProgress) untilStalled() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	timer := time.AfterFunc(timeout, func() {
		defer cancel()
		for rest := p.remaining(); rest > 0 && ctx.Err() == nil; rest = p.remaining() {
			wait(ctx.Done(), rest)
		}
	})
	return timedOut{ctx}, func() {
		timer.Stop()
		cancel()
	}
}

// timedOut is a context that reports its end as a timeout.
type timedOut struct{ context.Context }

func (c timedOut) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}
