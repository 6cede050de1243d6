// Package reserve makes Go's garbage collector count a server's state, which is in the Rust library.
//
// The collector runs whenever the heap has grown by a share of what is live, and a lab's Persister
// makes a copy of the whole state at every save. A Go Raft has its log on the heap, so a longer log
// also gives it more room for these copies. Without a reserve, Pontoon would collect after every
// few saves, and return memory to the system that the next save needs again.
//
// A reserve is ordinary heap that is never read or written, so it changes no setting of the process.
package reserve

const (
	// factor is the size of the reserve as a multiple of the state's.
	factor = 3
	// blockBytes is the step in which a reserve changes. Growing by blocks leaves no garbage.
	blockBytes = 256 << 10
	// leastBlocks is the smallest reserve. Go lets any heap grow to 4 MiB, and a smaller reserve would only take of that room.
	leastBlocks = 4
	// keptBlocks stay when the state shrinks. A log that snapshots keep short would allocate them again and again.
	keptBlocks = 8
)

// A Reserve is heap in proportion to one server's state. The zero value is empty. It is not safe for concurrent use.
type Reserve struct{ blocks [][]byte }

// Follow resizes the reserve for a state of the given size.
func (r *Reserve) Follow(stateBytes int) {
	want := factor * stateBytes / blockBytes
	if want < leastBlocks {
		want = 0
	}
	want = max(want, min(len(r.blocks), keptBlocks))
	for len(r.blocks) < want {
		block := make([]byte, blockBytes)
		releasePages(block)
		r.blocks = append(r.blocks, block)
	}
	clear(r.blocks[want:])
	r.blocks = r.blocks[:want]
}

// Release leaves the whole reserve to the collector.
func (r *Reserve) Release() { r.blocks = nil }
