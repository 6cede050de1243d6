package trace

import (
	"os"
	"strconv"
	"time"
)

// SeedEnv names the environment variable with the seed that Default records.
const SeedEnv = "PONTOON_SEED"

// MaxSeed is the largest seed. JavaScript represents all seeds exactly.
const MaxSeed = 1<<53 - 1

// printed is the kind of a record that holds a Print in its Text.
const printed Kind = 128

// Print is one write to standard output or standard error.
type Print struct {
	At     time.Duration // like Event.At
	Before int           // index of the first event after it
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

// Print records output of a seeded run, and does nothing in other runs. Prints may take a
// quarter of the file; the last one then says that the others are missing.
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
