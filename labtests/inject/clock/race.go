//go:build race

package clock

import "runtime"

// ignoreSync hides this goroutine's atomic operations from the race detector until
// observeSync. They would order the student's goroutines, and so hide data races.
func ignoreSync() { runtime.RaceDisable() }

func observeSync() { runtime.RaceEnable() }
