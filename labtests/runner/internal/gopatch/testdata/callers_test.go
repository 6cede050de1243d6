// TestCachedCallersMatchUnwinding runs this file on the patched runtime.
package callers

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	_ "unsafe" // for go:linkname
)

//go:linkname watch runtime.replayWatch
var watch struct {
	self func() (uint64, uintptr)
	lock func(any, int)
}

//go:linkname callersFromCache runtime.replayCallers
func callersFromCache(skip int, pc []uintptr) (int, bool)

// long is more than the cache holds of a stack.
const long = 64

//go:noinline
func stack(skip, room int) []uintptr {
	pc := make([]uintptr, room)
	return pc[:runtime.Callers(skip, pc)]
}

// inlined has no frame of its own.
func inlined(skip, room int) []uintptr { return stack(skip, room) }

//go:noinline
func direct(skip, room int) []uintptr { return inlined(skip, room) }

// nested calls direct from depth more frames.
func nested(depth, skip, room int) []uintptr {
	if depth == 0 {
		return direct(skip, room)
	}
	return nested(depth-1, skip, room)
}

// The two paths have the same length, and differ only in their outer frame.
var paths = []func(depth, skip, room int) []uintptr{
	func(depth, skip, room int) []uintptr { return nested(depth, skip, room) },
	func(depth, skip, room int) []uintptr { return nested(depth, skip, room) },
}

func TestCallers(t *testing.T) {
	watch.lock = func(any, int) {}
	synctest.Test(t, func(t *testing.T) {
		for room, want := range map[int]bool{24: true, long: false} {
			if _, cached := callersFromCache(0, make([]uintptr, room)); cached != want {
				t.Fatalf("a slice of %d: cached is %v", room, cached)
			}
		}
		for skip := 1; skip < 6; skip++ { // frame 0 is in Callers itself, at either of its two calls
			for _, room := range []int{1, 3, 24} {
				for _, depth := range []int{0, 0, 10, 40} { // the second is a cache hit, and the last is too deep for the key
					for p, path := range paths {
						var stacks [2][]uintptr
						for i, room := range []int{room, long} { // one call site, so both have the same stack
							stacks[i] = path(depth, skip, room)
						}
						if want := stacks[1][:min(room, len(stacks[1]))]; len(want) == 0 || !slices.Equal(stacks[0], want) {
							t.Errorf("skip %d, room %d, depth %d, path %d: got %x, want %x", skip, room, depth, p, stacks[0], want)
						}
					}
				}
			}
		}
	})
}
