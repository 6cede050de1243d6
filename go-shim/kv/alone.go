package kv

import (
	"context"
	"encoding/binary"
	"sync"
)

// Alone is a standalone key/value server that does not use Raft. It keeps no client sessions, which
// are needed to detect duplicate writes, so it supports only Client.Get and Client.TryPutIf.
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

// TryPutIf sets the value of key if the key has this version, like PutIf. Unlike PutIf it uses no
// session, so the servers keep no state for the client and cannot recognize a retry.
//
// If the first attempt finds another version, the outcome is WrongVersion. If a retry finds another
// version, the error is ErrMaybe, because an earlier attempt whose reply was lost may have written
// that version.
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
