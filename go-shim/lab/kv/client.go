package kv

import (
	"context"
	"encoding/binary"
	"errors"
	"sync/atomic"
	"time"
)

// Call sends a request to one of the servers, which are numbered from 0, and returns the reply. ok
// is false if the request or the reply was lost. It may block for as long as a request takes, and
// may be called concurrently.
type Call func(server int, request []byte) (reply []byte, ok bool)

// These are the errors of a Client's methods; test for them with errors.Is. A method can also
// return ctx.Err(). A write that fails with ctx.Err() may still take effect.
var (
	// ErrMaybe means that a write was executed either once or not at all, and the client cannot know
	// which. It can occur if the client resends a write and the servers have no record of its earlier
	// requests. They may have evicted that record (the client's session), and for TryPutIf they keep
	// none.
	ErrMaybe = errors.New("kv: the write may or may not have been executed")
	// ErrProtocol: a server rejected the request as invalid, or the client could not decode the
	// reply.
	ErrProtocol = errors.New("kv: the server and the client use incompatible protocols")
)

// pause is how long a client rests after all servers have denied to lead: a
// fraction of an election.
const pause = 20 * time.Millisecond

// Client is a client of the key/value service. It finds the leader, and retries each request until
// it gets a reply. Its methods may be called from any goroutine. Writes are sent one at a time.
type Client struct {
	servers int
	call    Call
	leader  atomic.Int64 // whom to ask first

	// writing has room for a token, which whoever writes holds, and which
	// guards the fields below.
	writing chan struct{}
	id      uint64 // the session; 0 before the first write
	serial  uint64 // of the latest write
}

// NewClient returns a client for a cluster with the given number of servers.
func NewClient(servers int, call Call) *Client {
	return &Client{servers: servers, call: call, writing: make(chan struct{}, 1)}
}

// Query sends a read-only command to the servers' state machine, and returns its result. The
// command is opaque to the client, so Query also works with state machines other than Store.
func (c *Client) Query(ctx context.Context, command []byte) ([]byte, error) {
	answer, _, err := c.ask(ctx, request{kind: requestQuery, command: command})
	return answer, err
}

// write executes a command of a Store once.
func (c *Client) write(ctx context.Context, command []byte) (Outcome, error) {
	answer, err := c.Write(ctx, command)
	switch {
	case err != nil:
		return 0, err
	case len(answer) != 1 || answer[0] < byte(OK) || answer[0] > byte(WrongVersion):
		return 0, ErrProtocol
	}
	return Outcome(answer[0]), nil
}

// Write sends a command to the servers' state machine, and returns its result. The command is
// executed only once, even if the client has to resend it.
func (c *Client) Write(ctx context.Context, command []byte) ([]byte, error) {
	select {
	case c.writing <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-c.writing }()
	for {
		if c.id == 0 {
			if err := c.open(ctx); err != nil {
				return nil, err
			}
		}
		c.serial++
		answer, first, err := c.ask(ctx, request{requestWrite, c.id, c.serial, command})
		if err != errNoSession {
			return answer, err
		}
		c.id = 0
		if !first {
			return nil, ErrMaybe
		}
		// It was never executed: the session had been dropped for idleness.
	}
}

// open begins a session, for a write.
func (c *Client) open(ctx context.Context) error {
	answer, _, err := c.ask(ctx, request{kind: requestOpen})
	if err != nil {
		return err
	}
	id, used := binary.Uvarint(answer)
	if used <= 0 || id == 0 {
		return ErrProtocol
	}
	c.id, c.serial = id, 0
	return nil
}

var errNoSession = errors.New("kv: no session")

// ask repeats a request until it is answered. first tells that no attempt
// before the one that was answered can have reached a log.
func (c *Client) ask(ctx context.Context, r request) (answer []byte, first bool, err error) {
	encoded := r.encode()
	server := int(c.leader.Load())
	first = true
	patient := true // a request to the leader may get lost, that is not to say that it leads no more
	for denials := 0; ; {
		if err := ctx.Err(); err != nil {
			return nil, first, err
		}
		reply, ok := c.call(server, encoded)
		if !ok || len(reply) == 0 {
			reply = []byte{0}
		}
		switch reply[0] {
		case replyDone:
			c.leader.Store(int64(server))
			return reply[1:], first, nil
		case replyNoSession:
			c.leader.Store(int64(server))
			return nil, first, errNoSession
		case replyBad:
			return nil, first, ErrProtocol
		case replyNotTaken:
		default: // lost on the way, or what became of it is not known
			first = false
			if patient && reply[0] == 0 {
				patient = false
				continue
			}
		}
		server = (server + 1) % c.servers
		if denials++; denials%c.servers == 0 {
			if err := rest(ctx); err != nil {
				return nil, first, err
			}
		}
	}
}

// rest waits a little.
func rest(ctx context.Context) error {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Leader returns the server that the client tries first, which is the one that served its last
// request.
func (c *Client) Leader() int { return int(c.leader.Load()) }

// Get returns the value of key and its version, which is 0 if there is no such
// key.
func (c *Client) Get(ctx context.Context, key string) (value string, version uint64, err error) {
	answer, err := c.Query(ctx, encode(opGet, key, ""))
	switch {
	case err != nil:
		return "", 0, err
	case len(answer) == 0:
		return "", 0, ErrProtocol
	case Outcome(answer[0]) == NoKey:
		return "", 0, nil
	}
	version, used := binary.Uvarint(answer[1:])
	if Outcome(answer[0]) != OK || used <= 0 {
		return "", 0, ErrProtocol
	}
	return string(answer[1+used:]), version, nil
}

// Put sets the value of key.
func (c *Client) Put(ctx context.Context, key, value string) error {
	_, err := c.write(ctx, encode(opPut, key, value))
	return err
}

// Append appends value to the key's value. It creates the key if it does not exist.
func (c *Client) Append(ctx context.Context, key, value string) error {
	_, err := c.write(ctx, encode(opAppend, key, value))
	return err
}

// PutIf sets the value of key only if the key currently has the given version. Pass version 0 to
// require that the key does not exist. The Outcome says whether the value was set, and is correct
// even if the client had to resend the request.
func (c *Client) PutIf(ctx context.Context, key, value string, version uint64) (Outcome, error) {
	return c.write(ctx, encode(opPutIf, key, string(binary.AppendUvarint(nil, version))+value))
}
