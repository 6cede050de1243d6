package testcmd

import (
	"bytes"
	"context"
	"time"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/virtual"
)

const (
	// confirmations is how often a failure must recur without the init functions. A bug that fails some
	// runs could otherwise pass with them by chance.
	confirmations = 5
	// confirmationTimeout limits them together, because they delay the report of a real bug.
	confirmationTimeout = time.Minute
)

// mayLackInit reports whether an outcome deserves an experiment with the student's init functions.
func mayLackInit(o virtual.Outcome, hasRealBug bool) bool {
	switch {
	case o.Verdict != virtual.Fail:
		return false
	case o.Obstacle != "", o.Overrun != nil:
		return false // labrun may be the cause, and repeats the run itself
	case o.Late:
		return false // each attempt could take the whole timeout
	case bytes.Contains(o.Output, []byte("WARNING: DATA RACE")):
		return false // a logger's mutex would hide the race
	case hasRealBug:
		return o.How() == "panic" // the session fails anyway, so only the likeliest case is worth the time
	}
	return true
}

// alwaysFails reports whether further runs of a failed test fail with the same message, and one of them at
// the same position. The others may reach another use of the same helper first.
func (f *initFallback) alwaysFails(ctx context.Context, test string, first symptom, hasSeed bool, run once) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
	defer cancel()
	hasSamePosition := false
	for attempt := range uint64(confirmations) {
		outcome := run(ctx, test, attemptSettings(hasSeed, 1+attempt)...)
		if ctx.Err() != nil || outcome.Verdict != virtual.Fail {
			return false
		}
		next := symptomOf(outcome, f.goRoot)
		if !next.hasMessageOf(first) {
			return false
		}
		hasSamePosition = hasSamePosition || next.position == first.position
	}
	return hasSamePosition
}

// attemptSettings returns the settings of a run that records no trace.
func attemptSettings(hasSeed bool, seed uint64) []string {
	settings := []string{trace.DirEnv + "="}
	if hasSeed {
		settings = append(settings, virtual.Seed(seed)...)
	}
	return settings
}

// stageReached orders outcomes: a crash or a hang, a failed check of the test, and no failure.
func stageReached(o virtual.Outcome) int {
	switch {
	case o.Verdict == virtual.Pass, o.Verdict == virtual.Skip:
		return 2
	case o.Ended:
		return 1
	}
	return 0
}
