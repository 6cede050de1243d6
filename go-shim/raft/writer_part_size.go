package raft

import "time"

const (
	// partGrowthMax limits a part to a multiple of one that the disk has written.
	partGrowthMax = 4
	// shortSaveDivisor gives the fraction of the smallest part below which the time of a Save counts as the time of a sync.
	shortSaveDivisor = 16
	// measurementTimeouts is the number of minimum election timeouts for which a measurement of the disk is recent.
	measurementTimeouts = 10
	// partRateMax limits a part, in bytes for each second of the minimum election timeout. With a short timeout, a part
	// that is sized for a fast disk would otherwise cost the leadership as soon as that disk slows down.
	partRateMax = 16 << 20
)

// measuredSave is a finished Save. The zero value is none.
type measuredSave struct {
	bytes         int
	took, endedAt time.Duration
}

// partSizer chooses the size of a leader's Saves from the duration of earlier ones.
type partSizer struct {
	timeout  time.Duration // the minimum election timeout
	smallest int           // the size of a part until the disk has shown that it can write more

	long  measuredSave
	short [2]measuredSave // the latest first; a single one could be an outlier
	fits  int             // what the disk would write in the allowed time, at the rate of long

	probes   int           // how many more empty parts it asks for
	probedAt time.Duration // when it last asked
}

func (p *partSizer) isShort(bytes int) bool { return bytes < p.smallest/shortSaveDivisor }

func (p *partSizer) isRecent(at, now time.Duration) bool {
	return at > 0 && now-at <= measurementTimeouts*p.timeout
}

// limit returns the size of a part.
func (p *partSizer) limit(now time.Duration) int {
	if !p.isRecent(p.long.endedAt, now) {
		return p.smallest
	}
	return max(min(p.fits, partGrowthMax*p.long.bytes), p.smallest)
}

// batchLimit returns the size of a batch that will probably need one part, once the current Save is measured.
func (p *partSizer) batchLimit(now time.Duration) int {
	if !p.isRecent(p.long.endedAt, now) {
		return partGrowthMax * p.smallest
	}
	return max(p.fits, p.smallest)
}

// wantsProbe reports whether an empty part must show why the disk is slow. If the cause is the sync and not the
// bytes, small parts would only add syncs.
func (p *partSizer) wantsProbe() bool { return p.probes > 0 }

func (p *partSizer) sync() time.Duration { return min(p.short[0].took, p.short[1].took) }

// estimate returns what the disk would write in half of the time that a sync leaves of the timeout. If a sync leaves
// almost none, the bytes may take an eighth of its time. partRateMax does not apply while the bytes take less time
// than the sync, because smaller parts would then only add syncs.
func (p *partSizer) estimate(save measuredSave) int {
	allowed, spent := max((p.timeout-p.sync())/2, p.sync()/8), max(save.took-p.sync(), 1)
	writtenIn := func(d time.Duration) float64 { return float64(save.bytes) * float64(d) / float64(spent) }
	cautious := max(partRateMax*p.timeout.Seconds(), writtenIn(p.sync()))
	return int(min(writtenIn(allowed), cautious, batchBytesMax))
}

// note follows each Save that changes the log.
func (p *partSizer) note(save measuredSave) {
	if p.isShort(save.bytes) {
		p.noteShort(save)
	} else {
		p.noteLong(save)
	}
}

func (p *partSizer) noteShort(save measuredSave) {
	p.short = [2]measuredSave{save, p.short[0]}
	if p.wantsProbe() {
		p.probes--
		p.fits = p.estimate(p.long)
	}
}

func (p *partSizer) noteLong(save measuredSave) {
	now := save.endedAt
	fits := p.estimate(save)
	if fits >= save.bytes && 2*save.bytes < p.limit(now) {
		return // a small Save that was fast says nothing about a full part
	}
	p.long, p.fits = save, fits
	canDouble := fits >= min(2*save.bytes, batchBytesMax)
	isSyncKnownToBeSlow := 4*p.sync() >= save.took
	isSizeLimited := !canDouble && 2*save.bytes >= p.smallest
	if isSizeLimited && !isSyncKnownToBeSlow && !p.isRecent(p.probedAt, now) {
		p.probes, p.probedAt = len(p.short), now
	}
}
