package trace

import (
	"os"
	"strconv"
	"time"
)

// SeedEnv names the environment variable in which labrun, Pontoon's test runner, passes a random
// seed to a test. The seed determines the test's scheduling and network faults, so that the test
// can be repeated. The Recorder that [Default] returns stores the seed in the trace. No other
// Recorder has a seed.
const SeedEnv = "PONTOON_SEED"

// MaxSeed is the largest random seed that a run can have. It is chosen so that a JavaScript number
// can represent every seed exactly.
const MaxSeed = 1<<53 - 1

// printed is the kind of a record that holds a Print in its Text.
const printed Kind = 128

// Print is one write to standard output or standard error.
type Print struct {
	At     time.Duration // the time since the first event of the trace
	Before int           // the index in Trace.Events of the first event after this write
	Text   string
}

// seedOfProcess returns the seed in the environment, or 0.
func seedOfProcess() uint64 {
	seed, err := strconv.ParseUint(os.Getenv(SeedEnv), 10, 64)
	if err != nil || seed > MaxSeed {
		return 0
	}
	return seed
}

// Print records text that the program wrote to standard output or standard error. It does nothing
// unless r has a random seed (see [SeedEnv]). Printed text may fill up to a quarter of the file's
// size limit. After that, one last record says that further output is missing.
func (r *Recorder) Print(text string) {
	if r == nil || r.seed == 0 {
		return
	}
	at := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.printed > r.limit/4 {
		return
	}
	begin := r.at
	if r.printed+len(text) > r.limit/4-maxFixed {
		text, r.printed = "labrun: the trace has no room for later prints; the log has them\n", r.limit
	}
	r.record(&Event{Kind: printed, Server: None, Peer: None, Text: text}, r.after(at))
	r.printed += r.at - begin
}
