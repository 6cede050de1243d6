package main

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"maps"
	"sync"

	"pontoon.dev/go-shim/raft"
)

type command struct {
	Op, Name, Owner string
	Token           uint64
	Now, TTL        int64 // in milliseconds; Now is the Unix time of the server that proposes the command
}

// lock describes a held lock. The zero value is a free lock.
type lock struct {
	Owner   string
	Token   uint64 // the log index of the grant, so each new holder gets a higher one
	Expires int64  // Unix time in milliseconds
}

func (l lock) isExpired(now int64) bool { return l.Owner != "" && l.Expires <= now }

// locks is the FSM. The node calls its methods one at a time, while the HTTP handlers call get.
type locks struct {
	mu   sync.Mutex
	held map[string]lock
}

// Apply executes a command, and returns the state of the lock that the command names.
func (s *locks) Apply(entry raft.Entry) any {
	var c command
	if err := decode(bytes.NewReader(entry.Command), &c); err != nil {
		log.Panicf("entry %d: %v: upgrade this server", entry.Index, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.held, func(_ string, l lock) bool { return l.isExpired(c.Now) })
	current, isHeld := s.held[c.Name]
	switch c.Op {
	case "acquire":
		if !isHeld {
			s.held[c.Name] = lock{Owner: c.Owner, Token: entry.Index, Expires: c.Now + c.TTL}
		} else if current.Owner == c.Owner { // a renewal or a retry, which never shortens the lock
			current.Expires = max(current.Expires, c.Now+c.TTL)
			s.held[c.Name] = current
		}
	case "release":
		if current.Token == c.Token {
			delete(s.held, c.Name)
		}
	case "expire": // it only brings the time
	default:
		log.Panicf("entry %d has the unknown command %q: upgrade this server", entry.Index, c.Op)
	}
	return s.held[c.Name]
}

func (s *locks) Save() (func(io.Writer) error, error) {
	held := maps.Clone(s.held) // Apply continues while the snapshot is written
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(held) }, nil
}

func (s *locks) Restore(snapshot raft.Snapshot) error {
	held := map[string]lock{} // replace the state: do not merge into it
	if err := decode(snapshot.State, &held); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = held
	return nil
}

func (s *locks) get(name string) lock {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held[name]
}

// decode rejects a field that only a later version knows.
func decode(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}
