package explain

import (
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
)

func TestHeldLockIsTheHeadline(t *testing.T) {
	hold := trace.Line{At: 1500 * time.Millisecond, Kind: trace.LineHold, Server: 1, Value: 7, Age: time.Second, Text: "sync.Mutex.Lock", Stack: "kv/s.go:5 applier"}
	again, unlock := hold, hold
	again.Kind, again.Text, again.Stack, unlock.Kind = trace.LineWait, trace.HolderWaits, "kv/s.go:9 put", trace.LineUnlock
	for _, c := range []struct {
		what, events string
		lines        []trace.Line
		held         bool
	}{
		{"locked twice", "", []trace.Line{hold, again}, true},
		{"released", "", []trace.Line{hold, unlock}, false},
		{"killed", "1600 1 kill\n", []trace.Line{hold, again}, false},
	} {
		recorded := parse(t, seen+c.events+failed)
		recorded.Lines = c.lines
		found := Of(recorded)
		const because = "At 0.5000 s, server 1 took a lock at kv/s.go:5 applier, and had not released it when the test failed. The same goroutine locked it a second time, at kv/s.go:9 put."
		if held := len(found) > 0 && found[0].Rule.ID == "lock-held"; held != c.held || held && found[0].Because != because {
			t.Errorf("%s: %+v", c.what, found)
		}
	}
}
