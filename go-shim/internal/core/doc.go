// Package core is the cgo binding of Pontoon's Raft core. It is the only package
// that calls libpontoon, and is meant to be read beside pontoon.h.
//
// A Node is a passive state machine. It has no clock and no goroutine, never
// blocks, and never calls back into Go. Times are milliseconds of a monotonic
// clock that the caller chooses. A Node is not safe for concurrent use: package
// raft serializes its callers.
//
// # The form of a call
//
// A method names its C function in its comment, and has three steps. It declares
// the outputs, calls the function, and converts the outputs and the status:
//
//	step := newStep()
//	status := C.pontoon_tick(n.handle, C.uint64_t(nowMS), &step)
//	return stepOf(&step), n.errorOf(status)
//
// A call without a node reports its error in an errorText, and one whose result has a
// variable length goes through withBuffer.
//
// The Step says which outputs are ready, and each has one method that fetches it:
// Work, Early, Apply, Load, Reads, Identity, and Events for a trace.
//
//	node.go       Make, the settings and Free
//	inputs.go     time, messages, commands and snapshots
//	outputs.go    the work to save and send, and the entries to apply
//	info.go       the node's state, trace events, and decoding of messages
//	members.go    membership and leadership; membership.go has their encodings
//	reads.go      linearizable reads
//	identity.go   lost storage and recovery
//	store.go      the durable log
//	cache.go      keeping the log out of memory
//	types.go      the header's structs as Go types
//	arguments.go, results.go, status.go   conversions to and from C
//
// # Memory
//
// The library copies every argument. The slices that Work, Early, Apply and Events
// return are views of the library's memory, and each says how long it is valid.
// The binding clears a view when it ends. Otherwise the garbage collector could
// find a stale address in memory that Go has since mapped for its own heap.
//
// # Linking
//
// By default package lib links lib/libpontoon_GOOS_GOARCH.a, which the
// repository's Makefile builds. pontoon.h is a copy of include/pontoon.h, because
// module zips drop symbolic links; make header updates both. With the build tag
// pontoon_external no library is named, and CGO_LDFLAGS has to give the
// absolute path of a libpontoon.a (followed by -lm -ldl -lpthread) or of a
// libpontoon.so. Go's caches do not notice a change of that library: pass
// -ldflags "-X pontoon.dev/go-shim/internal/core.LibHash=<hash of it>".
//
// The build tag pontoon_none leaves the library out, and with it cgo: for programs
// that use the packages above Raft with a Raft of their own. Make fails then.
package core
