package kv

import (
	"context"
	"encoding/binary"
	"sync"
)

// Alone is a standalone key/value server that does not use Raft. It supports only Client.Get and
// Client.TryPutIf. The client's other writes need the server to remember each client's latest
// request, which Alone does not do.
type Alone struct {
	mu    sync.Mutex
	store *Store
}

// NewAlone returns a server without any keys.
func NewAlone() *Alone { return &Alone{store: NewStore()} }

// Handle returns the reply to a Client's request. The server may retain the request, so the caller
// must not modify it afterwards.
func (s *Alone) Handle(request []byte) (reply []byte) {
	r, ok := decodeRequest(request)
	if !ok || r.kind != requestQuery {
		return []byte{replyBad}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]byte{replyDone}, s.store.Apply(r.command)...)
}

// TryPutIf is like PutIf, but the servers keep no state for the client, and so cannot recognize a
// retried request.
//
// As a result, a version mismatch on a retry is ambiguous: the client's own earlier attempt may
// have succeeded and changed the version. TryPutIf then returns ErrMaybe. It returns WrongVersion
// only if no earlier attempt can have been executed.
func (c *Client) TryPutIf(ctx context.Context, key, value string, version uint64) (Outcome, error) {
	command := encode(opPutIf, key, string(binary.AppendUvarint(nil, version))+value)
	answer, first, err := c.ask(ctx, request{kind: requestQuery, command: command})
	switch {
	case err != nil:
		return 0, err
	case len(answer) != 1:
		return 0, ErrProtocol
	case Outcome(answer[0]) == WrongVersion && !first:
		return 0, ErrMaybe
	}
	return Outcome(answer[0]), nil
}
