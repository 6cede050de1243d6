//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import "slices"

// Identity calls pontoon_get_identity and pontoon_take_losses. It returns ErrNoWork if the node was
// made without Config.StorageID.
func (n *Node) Identity() (Identity, error) {
	identity := C.PontoonIdentity{struct_size: C.sizeof_PontoonIdentity}
	status := C.pontoon_get_identity(n.handle, &identity)
	if err := n.errorOf(status); err != nil {
		return Identity{}, err
	}
	losses := C.PontoonLosses{struct_size: C.sizeof_PontoonLosses}
	status = C.pontoon_take_losses(n.handle, &losses)
	if err := n.errorOf(status); err != nil {
		return Identity{}, err
	}
	return Identity{
		Storage:       uint64(identity.storage_id),
		Cluster:       uint64(identity.cluster_id),
		IsWaiting:     identity.is_waiting != 0,
		IsRejected:    identity.is_rejected != 0,
		Untrusted:     slices.Clone(viewAs[uint64](identity.untrusted, identity.untrusted_len)),
		Conflicts:     string(viewOf(identity.conflicts)),
		NeedsRecovery: losses.needs_recovery != 0,
		RolledBack:    slices.Clone(viewAs[uint64](losses.rolled_back, losses.rolled_back_len)),
	}, nil
}

// Probe calls pontoon_probe for a request that finds out which server replies at an address. The
// request changes nothing at its receiver. The reply goes to CheckProbe, not to Receive.
func (n *Node) Probe(to uint64) ([]byte, error) {
	request, status := withBuffer(64, func(buffer []byte, needed *C.size_t) C.PontoonStatus {
		return C.pontoon_probe(n.handle, C.uint64_t(to), data(buffer), size(buffer), needed)
	})
	return request, n.errorOf(status)
}

// CheckProbe calls pontoon_check_probe with the reply to a Probe. It returns ErrUnknownPeer unless
// the reply is from server to of this cluster, or from one that can join it.
func (n *Node) CheckProbe(to uint64, reply []byte) (Probed, error) {
	var isNew C.uint32_t
	status := C.pontoon_check_probe(n.handle, C.uint64_t(to), data(reply), size(reply), &isNew)
	if err := n.errorOf(status); err != nil {
		return 0, err
	}
	if isNew != 0 {
		return ProbedNewStorage, nil
	}
	return ProbedKnown, nil
}

// Recover calls pontoon_recover_with_context. The server becomes the only member of a new cluster,
// by a change with this context. The error is ErrMembers if it has nothing to recover.
func (n *Node) Recover(nowMS, clusterID uint64, context []byte) (Step, error) {
	step := newStep()
	status := C.pontoon_recover_with_context(n.handle, C.uint64_t(nowMS), C.uint64_t(clusterID), data(context), size(context), &step)
	return stepOf(&step), n.errorOf(status)
}
