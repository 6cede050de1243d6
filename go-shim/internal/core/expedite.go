//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

// ExpediteCommit calls pontoon_expedite_commit for a server whose clients wait for the latest entries.
func (n *Node) ExpediteCommit(nowMS, id uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_expedite_commit(n.handle, C.uint64_t(nowMS), C.uint64_t(id), &step)
	return stepOf(&step), n.errorOf(status)
}
