package transport

import (
	"log/slog"
	"regexp"
	"sync"
	"time"
)

const (
	// warningsMax is how many warnings a warningLimit allows in a minute.
	warningsMax = 16
	// similarWarningsMax is how many of them may differ only in numbers or quoted text.
	similarWarningsMax = 3
)

var (
	// addressOrTime matches the parts of a reason that differ with each connection.
	addressOrTime = regexp.MustCompile(`\S*:\d\S*`)
	numberOrQuote = regexp.MustCompile(`"[^"]*"|\w*\d\w*`)
)

// warningLimit bounds the warnings that other hosts can cause. Its zero value is ready for use.
type warningLimit struct {
	mu      sync.Mutex
	since   time.Time       // the first warning of the current minute
	logged  map[string]bool // the reasons, without addresses and times
	similar map[string]int  // how many there are of each reason, without numbers and quoted text
}

// level returns slog.LevelWarn for a reason that is new in this minute and within the limits, or else slog.LevelDebug.
func (w *warningLimit) level(err error) slog.Level {
	reason := addressOrTime.ReplaceAllString(err.Error(), "")
	kind := numberOrQuote.ReplaceAllString(reason, "")
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.since) >= time.Minute {
		w.since = time.Now()
		w.logged, w.similar = map[string]bool{}, map[string]int{}
	}
	if w.logged[reason] || w.similar[kind] == similarWarningsMax || len(w.logged) == warningsMax {
		return slog.LevelDebug
	}
	w.logged[reason] = true
	w.similar[kind]++
	return slog.LevelWarn
}
