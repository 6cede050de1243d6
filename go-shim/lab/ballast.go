package lab

// A lab's Persister copies the whole state with every save, and Go collects garbage whenever the
// heap has doubled. The core keeps its log and the encoded state outside of that heap. So with a
// large log a collection would follow every few saves, more often than for a Raft written in Go.

// ballastMin is the size of the state from which the collector's pace matters.
const ballastMin = 64 << 10

// ballast makes the collector count the core's memory, by an allocation of about that size that
// is never written or scanned. Only Storage.Save uses it.
type ballast struct {
	bytes []byte
}

// follow adjusts the ballast to a saved state of this size. The core holds twice as much, and the
// ballast stays between two and eight times the state.
func (b *ballast) follow(stateBytes int) {
	switch {
	case stateBytes < ballastMin:
		b.bytes = nil
	case len(b.bytes) < 2*stateBytes || len(b.bytes) > 8*stateBytes:
		b.bytes = make([]byte, 3*stateBytes)
	}
}
