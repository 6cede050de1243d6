//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_get_identity
#cgo nocallback pontoon_get_identity
#cgo noescape pontoon_recover
#cgo nocallback pontoon_recover
#include "pontoon.h"
*/
import "C"

import (
	"slices"
	"unsafe"
)

// Identity describes the node's identity; ErrNoWork if it was made without Config.StorageID.
func (n *Node) Identity() (Identity, error) {
	var c C.PontoonIdentity
	c.struct_size = C.size_t(unsafe.Sizeof(c))
	if status := C.pontoon_get_identity(n.handle, &c); status != C.PONTOON_OK {
		return Identity{}, n.failure(status)
	}
	return Identity{
		Storage:    uint64(c.storage_id),
		Cluster:    uint64(c.cluster_id),
		IsWaiting:  c.is_waiting != 0,
		IsRejected: c.is_rejected != 0,
		Untrusted:  slices.Clone(unsafe.Slice((*uint64)(unsafe.Pointer(c.untrusted)), int(c.untrusted_len))),
		Conflicts:  string(viewOf(c.conflicts)),
	}, nil
}

// Recover makes the server the only member of a new cluster; ErrMembers if it is not a member.
func (n *Node) Recover(nowMS, clusterID uint64) (Step, error) {
	return n.quietly(C.pontoon_recover(n.handle, C.uint64_t(nowMS), C.uint64_t(clusterID), &n.told.step))
}
