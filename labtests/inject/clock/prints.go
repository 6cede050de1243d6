package clock

import (
	"bytes"
	"fmt"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
)

// midLine is true if the last write did not end its line. Only the goroutine that has the turn uses it.
var midLine bool

// timePrints records what the bubble writes to standard output and error in the trace, and
// starts each line with its virtual time.
func (s *session) timePrints() {
	recorder := trace.Default()
	patch.output = func(text []byte) []byte {
		if len(text) == 0 || text[0] == protocol.Note[0] { // labrun's or the testing package's own line
			return nil
		}
		recorder.Print(string(text))
		if continuesLine(text) {
			return nil
		}
		return fmt.Appendf(nil, "%s%10.6f %[1]s%[3]s", protocol.Stamp, time.Since(s.begin).Seconds(), text)
	}
}

//go:norace
func continuesLine(text []byte) bool {
	continues := midLine
	midLine = !bytes.HasSuffix(text, []byte("\n"))
	return continues
}
