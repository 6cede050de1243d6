package virtual

import (
	"bytes"
	"encoding/json"
	"fmt"

	"pontoon.dev/inject/clock/protocol"
)

// Overrun is a time limit that a test exceeded while labrun held its goroutines back.
type Overrun protocol.Expiry

// overrun returns the limit in a failed test's raw output, if labrun added enough of its time.
//
// Work that finished is repeated for a small share, because a slow run hides no bug. A wait needs
// a share that ordinary stalls stay below, so that a Raft that is sometimes too slow still fails.
func overrun(output []byte) *Overrun {
	_, rest, _ := bytes.Cut(output, []byte(protocol.Expired))
	var o Overrun
	if json.NewDecoder(bytes.NewReader(rest)).Decode(&o) != nil || bytes.Contains(output, []byte("WARNING: DATA RACE")) {
		return nil
	}
	least := (o.End - o.Start) / 4
	if o.Finished() {
		least = (o.End - o.Start) / 50
	}
	if o.Added <= least {
		return nil
	}
	return &o
}

// Finished reports whether the limited work finished, although too late.
func (o *Overrun) Finished() bool { return o.Kind == protocol.Measured }

// Unpaced returns the settings that repeat the run without labrun's charges, pacing and delays.
//
// With a seed they end only where the limited time starts, so the run is the same until then.
// A wait may be in vain because a delay exposed a bug, such as a deadlock. The second attempt
// therefore keeps the first part of the wait too: the bug recurs, and the test fails again.
func (o *Overrun) Unpaced(seeded bool) []string {
	from := o.Start
	switch {
	case !seeded:
		from = 0
	case o.Kind == protocol.Wait:
		from += (o.End - o.Start) / 8
	case o.Kind == protocol.Hang:
		from += (o.End - o.Start) / 2
	}
	return []string{protocol.UnpacedEnv + "=" + from.String()}
}

func (o *Overrun) String() string {
	return fmt.Sprintf("labrun had added %.3g of those %.3g seconds", o.Added.Seconds(), (o.End - o.Start).Seconds())
}
