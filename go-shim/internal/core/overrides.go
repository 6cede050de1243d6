//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_set_members
#cgo nocallback pontoon_set_members
#include "pontoon.h"
*/
import "C"

// SetMembers replaces the membership in effect, without a log entry. Nothing is stored. It
// returns ErrMembers if there is no voter, or if the node has an identity.
func (n *Node) SetMembers(nowMS uint64, members *Membership) (Step, error) {
	encoded := members.Encode()
	return n.quietly(C.pontoon_set_members(n.handle, C.uint64_t(nowMS), (*C.uint8_t)(pointer(encoded)), C.size_t(len(encoded)), &n.told.step))
}

// SetMaxInflightBytes makes a leader stop sending entries to a follower while this many bytes
// are in flight. 0 is no limit.
func (n *Node) SetMaxInflightBytes(bytes uint) error {
	if status := C.pontoon_set_max_inflight_bytes(n.handle, C.size_t(bytes)); status != C.PONTOON_OK {
		return n.failure(status)
	}
	return nil
}
