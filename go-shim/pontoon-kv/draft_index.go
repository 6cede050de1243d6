package main

import (
	"cmp"
	"iter"
	"slices"
)

// bucketBits of a key's position select its bucket in a draftIndex. A full draft has about 120 keys in each.
const bucketBits = 10

// draftIndex lets SCAN and DBSIZE work without a walk over all keys of a draft.
type draftIndex struct {
	buckets  [1 << bucketBits][]indexedKey // the keys that exist, in the order of SCAN
	existing int                           // their number

	stored    int      // how many of the draft's keys the state machine has, without those in uncounted
	uncounted []string // the keys that are new in the draft since the latest count
}

type indexedKey struct {
	position uint64
	name     string
}

func compareIndexed(a, b indexedKey) int {
	return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.name, b.name))
}

func bucketOf(position uint64) uint64 { return position >> (shardBits + tagBits - bucketBits) }

// update records the latest state of a key.
func (x *draftIndex) update(name string, exists, isNew bool) {
	if isNew {
		x.uncounted = append(x.uncounted, name)
	}
	key := indexedKey{position([]byte(name)), name}
	bucket := &x.buckets[bucketOf(key.position)]
	switch at, isListed := slices.BinarySearchFunc(*bucket, key, compareIndexed); {
	case exists && !isListed:
		*bucket = slices.Insert(*bucket, at, key)
		x.existing++
	case !exists && isListed:
		*bucket = slices.Delete(*bucket, at, at+1)
		x.existing--
	}
}

// from lists the existing keys from a position on.
func (x *draftIndex) from(cursor uint64) iter.Seq[indexedKey] {
	return func(yield func(indexedKey) bool) {
		for _, bucket := range x.buckets[min(bucketOf(cursor), 1<<bucketBits):] {
			at, _ := slices.BinarySearchFunc(bucket, indexedKey{position: cursor}, compareIndexed)
			for _, key := range bucket[at:] {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// stepEnd returns the position behind about count keys from the cursor on, or positionEnd.
func (x *draftIndex) stepEnd(cursor uint64, count int64) uint64 {
	var previous uint64
	for key := range x.from(cursor) {
		if count <= 0 && key.position != previous {
			return key.position
		}
		previous, count = key.position, count-1
	}
	return positionEnd
}
