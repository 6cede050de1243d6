package main

import "slices"

// watch is the state of a connection's WATCH. It is guarded by database.mu and is not replicated:
// the leader checks it before it proposes the transaction.
type watch struct {
	keys    [][]byte
	bytes   int   // their size in an entry
	expires int64 // the earliest expiry of a key that existed; 0: never
	isDirty bool  // a key has changed
}

func (d *database) watch(w *watch, keys [][]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range keys {
		watches := d.watches[string(key)]
		if slices.Contains(watches, w) {
			continue
		}
		d.watches[string(key)] = append(watches, w)
		w.keys = append(w.keys, key)
		w.bytes += len(key) + argumentOverhead
		v, _ := d.get(key)
		w.expires = earlierExpiry(w.expires, v.expires)
	}
}

// earlierExpiry returns the earlier of two times, where 0 stands for never.
func earlierExpiry(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

func (d *database) unwatch(w *watch) {
	if len(w.keys) == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range w.keys {
		if others := slices.DeleteFunc(d.watches[string(key)], func(other *watch) bool { return other == w }); len(others) > 0 {
			d.watches[string(key)] = others
		} else {
			delete(d.watches, string(key))
		}
	}
	*w = watch{}
}

// touch marks the watches of a key. The caller holds the lock.
func (d *database) touch(key []byte) {
	for _, w := range d.watches[string(key)] {
		w.isDirty = true
	}
}

// hasFailed reports whether a watched key has changed, or would have expired in an entry that is appended now.
func (d *database) hasFailed(w *watch) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return w.isDirty || (w.expires != 0 && w.expires <= d.at(d.clock.Now()))
}
