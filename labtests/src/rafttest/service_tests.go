package rafttest

// Scenarios that the key/value labs of all years share.

import (
	"math/rand"
	"strconv"
	"strings"
	"time"
)

// A Store is a replicated key/value service under test.
type Store struct {
	Partition  func(majority, minority []int)
	Client     func(servers []int) (put, expect func(key, value string)) // a new client of these servers
	CheckSizes func()
}

// SnapshotRPC is for three servers. One misses more than the others keep of their logs, and is then
// needed for a majority. The value of a key is the key in upper case.
func SnapshotRPC(s Store) {
	var filler []string
	for len(filler) < 50 {
		filler = append(filler, strconv.Itoa(len(filler)))
	}
	for _, stage := range []struct {
		majority, minority []int
		compacted          []string // keys to write first, so many that the log must be compacted
		write, read        string
	}{
		{majority: []int{0, 1, 2}, write: "a", read: "a"},
		{majority: []int{0, 1}, minority: []int{2}, compacted: filler, write: "b"},
		{majority: []int{0, 2}, minority: []int{1}, write: "c d", read: "a b 1 49"},
		{majority: []int{0, 1, 2}, write: "e", read: "c e 1"},
	} {
		s.Partition(stage.majority, stage.minority)
		put, expect := s.Client(stage.majority)
		if stage.compacted != nil {
			withValues(put, stage.compacted)
			time.Sleep(ElectionTimeout)
		}
		withValues(put, strings.Fields(stage.write))
		withValues(expect, strings.Fields(stage.read))
		if stage.compacted != nil {
			s.CheckSizes()
		}
	}
}

func withValues(do func(key, value string), keys []string) {
	for _, key := range keys {
		do(key, strings.ToUpper(key))
	}
}

// Repartition splits n servers at random, a little less often than once per election timeout, until
// stop is closed.
func Repartition(n int, partition func(a, b []int), stop <-chan struct{}) {
	for !isClosed(stop) {
		partition(randomSplit(n))
		time.Sleep(ElectionTimeout + below(200*time.Millisecond))
	}
}

func randomSplit(n int) (heads, tails []int) {
	for server := 0; server < n; server++ {
		if rand.Intn(2) == 0 {
			heads = append(heads, server)
		} else {
			tails = append(tails, server)
		}
	}
	return heads, tails
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
