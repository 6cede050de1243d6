package main

import (
	"sync"
	"time"
)

const (
	// paceTarget is how long the deferred commands of all connections should take to commit. On a slow link or disk, a
	// longer entry would delay the heartbeats behind it, and time out although each of its commands has time enough.
	paceTarget = 250 * time.Millisecond
	// paceGrowth limits what one entry proves, because a shaped link lets a short burst pass at full speed.
	paceGrowth = 32
	// paceLifetime is for how many target times an estimate holds, because the link or the majority may change.
	paceLifetime = 4
)

// pace estimates how many bytes the cluster commits within a target time. It begins at zero.
type pace struct {
	target time.Duration

	mu      sync.Mutex
	bytes   int64
	expires time.Time
}

// estimate is zero unless a recent entry supports it.
func (p *pace) estimate() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().After(p.expires) {
		return 0
	}
	return p.bytes
}

// observe takes the time of one entry. A quick entry only raises the estimate, since a longer one might be as quick.
func (p *pace) observe(bytes int, took time.Duration) {
	estimate := int64(float64(bytes) * min(float64(p.target)/float64(max(took, 1)), paceGrowth))
	if took > p.target || estimate >= p.estimate() {
		p.set(estimate)
	}
}

// reset follows an entry that failed, perhaps because it was too long.
func (p *pace) reset() { p.set(0) }

func (p *pace) set(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytes, p.expires = bytes, time.Now().Add(paceLifetime*p.target)
}
