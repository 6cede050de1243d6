package logclock

import (
	"fmt"
	"time"
)

// Tolerance is the largest difference between two clocks that does not count as skew.
const Tolerance = time.Second

// Reading is how far a member's wall clock is ahead of this server's. The round trip leaves a range.
type Reading struct {
	Server      uint64
	Least, Most time.Duration
}

// NewReading compares a member's time with this server's times before and after the request.
func NewReading(server uint64, before, remote, after int64) Reading {
	return Reading{server, time.Duration(remote-after) * time.Millisecond, time.Duration(remote-before) * time.Millisecond}
}

// Survey is one comparison of all clocks with this server's.
type Survey struct {
	// Log is how far the log's clock is ahead.
	Log      time.Duration
	Readings []Reading
	// Missing counts the members that did not report their time.
	Missing int
}

// IsLogAheadOfAll reports whether the clock that the log follows was corrected or has left the cluster.
// It is never true under a constant skew.
func (s Survey) IsLogAheadOfAll() bool {
	for _, r := range s.Readings {
		if s.Log <= r.Most+Tolerance {
			return false
		}
	}
	return s.Missing == 0 && s.Log > Tolerance
}

// Skew returns the largest certain difference from this server's clock, and a description if it
// exceeds the tolerance.
func (s Survey) Skew() (skew time.Duration, warning string) {
	const advice = ", so keys can expire early or late by that much: synchronize the clocks"
	for _, r := range s.Readings {
		if by := max(r.Least, -r.Most); by > skew {
			direction := "ahead of"
			if r.Most < 0 {
				direction = "behind"
			}
			skew, warning = by, fmt.Sprintf("the clock of server %d is %v %s this server's%s", r.Server, by.Round(time.Second), direction, advice)
		}
	}
	if s.Log > Tolerance && (skew <= Tolerance || s.Log > skew+Tolerance) {
		return s.Log, fmt.Sprintf("the log's clock is %v ahead of this server's%s, and send RAFT CLOCK if this warning stays", s.Log.Round(time.Second), advice)
	}
	if skew <= Tolerance {
		return skew, ""
	}
	return skew, warning
}
