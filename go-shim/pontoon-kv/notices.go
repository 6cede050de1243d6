package main

import (
	"log/slog"
	"sync/atomic"
)

// notice is a problem that /health shows while it lasts. The zero value has none.
type notice struct{ text atomic.Value }

func (n *notice) String() string {
	text, _ := n.text.Load().(string)
	return text
}

// set replaces the problem, by none if text is empty, and reports whether it has changed.
func (n *notice) set(text string) bool {
	before, _ := n.text.Swap(text).(string)
	return before != text
}

// warn is set that logs a new problem.
func (n *notice) warn(text string) {
	if n.set(text) && text != "" {
		slog.Warn("pontoon-kv: " + text)
	}
}
