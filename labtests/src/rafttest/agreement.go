package rafttest

import "time"

const (
	agreementLimit  = 10 * time.Second // for all submissions of a command
	submissionLimit = 2 * time.Second
)

// One submits command to a leader, wherever that is, and returns its index once
// expected servers have applied it. It has 10 s for that, each submission 2 s;
// without retry the first must succeed.
func (c *Cluster) One(command interface{}, expected int, retry bool) int {
	c.t.Helper()
	a := agreement{Cluster: c, command: command, begun: time.Now()}
	for mayTry := true; mayTry; mayTry = retry {
		index, accepted := a.submit()
		if !accepted {
			break
		}
		if a.isApplied(index, expected) {
			return index
		}
	}
	if !c.isFinished() {
		c.Fatalf("one(%v) failed to reach agreement", command)
	}
	return -1
}

// An agreement is the attempt to commit one command.
type agreement struct {
	*Cluster
	command interface{}
	begun   time.Time
	asked   int // servers so far. Each search goes on from the last, so a stale leader is not asked forever.
}

// submit waits until a leader accepts the command. It reports false if the time is up or the test is over.
func (a *agreement) submit() (index int, accepted bool) {
	a.t.Helper()
	for time.Since(a.begun) < agreementLimit && !a.isFinished() {
		for end := a.asked + a.N; a.asked < end; {
			index, accepted = a.askNext()
			if accepted {
				return index, true
			}
		}
		if a.logOptional && time.Since(a.begun) > electionLimit {
			a.skipWithoutLog()
		}
		time.Sleep(50 * time.Millisecond)
	}
	return -1, false
}

func (a *agreement) askNext() (index int, accepted bool) {
	a.asked++
	rf := a.onNetwork(a.asked % a.N)
	if rf == nil {
		return -1, false
	}
	index, _, leads := rf.Start(a.command)
	return index, leads && index != -1 // the course's skeleton claims to lead, with index -1
}

// isApplied waits until enough servers have applied the command at an index, for at most submissionLimit.
func (a *agreement) isApplied(index, enough int) bool {
	a.t.Helper()
	for deadline := time.Now().Add(submissionLimit); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		count, applied := a.NCommitted(index)
		if count > 0 && count >= enough && applied == a.command {
			a.Note(a.begun, "%d servers applied index %d", count, index)
			return true
		}
	}
	return false
}
