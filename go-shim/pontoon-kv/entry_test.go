package main

import (
	"slices"
	"strings"
	"testing"
)

// During an upgrade, a server of the last release stops at a command that it does not know, and a transaction
// puts reads into the log too. So another command needs a new entry version, and a way to agree on it.
func TestCommandsOfEntryVersion2AreFixed(t *testing.T) {
	want := map[bool]string{
		true: "append decr decrby del expire expireat flushall flushdb getdel getex getset incr incrby mset msetnx " +
			"once persist pexpire pexpireat psetex rename renamenx set setex setnx unlink",
		false: "dbsize exists expiretime get getrange keys mget pexpiretime pttl scan strlen touch ttl type",
	}
	for isWrite, names := range want {
		var got []string
		for name, c := range commands {
			if name == c.name && c.run != nil && c.has(writes) == isWrite {
				got = append(got, name)
			}
		}
		slices.Sort(got)
		if entryVersion != 2 || strings.Join(got, " ") != names {
			t.Errorf("version %d, writes %v: got %v, want %s", entryVersion, isWrite, got, names)
		}
	}
}
