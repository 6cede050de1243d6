package service

import (
	"strconv"
	"strings"

	"pontoon.dev/go-shim/kv"
	"pontoon.dev/go-shim/rsm"
)

// KV is one server of the lab's replicated key/value service. The caller must run a goroutine that
// reads applyCh until Done is closed, and passes each command to [Log.Command] and each snapshot to
// [Log.Install].
type KV struct {
	*Log
	server *kv.Server
}

// NewKV creates a server. If o.Snapshot was not written by this package, it panics, since the lab's
// constructors cannot return an error.
func NewKV(o Options) *KV {
	log := NewLog(o)
	r, err := rsm.New(log, rsm.Config{Machine: kv.NewStore(), MaxStateBytes: o.MaxRaftState})
	if err != nil {
		panic("pontoon: " + err.Error())
	}
	log.Begin(r)
	return &KV{log, kv.NewServer(r, 0)}
}

// Handle is the handler of all RPCs from clients.
func (s *KV) Handle(request []byte, reply *[]byte) { *reply = s.server.Handle(request) }

// MaxRaftState returns the value of the flag max-raft-state in the command-line arguments of a
// lab's server process, or -1 if the flag is absent. The value limits the Raft state, in bytes.
func MaxRaftState(args []string) int {
	limit := -1
	for i, arg := range args {
		name, value, joined := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
		if !strings.HasPrefix(arg, "-") || name != "max-raft-state" {
			continue
		}
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		if n, err := strconv.Atoi(value); err == nil {
			limit = n
		}
	}
	return limit
}
