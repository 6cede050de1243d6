package raft

import (
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/hook"
)

func init() {
	hook.PauseTimer = func(node any) (resume func()) {
		n := node.(*Node)
		n.setTimerPaused(true)
		return func() { n.setTimerPaused(false) }
	}
}

// setTimerPaused implements hook.PauseTimer. The clock keeps running, so the alarms that have come due fire when the pause ends.
func (n *Node) setTimerPaused(isPaused bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	t := &n.replica.timer
	if isPaused {
		t.stop()
		t.armed = 0 // no deadline is earlier, so arm leaves the timer stopped
		return
	}
	t.armed = core.NoDeadline
	n.replica.arm()
}
