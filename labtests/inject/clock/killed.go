package clock

import (
	"fmt"

	"pontoon.dev/inject/clock/process"
	"pontoon.dev/inject/clock/protocol"
)

// maxDump bounds the text of all stacks, in bytes. Goroutines beyond it are not listed.
const maxDump = 32 << 20

// killedGoroutines returns a line break and the [protocol.Killed] line, or "" if there are none.
func killedGoroutines(dump []byte) string {
	var ids []byte
	for _, g := range parseStacks(dump) {
		if process.Stopped(g.id) {
			ids = fmt.Append(append(ids, ' '), g.id)
		}
	}
	if ids == nil {
		return ""
	}
	return "\n" + protocol.Killed + string(ids)
}
