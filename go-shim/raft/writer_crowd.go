package raft

import "time"

const (
	// A round waits for callers only after crowdRounds rounds in a row have each had crowdMin calls in progress.
	// Occasional independent calls hardly ever do that, so they pay for no guess.
	crowdMin, crowdRounds = 3, 8
	// callsPerRound is how many calls must join a round for a wait as long as a round to pay off.
	callsPerRound = 4
	// After a useless wait, rounds do not wait for restFactor times as long, so such waits take about 1 % of the time.
	restFactor = 100
	// restCredit is how much of an earlier time without useless waits counts toward that rest.
	restCredit = time.Second
)

// crowd guesses whether the callers of the last round are about to call again, as clients on sockets do that each wait
// for their reply. The next round then waits until it has as many calls as were in progress. That was useless if they
// come slowly or not at all, or if further calls arrive during that round, as they do from independent callers.
type crowd struct {
	beganAt   time.Duration // the latest round
	size      int           // the calls in progress when it ended
	rounds    int           // in a row that have had crowdMin calls, up to crowdRounds
	worth     time.Duration // the longest wait for them that pays off
	hasEnded  bool          // no round has begun since
	endedAt   time.Duration // when that was
	isWaiting bool
	waitBegan time.Duration
	waited    time.Duration // before the latest round began
	missing   int           // calls, when it began
	restUntil time.Duration
}

// noteEnd precedes the release of a round's writes, or of its reads. Only the earlier one sees all callers.
func (c *crowd) noteEnd(now time.Duration, inProgress, waiting int) {
	if c.hasEnded {
		return
	}
	if waiting > c.missing+c.size/8 {
		c.rest(now)
	}
	c.size, c.hasEnded, c.endedAt, c.waited = inProgress, true, now, 0
	c.rounds = min(c.rounds+1, crowdRounds)
	if inProgress < crowdMin {
		c.rounds = 0
	}
	c.worth = min(now-c.beganAt, holdMax) * time.Duration(inProgress) / callsPerRound
}

// isIncomplete reports whether calls of the crowd are missing.
func (c *crowd) isIncomplete(waiting int) bool {
	return c.hasEnded && c.rounds == crowdRounds && waiting < c.size
}

// waits reports whether the next round waits for the missing calls, and begins that wait.
func (c *crowd) waits(now time.Duration) bool {
	if now < c.restUntil || now >= c.endedAt+min(c.worth, holdMax) {
		return false
	}
	if !c.isWaiting {
		c.isWaiting, c.waitBegan = true, now
	}
	return true
}

// noteBegin follows the start of a round with this many calls.
func (c *crowd) noteBegin(now time.Duration, calls int) {
	if c.isWaiting {
		c.waited = min(now-c.waitBegan, holdMax)
	}
	if calls < c.size/2 || c.waited > c.worth {
		c.rest(now)
	}
	c.missing = max(c.size-calls, 0)
	c.beganAt, c.hasEnded, c.isWaiting = now, false, false
}

// rest accounts for the latest wait, which was useless.
func (c *crowd) rest(now time.Duration) {
	c.restUntil = max(c.restUntil, now-restCredit) + restFactor*c.waited
	c.waited = 0
}
