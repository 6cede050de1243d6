//go:build cgo && !pontoon_none

package core

/*
#cgo noescape pontoon_get_identity
#cgo nocallback pontoon_get_identity
#cgo noescape pontoon_take_losses
#cgo nocallback pontoon_take_losses
#cgo noescape pontoon_probe
#cgo nocallback pontoon_probe
#cgo noescape pontoon_check_probe
#cgo nocallback pontoon_check_probe
#cgo noescape pontoon_recover_with_context
#cgo nocallback pontoon_recover_with_context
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
	losses := C.PontoonLosses{struct_size: C.sizeof_PontoonLosses}
	if status := C.pontoon_take_losses(n.handle, &losses); status != C.PONTOON_OK {
		return Identity{}, n.failure(status)
	}
	return Identity{
		NeedsRecovery: losses.needs_recovery != 0,
		RolledBack:    slices.Clone(unsafe.Slice((*uint64)(unsafe.Pointer(losses.rolled_back)), int(losses.rolled_back_len))),
		Storage:       uint64(c.storage_id),
		Cluster:       uint64(c.cluster_id),
		IsWaiting:     c.is_waiting != 0,
		IsRejected:    c.is_rejected != 0,
		Untrusted:     slices.Clone(unsafe.Slice((*uint64)(unsafe.Pointer(c.untrusted)), int(c.untrusted_len))),
		Conflicts:     string(viewOf(c.conflicts)),
	}, nil
}

// Probe returns a request that finds out which server replies at an address. It changes nothing
// at its receiver. The reply goes to CheckProbe, not to Receive.
func (n *Node) Probe(to uint64) ([]byte, error) {
	request := make([]byte, 64)
	var needed C.size_t
	if status := C.pontoon_probe(n.handle, C.uint64_t(to), (*C.uint8_t)(pointer(request)), C.size_t(len(request)), &needed); status != C.PONTOON_OK {
		return nil, n.failure(status)
	}
	return request[:needed], nil
}

// CheckProbe checks the reply to a Probe; ErrUnknownPeer if it is not from server to of this
// cluster, or from one that can join it.
func (n *Node) CheckProbe(to uint64, reply []byte) (Probed, error) {
	var isNew C.uint32_t
	if status := C.pontoon_check_probe(n.handle, C.uint64_t(to), (*C.uint8_t)(pointer(reply)), C.size_t(len(reply)), &isNew); status != C.PONTOON_OK {
		return 0, n.failure(status)
	}
	if isNew != 0 {
		return ProbedNewStorage, nil
	}
	return ProbedKnown, nil
}

// Recover makes the server the only member of a new cluster, by a change with this context;
// ErrMembers if it has nothing to recover.
func (n *Node) Recover(nowMS, clusterID uint64, context []byte) (Step, error) {
	return n.quietly(C.pontoon_recover_with_context(n.handle, C.uint64_t(nowMS), C.uint64_t(clusterID), (*C.uint8_t)(pointer(context)), C.size_t(len(context)), &n.told.step))
}
