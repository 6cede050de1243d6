package raft

import "time"

const (
	// A round waits for callers only after crowdRounds rounds in a row have each had crowdMin calls in progress.
	// Occasional independent calls hardly ever do that, so they pay for no guess.
	crowdMin, crowdRounds = 8, 8
	// crowdMax is the most calls for which a round waits. Further ones would save little.
	crowdMax = 128
	// callsPerRound is how many calls must join a round for a wait as long as a round to pay off.
	callsPerRound = 4
	// crowdRest is for how long no round waits, once useless waits have cost holdMax.
	crowdRest = 2 * time.Second
)

// crowd guesses that the callers of the last round are about to call again, as clients on sockets do that each wait for
// their reply. The next round then waits until it has as many calls as were in progress.
//
// A wait was useful if all of them came in time, and hardly any further call arrived during their round. Any other wait
// is a loss, and a quarter of a useful one makes up for losses. Callers that behave differently therefore lose about
// holdMax in each crowdRest.
type crowd struct {
	beganAt  time.Duration // the latest round
	hasEnded bool          // no round has begun since it ended
	endedAt  time.Duration
	took     time.Duration // the latest round that has ended
	size     int           // the calls that were in progress then
	worth    time.Duration // the longest wait for them that pays off
	rounds   int           // in a row that have had crowdMin calls, up to crowdRounds

	isWaiting bool
	waitBegan time.Duration
	waited    time.Duration // before the latest round, if its calls came in time
	balance   time.Duration // of the useful and the useless waits
	restUntil time.Duration
}

// wanted returns the number of calls for which the next round waits.
func (c *crowd) wanted() int { return min(c.size, crowdMax) }

// noteEnd precedes the release of a round's writes, or of its reads. Only the earlier one sees all callers.
func (c *crowd) noteEnd(now time.Duration, inProgress, waiting int) {
	if c.hasEnded {
		return
	}
	if unexpected := waiting - (c.size - c.wanted()); unexpected > c.size/8 {
		c.account(now, -c.waited)
	} else {
		c.account(now, c.waited/4)
	}
	c.size, c.hasEnded, c.endedAt, c.waited = inProgress, true, now, 0
	c.took = now - c.beganAt
	c.worth = min(c.took, holdMax) * time.Duration(c.wanted()) / callsPerRound
	c.rounds = min(c.rounds+1, crowdRounds)
	if inProgress < crowdMin {
		c.rounds = 0
	}
}

// isIncomplete reports whether calls of the crowd are missing.
func (c *crowd) isIncomplete(waiting int) bool {
	return c.hasEnded && c.rounds == crowdRounds && waiting < c.wanted()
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
	if c.isWaiting && (calls < c.wanted() || c.waited > c.worth) {
		c.account(now, -c.waited)
		c.waited = 0
	}
	c.beganAt, c.hasEnded, c.isWaiting = now, false, false
}

// account adds to the balance. Its upper limit lets a crowd outlast a few pauses of its clients.
func (c *crowd) account(now, gain time.Duration) {
	c.balance = min(c.balance+gain, 2*holdMax)
	if c.balance <= -holdMax {
		c.balance, c.restUntil = 0, now+crowdRest
	}
}
