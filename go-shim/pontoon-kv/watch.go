package main

// watch is the state of a connection's WATCH. It is guarded by database.mu and is not replicated:
// the leader checks it before it proposes the transaction.
type watch struct {
	keys    [][]byte
	bytes   int   // their size in an entry
	expires int64 // the earliest expiry of a key that existed; 0: never
	isDirty bool  // a key has changed

	isOfDraft   bool  // it has the keys that scripts have read
	clockOffset int64 // the draft's now minus latest, by which its expiry times were converted
}

// watchers are the watches of one key. Most keys have only one, which needs no map.
type watchers struct {
	first  *watch // nil once it has ended
	others map[*watch]bool
}

func (d *database) watch(w *watch, keys [][]byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range keys {
		if isNew := d.addWatch(w, key); isNew {
			v, _ := d.get(key)
			w.expires = earlierExpiry(w.expires, v.expires)
		}
	}
}

// failWatch has the effect of a change of a watched key.
func (d *database) failWatch(w *watch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w.isDirty = true
}

// addWatch leaves the key's expiry to the caller, which holds the lock.
func (d *database) addWatch(w *watch, key []byte) (isNew bool) {
	watches := d.watches[string(key)]
	switch {
	case watches.first == w || watches.others[w]:
		return false
	case watches.first == nil:
		watches.first = w
	case watches.others == nil:
		watches.others = map[*watch]bool{w: true}
	default:
		watches.others[w] = true
	}
	d.watches[string(key)] = watches
	w.keys = append(w.keys, key)
	w.bytes += len(key) + argumentOverhead
	return true
}

// earlierExpiry returns the earlier of two times, where 0 stands for never.
func earlierExpiry(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

func (d *database) unwatch(w *watch) {
	if len(w.keys) == 0 && !w.isOfDraft {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ofAll == w {
		d.ofAll = nil
	}
	for _, key := range w.keys {
		watches := d.watches[string(key)]
		if watches.first == w {
			watches.first = nil
		}
		delete(watches.others, w)
		if watches.first != nil || len(watches.others) > 0 {
			d.watches[string(key)] = watches
		} else {
			delete(d.watches, string(key))
		}
	}
	*w = watch{}
}

// touch marks the watches of a key. The caller holds the lock.
func (d *database) touch(key []byte) {
	d.touchWatchOfAll()
	watches := d.watches[string(key)]
	if watches.first != nil {
		watches.first.isDirty = true
	}
	for w := range watches.others {
		w.isDirty = true
	}
}

func (d *database) touchWatchOfAll() {
	if d.ofAll != nil {
		d.ofAll.isDirty = true
	}
}

// hasFailed reports whether a watched key has changed, or would have expired in an entry that is appended now.
// For a draft a key has expired only once the log says so, because no client can have seen that before.
func (d *database) hasFailed(w *watch) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if w.isOfDraft {
		now, latest := d.clocksAfter(d.clock.Stamp())
		return w.isDirty || (w.expires != 0 && w.expires <= d.now) || w.clockOffset != now-latest
	}
	return w.isDirty || (w.expires != 0 && w.expires <= d.at(d.clock.Now()))
}
