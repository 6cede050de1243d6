// Package buffers reuses the memory of long messages, because allocating and collecting such a buffer
// costs more than filling it. The garbage collector frees the buffers that stay unused.
package buffers

import (
	"math/bits"
	"sync"
)

// Buffers from BytesMin to BytesMax are reused. A full AppendEntries is a little over 1 MiB.
const (
	BytesMin = 32 << 10
	BytesMax = 1 << bitsMax
	bitsMax  = 21
)

// pools has the buffers with a capacity of at least 1<<i at position i.
var pools [bitsMax + 1]sync.Pool

// Get returns a buffer with arbitrary contents.
func Get(length int) []byte {
	if length < BytesMin || length > BytesMax {
		return make([]byte, length)
	}
	class := bits.Len(uint(length - 1))
	if buffer, ok := pools[class].Get().(*[]byte); ok {
		return (*buffer)[:length]
	}
	return make([]byte, length, 1<<class)
}

// Put takes a result of Get to which nothing refers any more.
func Put(buffer []byte) {
	if cap(buffer) >= BytesMin && cap(buffer) <= BytesMax {
		pooled := buffer // only this copy escapes, so a short buffer causes no allocation
		pools[bits.Len(uint(cap(buffer)))-1].Put(&pooled)
	}
}
