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
	// connect returns the operations of a new client of the majority.
	connect := func(majority []int, minority ...int) (put, expect func(key, value string)) {
		s.Partition(majority, minority)
		return s.Client(majority)
	}

	put, expect := connect([]int{0, 1, 2})
	withValues(put, "a")
	withValues(expect, "a")

	// Server 2 misses so many keys that the others must compact their logs.
	put, _ = connect([]int{0, 1}, 2)
	withValues(put, filler...)
	time.Sleep(ElectionTimeout)
	withValues(put, "b")
	s.CheckSizes()

	// The majority now needs server 2, which can catch up only from a snapshot.
	put, expect = connect([]int{0, 2}, 1)
	withValues(put, "c", "d")
	withValues(expect, "a", "b", "1", "49")

	put, expect = connect([]int{0, 1, 2})
	withValues(put, "e")
	withValues(expect, "c", "e", "1")
}

func withValues(do func(key, value string), keys ...string) {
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
