package shardgrp

import (
	"encoding/binary"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/wire"
)

// Clerk is a client of the sharded service. It sends each request to the group that owns the key's
// shard. It is not safe for concurrent use.
type Clerk struct {
	controller *Controller
	call       Call
	shard      func(key string) int
	record     record // as it was when the clerk last looked
	version    uint64 // of the record
	groups     map[int]*Group
}

// NewClerk returns a client that asks the given controller which group owns each shard. The second
// argument sends the client's RPCs, and the third maps a key to the number of its shard.
func NewClerk(controller *Controller, call Call, shard func(key string) int) *Clerk {
	return &Clerk{controller: controller, call: call, shard: shard, groups: map[int]*Group{}}
}

// Group returns the client through which this clerk talks to the replica group with ID gid, or nil
// if the clerk knows no such group.
func (c *Clerk) Group(gid int) *Group {
	servers := c.record.Now.Groups[gid]
	if next := c.record.Next; next != nil && servers == nil {
		servers = next.Groups[gid]
	}
	if servers == nil {
		return nil
	}
	g := c.groups[gid]
	if g == nil || !slices.Equal(g.servers, servers) {
		g = NewGroup(servers, c.call)
		c.groups[gid] = g
	}
	return g
}

// ask asks groups until one answers that serves the shard. During a change that
// can be the old one or the new one. lost says that an earlier attempt may have
// been executed, by whichever group.
func (c *Clerk) ask(shard int, command []byte) (answer []byte, lost bool) {
	for {
		for _, gid := range c.record.owners(shard) {
			if g := c.Group(gid); g != nil {
				answer, maybe := g.ask(command)
				lost = lost || maybe
				if len(answer) > 0 && Outcome(answer[0]) != WrongGroup {
					return answer, lost
				}
			}
		}
		before := c.version
		if c.record, c.version = c.controller.read(); c.version == before {
			time.Sleep(pause)
		}
	}
}

func (c *Clerk) begin(op byte, key string) (shard int, command []byte) {
	shard = c.shard(key)
	return shard, access(op, shard, key)
}

// Get returns the value of key and its version, which is 0 if there is no such
// key.
func (c *Clerk) Get(key string) (value string, version uint64) {
	answer, _ := c.ask(c.begin(opGet, key))
	if Outcome(answer[0]) != OK {
		return "", 0
	}
	r := wire.Reader{B: answer[1:]}
	version = r.Uvarint()
	return string(r.B), version
}

// Put sets the value of key if the key has the given version. Pass version 0 to create a key.
func (c *Clerk) Put(key, value string, version uint64) Outcome {
	shard, command := c.begin(opPut, key)
	answer, lost := c.ask(shard, append(binary.AppendUvarint(command, version), value...))
	if outcome := Outcome(answer[0]); outcome != WrongVersion || !lost {
		return outcome
	}
	return Maybe
}
