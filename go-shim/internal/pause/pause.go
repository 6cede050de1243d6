// Package pause has the waits that a context can end.
package pause

import (
	"context"
	"time"
)

// For waits for d, and returns ctx.Err() if ctx ends first.
func For(ctx context.Context, d time.Duration) error { return ForOrUntil(ctx, d, nil) }

// ForOrUntil is like For, but also ends when it can receive from early.
func ForOrUntil(ctx context.Context, d time.Duration, early <-chan struct{}) error {
	if d <= 0 { // in a synctest bubble, a timer that is already due can crash Go's race detector
		return ctx.Err()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-early:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}
