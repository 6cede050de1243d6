package clock

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// stackRoom limits a dump of all goroutines.
const stackRoom = 4 << 20

// goroutine is one stack of a dump.
type goroutine struct {
	id       uint64
	stack    string // ends with an empty line
	state    string // such as "sync.Mutex.Lock (durable), synctest bubble 1]:"
	inBubble bool
	// waitsForTurn is true in a seeded run if the goroutine could run, but another has the turn.
	waitsForTurn bool
}

func parseStacks(dump []byte) []goroutine {
	var all []goroutine
	for stack := range strings.SplitSeq(string(dump), "\n\n") {
		head, _, _ := strings.Cut(stack, "\n")
		name, state, _ := strings.Cut(head, " [")
		var id uint64
		_, _ = fmt.Sscanf(name, "goroutine %d", &id) // a truncated dump may end without one
		waitsForTurn := seeded && strings.HasPrefix(state, "runnable") && id != patch.turn()
		all = append(all, goroutine{id, strings.TrimSpace(stack) + "\n\n", state, strings.Contains(state, ", synctest bubble "), waitsForTurn})
	}
	return all
}

// watchdogRoom is not on the heap, which a test may be measuring while the watchdog takes a dump.
var watchdogRoom [stackRoom]byte

// allGoroutines is called only from outside the bubble, by the goroutine that becomes the watchdog.
func allGoroutines() []goroutine {
	return parseStacks(watchdogRoom[:runtime.Stack(watchdogRoom[:], true)])
}

func (g goroutine) in(states ...string) bool {
	return slices.ContainsFunc(states, func(state string) bool { return strings.HasPrefix(g.state, state) })
}

// runs reports whether the goroutine computes. A call into C, such as a Raft in Rust, counts as
// computing, although its state is "syscall".
func (g goroutine) runs() bool {
	return g.in("run", "preempted", "GC ") && !g.waitsForTurn || g.in("syscall") && strings.Contains(g.stack, "._Cfunc_")
}

// place is the goroutine's ID and its source lines. It leaves out arguments, whose addresses
// change when the collector moves the stack.
func (g goroutine) place() string {
	place, _, _ := strings.Cut(g.stack, "[")
	for line := range strings.Lines(g.stack) {
		if strings.HasPrefix(line, "\t") {
			place += line
		}
	}
	return place
}

func (g goroutine) waitsForLock() bool { return g.in("sync.Mutex", "sync.RWMutex") }

// stopsClock reports whether the goroutine keeps the virtual clock from advancing.
func (g goroutine) stopsClock() bool {
	return !strings.Contains(g.state, "(durable)") && !g.waitsForTurn
}

// stacksOf joins the stacks of the bubble's goroutines that match.
func stacksOf(all []goroutine, match func(goroutine) bool) string {
	var text strings.Builder
	for _, g := range all {
		if g.inBubble && match(g) {
			text.WriteString(g.stack)
		}
	}
	return text.String()
}

// goroutinesOutside reports whether package initialization or TestMain has started a
// goroutine, such as a logger. Call it before the bubble exists.
func goroutinesOutside() bool {
	return slices.ContainsFunc(allGoroutines(), func(g goroutine) bool {
		_, creator, found := strings.Cut(g.stack, "\ncreated by ")
		known := func(prefix string) bool { return strings.HasPrefix(creator, prefix) }
		return found && !slices.ContainsFunc([]string{"testing.", "runtime.", "os/signal.", "pontoon.dev/go-shim/", "pontoon.dev/inject/"}, known)
	})
}
