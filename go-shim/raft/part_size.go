package raft

import (
	"cmp"
	"time"
)

const (
	// partBytesMin is the size of a part until the disk has shown that it can write more.
	partBytesMin = 1 << 20
	// partGrowthMax limits a part to a multiple of one that the disk has written.
	partGrowthMax = 4
	// shortSaveBytes is the size below which the time of a Save counts as the time of a sync.
	shortSaveBytes = 64 << 10
	// measurementTimeouts is the number of minimum election timeouts for which a measurement of the disk is recent.
	measurementTimeouts = 10
)

// partSizer chooses the size of a batch's parts from the duration of earlier Saves.
type partSizer struct {
	timeout    time.Duration // the minimum election timeout
	bytes      int
	measuredAt time.Duration

	shortSaves [2]time.Duration // the latest first
	probes     int              // how many more short Saves it asks for
	probedAt   time.Duration    // when it last asked
}

func (p *partSizer) isRecent(at, now time.Duration) bool {
	return at > 0 && now-at <= measurementTimeouts*p.timeout
}

// limit returns the size of the next part.
func (p *partSizer) limit(now time.Duration) int {
	if !p.isRecent(p.measuredAt, now) {
		return partBytesMin
	}
	return max(p.bytes, partBytesMin)
}

// sync returns the time of a Save without data. It uses the faster of two, because one can be an outlier.
func (p *partSizer) sync() time.Duration {
	latest, earlier := p.shortSaves[0], p.shortSaves[1]
	return min(latest, cmp.Or(earlier, latest))
}

// laterLimit is limit for a part that is not the first of its batch. It is 0 if an empty part must show why the parts
// are slow. If the cause is the sync and not the bytes, small parts would only add syncs.
func (p *partSizer) laterLimit(now time.Duration) int {
	if p.probes > 0 {
		return 0
	}
	return p.limit(now)
}

// note follows each Save that changes the log. The bytes of a part may take half of the time that a sync leaves of the
// timeout. If a sync leaves almost none, they may take an eighth of its time.
func (p *partSizer) note(bytes int, took, now time.Duration) {
	if bytes < shortSaveBytes {
		p.shortSaves = [2]time.Duration{took, p.shortSaves[0]}
		p.probes = max(p.probes-1, 0)
		return
	}
	sync := p.sync()
	allowed, spent := max((p.timeout-sync)/2, sync/8), max(took-sync, 1)
	if spent <= allowed && 2*bytes < p.limit(now) {
		return // a small Save that was fast says nothing about a full part
	}
	growth := min(float64(allowed)/float64(spent), partGrowthMax)
	p.bytes, p.measuredAt = min(int(growth*float64(bytes)), batchBytesMax), now
	if growth < 2 && !p.isRecent(p.probedAt, now) {
		p.probes, p.probedAt = len(p.shortSaves), now
	}
}
