package shards

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"pontoon.dev/go-shim/internal/wire"
)

// pause is how long a client waits for another configuration after the group that
// it knows has not served it. Mostly the shard is on its way there.
const pause = 30 * time.Millisecond

// Client is a client of the sharded service. It is not safe for concurrent use.
type Client struct {
	directory Directory
	call      Call
	id        uint64 // random: all groups tell the clients apart by it
	serial    uint64 // of the latest operation
	config    Config
	leader    map[int]int // by gid, which of its servers to ask first
}

// NewClient returns a client of the sharded service. It uses the [Directory] to find the group that
// owns a key's shard, and the [Call] function to send RPCs to that group's servers.
func NewClient(directory Directory, call Call) *Client {
	return &Client{directory: directory, call: call, id: rand.Uint64() >> 8, leader: map[int]int{}}
}

// Get returns the value of key, "" if there is none.
func (c *Client) Get(key string) string { return c.do(opGet, key, "") }

// Put sets the value of key.
func (c *Client) Put(key string, value string) { c.do(opPut, key, value) }

// Append appends value to the value of key.
func (c *Client) Append(key string, value string) { c.do(opAppend, key, value) }

// do repeats an operation until the group that has the key's shard has done it.
func (c *Client) do(op byte, key, value string) string {
	c.serial++
	request := binary.AppendUvarint(binary.AppendUvarint([]byte{op}, c.id), c.serial)
	request = append(wire.Append(request, key), value...)
	for {
		if reply, ok := c.ask(c.config.Shards[Of(key)], request); ok {
			return string(reply)
		}
		if _, newer := c.directory.Await(context.Background(), c.config.Num+1, pause); newer {
			c.config = c.directory.Query(-1)
		}
	}
}

// ask tries each server of a group, and the first one twice: a request to the
// leader may get lost, that is not to say that it leads no more.
func (c *Client) ask(gid int, request []byte) (answer []byte, ok bool) {
	servers := c.config.Groups[gid]
	for denials, patient := 0, true; denials < len(servers); {
		reply, ok := c.call(servers[c.leader[gid]%len(servers)], request)
		switch {
		case ok && len(reply) > 0 && reply[0] == done:
			return reply[1:], true
		case ok && len(reply) > 0 && reply[0] == wrongGroup:
			return nil, false
		case !ok && patient:
			patient = false
			continue
		}
		c.leader[gid]++
		denials++
	}
	return nil, false
}
