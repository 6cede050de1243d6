package shards

import (
	"encoding/binary"
	"maps"
	"slices"

	"pontoon.dev/go-shim/internal/wire"
)

// NShards is the number of shards.
const NShards = 10

// Of returns the shard that a key belongs to.
func Of(key string) int {
	if key == "" {
		return 0
	}
	return int(key[0]) % NShards
}

// Config assigns shards to groups. A Config is immutable: each Join, Leave and Move creates a new
// one with the next number.
type Config struct {
	Num    int
	Shards [NShards]int     // the group ID of each shard's owner, or 0 if it has none
	Groups map[int][]string // the names of each group's servers, by group ID
}

// next returns a copy with the next number.
func (c Config) next() Config {
	c.Num++
	c.Groups = maps.Clone(c.Groups)
	if c.Groups == nil {
		c.Groups = map[int][]string{}
	}
	return c
}

// balance gives every shard to one of the groups, so that none has two more than
// another. As few shards as possible change hands. All servers come to the same
// result, for groups are looked at in the order of their gids.
func (c *Config) balance() {
	gids := gidsOf(c.Groups)
	if len(gids) == 0 {
		c.Shards = [NShards]int{}
		return
	}
	for {
		count := map[int]int{}
		for _, gid := range c.Shards {
			count[gid]++
		}
		poorest, richest := gids[0], gids[0]
		for _, gid := range gids {
			if count[gid] < count[poorest] {
				poorest = gid
			}
			if count[gid] > count[richest] {
				richest = gid
			}
		}
		shard := slices.IndexFunc(c.Shards[:], func(gid int) bool { return !slices.Contains(gids, gid) })
		if shard < 0 {
			if count[richest]-count[poorest] < 2 {
				return
			}
			shard = slices.Index(c.Shards[:], richest)
		}
		c.Shards[shard] = poorest
	}
}

func gidsOf(groups map[int][]string) []int {
	gids := make([]int, 0, len(groups))
	for gid := range groups {
		gids = append(gids, gid)
	}
	slices.Sort(gids)
	return gids
}

// append encodes a configuration.
func (c Config) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(c.Num))
	for _, gid := range c.Shards {
		b = binary.AppendUvarint(b, uint64(gid))
	}
	return appendGroups(b, c.Groups)
}

// readConfig is append's inverse.
func readConfig(r *wire.Reader) Config {
	c := Config{Num: r.Int()}
	for i := range c.Shards {
		c.Shards[i] = r.Int()
	}
	c.Groups = readGroups(r)
	return c
}

func appendGroups(b []byte, groups map[int][]string) []byte {
	b = binary.AppendUvarint(b, uint64(len(groups)))
	for _, gid := range gidsOf(groups) {
		b = binary.AppendUvarint(b, uint64(gid))
		b = binary.AppendUvarint(b, uint64(len(groups[gid])))
		for _, name := range groups[gid] {
			b = wire.Append(b, name)
		}
	}
	return b
}

func readGroups(r *wire.Reader) map[int][]string {
	groups := map[int][]string{}
	for count := r.Int(); count > 0 && !r.Bad; count-- {
		gid := r.Int()
		names := []string{}
		for count := r.Int(); count > 0 && !r.Bad; count-- {
			names = append(names, string(r.Bytes()))
		}
		groups[gid] = names
	}
	return groups
}
