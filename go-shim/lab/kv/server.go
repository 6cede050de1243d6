package kv

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

// DefaultTimeout is how long a Server waits by default for a request to be committed and applied.
// It then gives up, and the client tries another server. Without a timeout, a leader that has lost
// its majority could keep the client waiting.
const DefaultTimeout = 500 * time.Millisecond

// Replica is the replicated state machine to which a Server submits its clients' commands. *rsm.RSM
// implements it.
type Replica interface {
	Submit(ctx context.Context, command []byte) (answer []byte, err error)
	SubmitOnce(ctx context.Context, client, serial uint64, command []byte) (answer []byte, err error)
	Open(ctx context.Context) (client uint64, err error)
}

// Server handles the requests of Clients on one server of the cluster, by submitting their commands
// to a Replica. The replicated state machine is usually a Store. With another state machine,
// clients use Client.Query and Client.Write.
type Server struct {
	replica Replica
	timeout time.Duration
}

// NewServer returns a server that submits its clients' commands to replica, and waits at most
// timeout for each result. A timeout of 0 means DefaultTimeout.
func NewServer(replica Replica, timeout time.Duration) *Server {
	if timeout == 0 {
		timeout = DefaultTimeout
	}
	return &Server{replica, timeout}
}

// Handle processes a Client's request and returns the reply. A server that is not the leader
// replies immediately. The leader replies when it has executed the command, or when it gives up
// waiting, for example after a timeout or a loss of leadership. The caller must not modify the
// request until Handle returns.
func (s *Server) Handle(request []byte) (reply []byte) {
	r, ok := decodeRequest(request)
	if !ok {
		return []byte{replyBad}
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.timeout)
	defer cancel()
	var answer []byte
	var err error
	switch r.kind {
	case requestQuery:
		answer, err = s.replica.Submit(ctx, r.command)
	case requestWrite:
		answer, err = s.replica.SubmitOnce(ctx, r.client, r.serial, r.command)
	case requestOpen:
		var client uint64
		client, err = s.replica.Open(ctx)
		answer = binary.AppendUvarint(nil, client)
	default:
		return []byte{replyBad}
	}
	switch {
	case err == nil:
		return append(append(make([]byte, 0, 1+len(answer)), replyDone), answer...)
	case errors.Is(err, raft.ErrNotLeader):
		return []byte{replyNotTaken}
	case errors.Is(err, rsm.ErrNoSession):
		return []byte{replyNoSession}
	case errors.Is(err, rsm.ErrOutdated):
		// The client has gone on, and waits for this no more.
		return []byte{replyBad}
	}
	return []byte{replyUnknown}
}
