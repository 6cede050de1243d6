//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import (
	"slices"
	"unsafe"
)

// Read calls pontoon_read. It asks how far the log must be applied for a linearizable read. Reads
// returns the result, unless a message is lost. The server must never have used the ID read before.
func (n *Node) Read(nowMS, read uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_read(n.handle, C.uint64_t(nowMS), C.uint64_t(read), &step)
	return stepOf(&step), n.errorOf(status)
}

// Reads calls pontoon_reads for the results since the last call.
func (n *Node) Reads() ([]Read, error) {
	reads := C.PontoonReads{struct_size: C.sizeof_PontoonReads}
	status := C.pontoon_reads(n.handle, &reads)
	return slices.Clone(viewAs[Read](reads.reads, reads.reads_len)), n.errorOf(status)
}

// Read has the layout of PontoonRead.
var _ [C.sizeof_PontoonRead]byte = [unsafe.Sizeof(Read{})]byte{}
