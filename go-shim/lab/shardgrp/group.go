package shardgrp

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/internal/wire"
)

// pause is how long a client rests after nobody could help it: a fraction of an
// election.
const pause = 20 * time.Millisecond

// patient is how long an operation of one group waits for its servers: some elections.
// Then the group may be gone.
const patient = time.Second

// Call sends a request to the named server and returns the reply. ok is false if the request or the
// reply was lost.
type Call func(server string, request []byte) (reply []byte, ok bool)

// Group is a client of one replica group, which is a Raft cluster that serves some of the shards.
// Its methods may be called from any goroutine.
type Group struct {
	servers []string
	call    Call
	leader  atomic.Int64
}

// NewGroup returns a client of the group that consists of the named servers.
func NewGroup(servers []string, call Call) *Group { return &Group{servers: servers, call: call} }

// Leader returns the presumed leader, as an index into the group's servers. It is the server that
// last executed one of this client's requests, or 0 at first.
func (g *Group) Leader() int { return int(g.leader.Load()) }

// ask asks each server once, and the last leader twice, for a lost message does
// not say that it leads no more. The answer is empty if no server has executed the
// command, as far as is known; lost says that one may have done so nevertheless.
func (g *Group) ask(command []byte) (answer []byte, lost bool) {
	leader := g.Leader()
	for attempt, server := 0, leader; ; attempt++ {
		reply, ok := g.call(g.servers[server], command)
		if !ok || len(reply) == 0 {
			reply = []byte{byte(unknown)}
		}
		switch Outcome(reply[0]) {
		case notLeader:
		case unknown:
			lost = true
			if !ok && attempt == 0 {
				continue
			}
		default:
			g.leader.Store(int64(server))
			return reply, lost
		}
		if server = (server + 1) % len(g.servers); server == leader {
			return nil, lost
		}
	}
}

// try asks again and again, for a while.
func (g *Group) try(command []byte) (answer []byte, lost bool) {
	for begun := time.Now(); ; time.Sleep(pause) {
		answer, maybe := g.ask(command)
		lost = lost || maybe
		if len(answer) > 0 || time.Since(begun) > patient {
			return answer, lost
		}
	}
}

// access is a client's operation, without what follows the key.
func access(op byte, shard int, key string) []byte {
	return wire.Append(binary.AppendUvarint([]byte{op}, uint64(shard)), key)
}

// Get returns the value and the version of a key in a shard. The outcome is WrongGroup if the group
// does not serve the shard, and also if no server replied.
func (g *Group) Get(shard int, key string) (value string, version uint64, outcome Outcome) {
	answer, _ := g.try(access(opGet, shard, key))
	if len(answer) == 0 {
		return "", 0, WrongGroup
	}
	if Outcome(answer[0]) == OK {
		r := wire.Reader{B: answer[1:]}
		version = r.Uvarint()
		value = string(r.B)
	}
	return value, version, Outcome(answer[0])
}

// Put sets the value of a key in a shard if the key has the given version. The outcome WrongGroup
// means that this group did not execute the write. The outcome Maybe means that it is unknown
// whether it did.
func (g *Group) Put(shard int, key, value string, version uint64) Outcome {
	answer, lost := g.try(append(binary.AppendUvarint(access(opPut, shard, key), version), value...))
	outcome := WrongGroup
	if len(answer) > 0 {
		outcome = Outcome(answer[0])
	}
	if lost && (outcome == WrongVersion || outcome == WrongGroup) {
		return Maybe
	}
	return outcome
}

// Freeze is the first step in moving a shard: it makes the group stop serving the shard with the
// given ID, and returns the shard's state. Pass the number of the new configuration as num.
//
// Freeze blocks while the group is down. It returns false if a later configuration has already
// moved the shard.
func (g *Group) Freeze(id, num uint64) (state []byte, ok bool) {
	return g.insist(opFreeze, binary.AppendUvarint(binary.AppendUvarint(nil, num), id), nil)
}

// Install is the second step in moving a shard: it makes the group start serving the shard with the
// given ID. Pass the number of the new configuration as num. Pass the state that [Group.Freeze]
// returned at the previous owner, or nil if the shard had no owner.
//
// Install blocks while the group is down. It returns false if a later configuration has already
// moved the shard.
func (g *Group) Install(id, num uint64, state []byte) (ok bool) {
	if len(state) == 0 {
		state = appendShard(nil, id, &shard{})
	}
	_, ok = g.insist(opInstall, append(binary.AppendUvarint(nil, num), state...), nil)
	return ok
}

// Delete is the last step in moving a shard: it makes the previous owner, g, delete its copy of the
// shard with the given ID. Pass the number of the new configuration as num.
//
// Delete blocks while the group is down. It returns false if a later configuration has already
// moved the shard.
func (g *Group) Delete(id, num uint64) (ok bool) {
	_, ok = g.insist(opDelete, binary.AppendUvarint(binary.AppendUvarint(nil, num), id), nil)
	return ok
}

// insist repeats a step until the group has done it. ok is false if it was
// refused, because the change is over, or if stop was closed before.
func (g *Group) insist(op byte, arguments []byte, stop <-chan struct{}) (answer []byte, ok bool) {
	command := append([]byte{op}, arguments...)
	for rest := pause; ; rest = min(2*rest, lookout) {
		if answer, _ := g.ask(command); len(answer) > 0 {
			return answer[1:], Outcome(answer[0]) == OK
		}
		select {
		case <-stop:
			return nil, false
		case <-time.After(rest):
		}
	}
}
