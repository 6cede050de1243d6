package transport

import "time"

const (
	// downRounds is the number of rounds in Options.DownAfter. Rounds are counted instead of time, so that a
	// pause of this process does not look like the silence of all others.
	downRounds   = 4
	downAfterMin = 10 * time.Millisecond
)

// reportSilentServers is one round of Options.DownAfter.
func (t *TCP) reportSilentServers() {
	for id, reporters := range t.countSilence() {
		for _, reporter := range reporters {
			reporter.ReportDown(id)
		}
	}
}

// countSilence pings the servers that have sent nothing in this round. It returns the nodes to notify of
// each server that has just reached downRounds.
func (t *TCP) countSilence() map[uint64][]downReporter {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasSentRequest := map[uint64]bool{}
	for id, from := range t.incoming {
		hasSentRequest[id] = from.isHeard.Swap(false)
	}
	reports := map[uint64][]downReporter{}
	for _, r := range t.remotes {
		hasReplied := r.isHeard.Swap(false)
		if hasReplied || hasSentRequest[r.id] {
			r.silentRounds = 0
			r.isWatched = t.isOtherServer(r) && !t.isBetweenLearners(r)
			continue
		}
		if !r.isWatched {
			continue
		}
		r.silentRounds++
		if r.silentRounds < downRounds {
			r.short.connect()
			r.short.ping()
		} else {
			r.isWatched = false
			reports[r.id] = append(reports[r.id], t.reportersOf(r)...)
		}
	}
	return reports
}
