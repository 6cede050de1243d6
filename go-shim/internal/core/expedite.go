//go:build cgo && !pontoon_none

package core

/*
#include "pontoon.h"
#include "optional.h"
*/
import "C"

var hasExpediteCommit = C.has_expedite_commit() != 0

// HasExpediteCommit reports whether the linked library has Node.ExpediteCommit. One before 0.1.9 does not.
func HasExpediteCommit() bool { return hasExpediteCommit }

// ExpediteCommit calls pontoon_expedite_commit for a server whose clients wait for the latest entries.
func (n *Node) ExpediteCommit(nowMS, id uint64) (Step, error) {
	step := newStep()
	status := C.pontoon_expedite_commit(n.handle, C.uint64_t(nowMS), C.uint64_t(id), &step)
	return stepOf(&step), n.errorOf(status)
}
