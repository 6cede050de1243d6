// Package kv is the part that the benchmark's servers share: flags, the state machine and the
// client protocol. The servers differ only in the Raft library behind it.
//
// Clients speak the Redis protocol. Each SET is one proposal, and each GET one linearizable read.
// A key is a decimal number, and belongs to the group of that number modulo the number of groups.
package kv

import (
	"bytes"
	"errors"
	"fmt"
	"runtime/pprof"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/redcon"
)

// Timeout limits one proposal or read.
const Timeout = 10 * time.Second

// Group is this server's member of one Raft group.
type Group interface {
	// Propose returns when the command has been applied to this server's Table.
	Propose(command []byte) error
	// ProposeAll proposes each command without waiting for the one before, and returns when all
	// have been applied.
	ProposeAll(commands [][]byte) error
	// Get is a linearizable read of the Table.
	Get(key []byte) ([]byte, error)
	IsLeader() bool
}

// Table is the state machine of one group. The zero value is an empty table.
type Table struct {
	mu     sync.Mutex
	values map[string][]byte
}

// appliedBytes is the size of the commands that all tables have applied.
var appliedBytes atomic.Int64

// Apply executes a command, which is a key, a NUL byte and the value.
func (t *Table) Apply(command []byte) {
	sleepExactly(applyTime)
	key, value, _ := bytes.Cut(command, []byte{0})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.values == nil {
		t.values = map[string][]byte{}
	}
	if old, ok := t.values[string(key)]; ok && len(old) == len(value) {
		copy(old, value)
	} else {
		t.values[string(key)] = bytes.Clone(value)
	}
	appliedBytes.Add(int64(len(command)))
}

// Get returns a key's value, or nil.
func (t *Table) Get(key []byte) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Clone(t.values[string(key)])
}

// ErrNoSnapshots is what the servers return when a library asks for a snapshot.
var ErrNoSnapshots = errors.New("the benchmark's servers take no snapshots")

// Serve answers clients until the listener fails. Beside SET and GET it knows these commands:
//
//	LEADS         the groups that this server leads, counted from 0
//	APPLIED       the bytes of all commands that this server has applied
//	LOAD JSON     makes calls inside this process, and returns their rate and latencies
//	PROFILE       starts a CPU profile
//	PROFILE-STOP  stops the profile and returns it
func Serve(address string, groups []Group) error {
	s := &server{groups: groups}
	return redcon.ListenAndServe(address, func(conn redcon.Conn, c redcon.Command) {
		if s.writePipeline(conn, c) {
			return
		}
		if err := s.execute(conn, c.Args); err != nil {
			conn.WriteError("ERR " + err.Error())
		}
	}, nil, nil)
}

type server struct {
	groups []Group

	mu      sync.Mutex // guards profile
	profile bytes.Buffer
}

// writePipeline executes first and the commands behind it together, if all are writes to the only
// group. It reports whether it did.
func (s *server) writePipeline(conn redcon.Conn, first redcon.Command) bool {
	isOther := func(c redcon.Command) bool { return len(c.Args) != 3 || string(c.Args[0]) != "SET" }
	if rest := conn.PeekPipeline(); len(rest) == 0 || len(s.groups) > 1 || isOther(first) || slices.ContainsFunc(rest, isOther) {
		return false
	}
	writes := append([]redcon.Command{first}, conn.ReadPipeline()...)
	commands, buffer := make([][]byte, len(writes)), make([]byte, 0, len(writes)*len(first.Raw))
	for i, c := range writes {
		start := len(buffer)
		buffer = append(append(append(buffer, c.Args[1]...), 0), c.Args[2]...)
		commands[i] = slices.Clip(buffer[start:])
	}
	err := s.groups[0].ProposeAll(commands)
	for range writes {
		if err != nil {
			conn.WriteError("ERR " + err.Error())
		} else {
			conn.WriteString("OK")
		}
	}
	return true
}

// execute writes the reply, unless it returns an error.
func (s *server) execute(conn redcon.Conn, args [][]byte) error {
	switch name := string(args[0]); {
	case name == "SET" && len(args) == 3, name == "GET" && len(args) == 2:
		return s.access(conn, args[1], args[2:])
	case name == "LEADS":
		var led []int
		for i, group := range s.groups {
			if group.IsLeader() {
				led = append(led, i)
			}
		}
		conn.WriteAny(led)
	case name == "APPLIED":
		conn.WriteInt64(appliedBytes.Load())
	case name == "LOAD" && len(args) == 2:
		result, err := runLoad(s.groups[0], args[1])
		if err != nil {
			return err
		}
		conn.WriteBulk(result)
	case name == "PROFILE":
		s.mu.Lock()
		defer s.mu.Unlock()
		if err := pprof.StartCPUProfile(&s.profile); err != nil {
			return err
		}
		conn.WriteString("OK")
	case name == "PROFILE-STOP":
		s.mu.Lock()
		defer s.mu.Unlock()
		pprof.StopCPUProfile()
		conn.WriteBulk(s.profile.Bytes())
		s.profile.Reset()
	default:
		return fmt.Errorf("unknown command %q with %d arguments", args[0], len(args)-1)
	}
	return nil
}

// access writes the key if there is a value, and otherwise reads it.
func (s *server) access(conn redcon.Conn, key []byte, value [][]byte) error {
	number, err := strconv.ParseUint(string(key), 10, 64)
	if err != nil {
		return fmt.Errorf("key %q is not a decimal number", key)
	}
	group := s.groups[number%uint64(len(s.groups))]
	if len(value) > 0 {
		if err := group.Propose(slices.Concat(key, []byte{0}, value[0])); err != nil {
			return err
		}
		conn.WriteString("OK")
		return nil
	}
	found, err := group.Get(key)
	if err == nil {
		conn.WriteBulk(found)
	}
	return err
}
