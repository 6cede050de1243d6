package kv

import (
	"context"
	"encoding/binary"
	"sync"
)

// Alone is a standalone server, without replicas and without a log. It keeps no sessions, so it
// serves only a Client's Get and TryPutIf.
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

// TryPutIf is like PutIf without a session, so the servers keep no state for the client. If a
// request is executed and its reply is lost, the retry finds the version that the first request
// wrote. So TryPutIf returns WrongVersion only for a first attempt, and ErrMaybe if a retry finds
// another version.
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
