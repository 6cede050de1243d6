package clock

import (
	"slices"
	_ "unsafe" // for go:linkname
)

// The runtime's names for what a goroutine waits for, and whether a bubble's clock advances
// meanwhile. If the runtime has no such variable, the linker silently leaves ours zero.
// The runtime's tables are longer; the entries that matter here come first.

//go:linkname waitNames runtime.waitReasonStrings
var waitNames [40]string

//go:linkname waitIsIdle runtime.isIdleInSynctest
var waitIsIdle [40]bool

// advanceDuringWaits lets the virtual clock advance while a goroutine waits for a lock,
// because many Rafts sleep or send an RPC while they hold one. With channels, it does the
// same for channels created outside the bubble, such as package-level ones. That is only
// correct if nothing outside the bubble uses them.
//
// It reports whether the runtime has the expected tables. If not, it changes nothing.
func advanceDuringWaits(channels bool) bool {
	waits := []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock", "sync.WaitGroup.Wait"}
	if channels {
		waits = append(waits, "chan receive", "chan send", "select")
	}
	sleep, io := slices.Index(waitNames[:], "sleep"), slices.Index(waitNames[:], "IO wait")
	missing := func(wait string) bool { return !slices.Contains(waitNames[:], wait) }
	if sleep < 0 || io < 0 || !waitIsIdle[sleep] || waitIsIdle[io] || slices.ContainsFunc(waits, missing) {
		return false
	}
	for _, wait := range waits {
		waitIsIdle[slices.Index(waitNames[:], wait)] = true
	}
	return true
}
