package shardgrp

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"sync"
	"time"
)

// Config assigns shards to groups. It has the same JSON encoding as the lab's ShardConfig.
type Config struct {
	Num    int
	Shards []int            // the group ID of each shard's owner, or 0 if it has none
	Groups map[int][]string // the names of each group's servers, by group ID
}

// Register is one key of a versioned key/value server. Controllers store the configuration in it.
type Register interface {
	// Read returns the key's value and version. The version is 0 if the key has not been written
	// yet.
	Read() (value string, version uint64)
	// Write replaces the value if the key has the given version. It does not report the outcome: call
	// Read to find out.
	Write(value string, version uint64)
}

// record is what the controllers write down in their register. As it is one value,
// of two controllers that begin a change, or end one, only one succeeds.
type record struct {
	Now  Config
	Next *Config // what Now is being changed to, if anything
}

// owners are the groups that may serve a shard.
func (r *record) owners(shard int) []int {
	var owners []int
	if shard < len(r.Now.Shards) {
		owners = append(owners, r.Now.Shards[shard])
	}
	if r.Next != nil && r.Next.Shards[shard] != r.Now.Shards[shard] {
		owners = append(owners, r.Next.Shards[shard])
	}
	return owners
}

// Controller changes the configuration and moves shards accordingly. Several controllers may run
// concurrently, but a single Controller is not safe for concurrent use.
type Controller struct {
	register Register
	transfer Transfer
}

// Transfer is a function that moves shards from one replica group to another. The first two
// arguments list the servers of the old and of the new group. A list is empty if the shards had no
// owner, or will have none. The new configuration's number is num. The function may return early
// once the stop channel is closed.
type Transfer func(from, to []string, num uint64, shards []uint64, stop <-chan struct{})

// NewController returns a controller that stores the configuration in register, and calls transfer
// to move shards.
func NewController(register Register, transfer Transfer) *Controller {
	return &Controller{register, transfer}
}

// By returns a [Transfer] function that moves shards between groups of this package's [Server]
// type. The Transfer sends its RPCs with the given [Call] function.
func By(call Call) Transfer {
	return func(from, to []string, num uint64, shards []uint64, stop <-chan struct{}) {
		transfer(NewGroup(from, call), NewGroup(to, call), num, shards, stop)
	}
}

func (c *Controller) read() (r record, version uint64) {
	value, version := c.register.Read()
	if version > 0 {
		mustParse(value, &r)
	}
	return r, version
}

// write succeeds if the record still has this version.
func (c *Controller) write(r record, version uint64) {
	value, err := json.Marshal(r)
	if err != nil {
		panic("pontoon: " + err.Error())
	}
	c.register.Write(string(value), version)
}

func mustParse(text string, value any) {
	if err := json.Unmarshal([]byte(text), value); err != nil {
		panic(fmt.Sprintf("pontoon: invalid configuration %q: %v", text, err))
	}
}

// Init stores the initial configuration, given as JSON. It has no effect if a configuration exists.
func (c *Controller) Init(config string) {
	var first Config
	mustParse(config, &first)
	for _, version := c.read(); version == 0; _, version = c.read() {
		c.write(record{Now: first}, 0)
	}
}

// Query returns the current configuration as JSON. During a change it returns the old
// configuration, because a group that the new one omits may still have the only copy of a shard.
func (c *Controller) Query() string {
	r, _ := c.read()
	value, err := json.Marshal(r.Now)
	if err != nil {
		panic("pontoon: " + err.Error())
	}
	return string(value)
}

// Recover completes a configuration change that any controller began and did not finish, for
// example because it crashed. It does nothing if there is none.
func (c *Controller) Recover() {
	if r, _ := c.read(); r.Next != nil {
		c.change(*r.Next)
	}
}

// ChangeTo changes to a new configuration, given as JSON. It moves the shards whose owner changes,
// and then makes the new configuration the current one. It blocks while a group that gives or
// receives a shard is down.
//
// If another controller has already begun a change to the same configuration number, that change
// wins: ChangeTo helps to complete it, and discards its own argument.
func (c *Controller) ChangeTo(config string) {
	var next Config
	mustParse(config, &next)
	c.change(next)
}

// change returns when the present configuration has next's number or a later one.
func (c *Controller) change(next Config) {
	for {
		r, version := c.read()
		switch {
		case r.Now.Num >= next.Num:
			return
		case r.Next == nil:
			c.write(record{Now: r.Now, Next: &next}, version)
		default:
			c.move(r, version)
			c.write(record{Now: *r.Next}, version)
		}
	}
}

// lookout is how often a controller that waits for groups looks whether another
// one is through with the change.
const lookout = 200 * time.Millisecond

// move moves all shards that change hands, those of each pair of groups at once
// and beside those of other pairs. It gives up when the record is no longer of this
// version.
func (c *Controller) move(r record, version uint64) {
	type pair struct{ from, to int }
	moves := map[pair][]uint64{}
	for shard, to := range r.Next.Shards {
		if from := r.Now.Shards[shard]; from != to {
			moves[pair{from, to}] = append(moves[pair{from, to}], uint64(shard))
		}
	}
	stop, moved := make(chan struct{}), make(chan struct{})
	defer close(stop)
	var all sync.WaitGroup
	for p, shards := range moves {
		all.Go(func() {
			c.transfer(r.Now.Groups[p.from], r.Next.Groups[p.to], uint64(r.Next.Num), shards, stop)
		})
	}
	go func() {
		all.Wait()
		close(moved)
	}()
	for {
		select {
		case <-moved:
			return
		case <-time.After(lookout):
			if _, now := c.read(); now != version {
				return
			}
		}
	}
}

// transfer moves shards from a group to another. The copy at the old group is
// deleted last: until then it may be the only one.
func transfer(from, to *Group, num uint64, shards []uint64, stop <-chan struct{}) {
	numbers, copied, ok := binary.AppendUvarint(nil, num), []byte(nil), true
	for _, id := range shards {
		numbers = binary.AppendUvarint(numbers, id)
		copied = appendShard(copied, id, &shard{}) // for a shard that no group has had
	}
	if len(from.servers) > 0 {
		copied, ok = from.insist(opFreeze, numbers, stop)
	}
	if ok && len(to.servers) > 0 {
		_, ok = to.insist(opInstall, append(binary.AppendUvarint(nil, num), copied...), stop)
	}
	if ok && len(from.servers) > 0 {
		from.insist(opDelete, numbers, stop)
	}
}
