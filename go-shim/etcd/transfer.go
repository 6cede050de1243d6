package etcd

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

// transfer is the leadership transfer in progress.
type transfer struct {
	to  uint64 // None if there is no transfer
	due uint64 // the tick at which it times out
}

// TransferLeader asks the leader to transfer leadership to another voter. If transferee is the leader
// itself, a transfer in progress is cancelled.
func (rn *RawNode) TransferLeader(transferee uint64) {
	switch {
	case rn.state.Role != core.Leader:
		if rn.state.HasLeader {
			m := message{typ: pb.MsgTransferLeader, from: transferee, to: rn.state.Leader, term: rn.state.Term}
			rn.messages = append(rn.messages, m.wire())
		}
	case transferee == rn.transfer.to: // a repeated request does not extend the timeout
	case transferee == rn.config.ID:
		rn.cancelTransfer()
	default:
		if err := rn.took(rn.core.Transfer(rn.now, transferee)); err != nil {
			rn.config.Logger.Warningf("%x: leadership is not transferred to %x: %v", rn.config.ID, transferee, err)
			return
		}
		rn.transfer = transfer{transferee, rn.in(1)}
	}
}

// cancelTransfer ends the transfer in progress, if there is one.
func (rn *RawNode) cancelTransfer() {
	if rn.transfer.to != None {
		rn.transfer = transfer{}
		_ = rn.took(rn.core.Transfer(rn.now, rn.config.ID)) // it fails if the core has already ended the transfer
	}
}
