package main

import (
	"fmt"
	"slices"
	"strconv"

	"pontoon.dev/go-shim/pontoon-kv/internal/script"
)

const (
	// draftKeyCost is what a key takes in a draft and in its watch, beside its name and value.
	draftKeyCost = 256
	// patternWorkMax bounds the length of a pattern times that of a key, because one match cannot be interrupted.
	patternWorkMax = 1 << 26
	// scanChunk is how many keys a draft lists under the database's lock at a time.
	scanChunk = 256
)

var (
	errDraftSize     = script.LimitError(fmt.Sprintf("%d MiB for the keys that it uses and the values that it writes", commandMax>>20))
	errDraftArgument = script.LimitError(fmt.Sprintf("%d MiB for an argument of a command", valueMax>>20))
	errDraftPattern  = script.LimitError(fmt.Sprintf("%d for the length of a pattern times that of a key", patternWorkMax))
)

// draft is the database as the scripts of one round see it. It reads each key from the state machine once, watches
// it from then on, and keeps all writes to itself. Its clock stands still.
type draft struct {
	base      *database
	view      view // for commands
	watch     watch
	checkTime func() error

	keys      map[string]draftKey
	index     *draftIndex // of keys; nil until SCAN, KEYS or DBSIZE needs it
	isFlushed bool        // the keys of base are gone
	bytes     int         // of the keys, and of the written values
	err       error       // the latest command has exceeded a limit, or has found that the watch has failed

	// The state at the latest savepoint.
	saved      map[string]savedKey // for each key that was written since then
	savedBytes int
	wasFlushed bool
}

type draftKey struct {
	value
	exists    bool
	isWritten bool
	wasPut    bool // it has existed in between, which a WATCH must notice even if it is gone again
}

type savedKey struct {
	draftKey
	wasKnown bool
}

// newDraft needs a leader whose clock has begun its term. The caller must end the draft's watch.
func newDraft(base *database, checkTime func() error) *draft {
	d := &draft{base: base, checkTime: checkTime, keys: map[string]draftKey{}, saved: map[string]savedKey{}}
	base.mu.RLock()
	defer base.mu.RUnlock()
	now, latest := base.clocksAfter(base.clock.Stamp())
	d.view = view{&database{now: now, latest: latest, draft: d}, now}
	d.watch = watch{isOfDraft: true, clockOffset: now - latest}
	return d
}

// run executes a command on the database.
func (d *draft) run(cmd *command, args [][]byte) (reply, error) {
	if slices.ContainsFunc(args, func(arg []byte) bool { return len(arg) > valueMax }) {
		return reply{}, errDraftArgument
	}
	result := cmd.run(d.view, args)
	d.checkSize(0)
	return result, d.err
}

func (d *draft) checkSize(more int) {
	if d.err == nil && d.bytes+more-d.savedBytes > commandMax {
		d.err = errDraftSize
	}
}

func (d *draft) savepoint() {
	if len(d.saved) > 0 {
		d.saved = map[string]savedKey{}
	}
	d.savedBytes, d.wasFlushed = d.bytes, d.isFlushed
}

// rollBack discards the writes since the savepoint.
func (d *draft) rollBack() {
	for key, before := range d.saved {
		if before.wasKnown {
			d.keys[key] = before.draftKey
		} else {
			delete(d.keys, key)
		}
	}
	d.isFlushed, d.err = d.wasFlushed, nil
	d.index = nil
}

// load reads a key from the state machine. It fails the draft as soon as an earlier key has changed, so that no
// script computes with values from different times.
func (d *draft) load(key []byte) (k draftKey) {
	d.base.mu.Lock()
	defer d.base.mu.Unlock()
	d.checkWatch()
	d.base.addWatch(&d.watch, key)
	d.bytes += 2*len(key) + draftKeyCost
	v, ok := d.base.get(key)
	if ok && v.hasExpired(d.view.now) {
		k.isWritten = true // only the log can make that final
	} else if ok {
		k.value, k.exists = value{slices.Clip(v.data), v.expires}, true // APPEND must not use the spare capacity
		d.watch.expires = earlierExpiry(d.watch.expires, v.expires)
	}
	d.setKey(string(key), k, true)
	return k
}

func (d *draft) setKey(key string, k draftKey, isNew bool) {
	d.keys[key] = k
	if d.index != nil {
		d.index.update(key, k.exists, isNew)
	}
}

func (d *draft) indexed() *draftIndex {
	if d.index == nil {
		d.index = &draftIndex{}
		for key, k := range d.keys {
			d.index.update(key, k.exists, true)
		}
	}
	return d.index
}

// checkWatch needs the lock of base.
func (d *draft) checkWatch() {
	if d.watch.isDirty {
		d.err = errWatchFailed
	}
}

func (d *draft) get(key []byte) (value, bool) {
	k, isKnown := d.keys[string(key)]
	if !isKnown && !d.isFlushed && d.err == nil {
		k = d.load(key)
		d.checkSize(0)
	}
	return k.value, k.exists
}

func (d *draft) put(key []byte, v value) {
	if v.hasExpired(d.view.now) {
		d.write(string(key), draftKey{wasPut: true})
	} else {
		d.write(string(key), draftKey{value: v, exists: true, wasPut: true})
	}
}

func (d *draft) remove(key []byte) bool {
	_, exists := d.get(key)
	if exists {
		d.write(string(key), draftKey{})
	}
	return exists
}

func (d *draft) write(key string, k draftKey) {
	if d.err != nil {
		return
	}
	before, isKnown := d.keys[key]
	if _, isSaved := d.saved[key]; !isSaved {
		d.saved[key] = savedKey{before, isKnown}
	}
	if !isKnown {
		d.bytes += 2*len(key) + draftKeyCost
	} else if before.isWritten {
		d.bytes -= len(before.data)
	}
	d.bytes += len(k.data)
	k.isWritten, k.wasPut = true, k.wasPut || before.wasPut
	d.setKey(key, k, !isKnown)
	d.checkSize(0)
}

func (d *draft) flush() {
	for key, k := range d.keys {
		if k.exists {
			d.write(key, draftKey{})
		}
	}
	d.isFlushed = true
}

// readAll runs read on the keys of the state machine, and watches all of them from then on.
func (d *draft) readAll(read func(keys *keyspace)) {
	d.base.mu.Lock()
	defer d.base.mu.Unlock()
	d.checkWatch()
	d.base.ofAll = &d.watch
	read(d.base.keys)
}

// countKeys looks each of the draft's keys up only once, because any later change of the state machine fails the draft.
func (d *draft) countKeys() (count int) {
	x := d.indexed()
	if d.isFlushed {
		return x.existing
	}
	d.readAll(func(keys *keyspace) {
		for _, key := range x.uncounted {
			if _, isStored := keys.get([]byte(key)); isStored {
				x.stored++
			}
		}
		x.uncounted = nil
		count = keys.count - x.stored + x.existing
	})
	return count
}

// scanKeys is view.scanKeys. It matches the pattern without the lock.
func (d *draft) scanKeys(cursor uint64, count int64, pattern []byte) (listed []reply, next uint64) {
	visit := func(key []byte) {
		if len(pattern)*len(key) > patternWorkMax {
			d.err = errDraftPattern
		} else if d.err == nil {
			d.err = d.checkTime()
		}
		if d.err == nil && selects(pattern, key) {
			listed = append(listed, bulk(key))
			d.checkSize(len(listed) * draftKeyCost)
		}
	}
	end := d.indexed().stepEnd(cursor, count)
	next = cursor
	if d.isFlushed {
		next = end
	}
	for ; count > 0 && next != end && d.err == nil; count -= scanChunk {
		var chunk [][]byte
		chunk, next = d.scanBase(next, end, min(count, scanChunk))
		for _, key := range chunk {
			visit(key)
		}
	}
	for key := range d.index.from(cursor) {
		if key.position >= next {
			break
		}
		visit([]byte(key.name))
	}
	return listed, next % positionEnd
}

// scanBase leaves out the keys that the draft has. It watches the expiry of the others, as load does.
func (d *draft) scanBase(cursor, end uint64, count int64) (chunk [][]byte, next uint64) {
	var expired [][]byte
	d.readAll(func(keys *keyspace) {
		next = keys.scanUntil(cursor, end, count, func(key []byte, v value) {
			switch _, isKnown := d.keys[string(key)]; {
			case isKnown || v.hasExpired(d.base.now):
			case v.hasExpired(d.view.now):
				expired = append(expired, key)
			default:
				chunk = append(chunk, key)
				d.watch.expires = earlierExpiry(d.watch.expires, v.expires)
			}
		})
	})
	for _, key := range expired {
		d.get(key) // the draft deletes it
	}
	return chunk, next
}

// hasFailed reports whether a client's WATCH aborts a transaction that would run next.
func (d *draft) hasFailed(w *watch) bool {
	for _, key := range w.keys {
		d.get(key)
		if d.isFlushed || d.keys[string(key)].isWritten {
			return true
		}
	}
	return d.base.hasFailed(w)
}

// effects returns the commands that write the draft into the database. They set each key's final state, so their
// result does not depend on the time of their entry.
func (d *draft) effects() (commands [][][]byte) {
	if d.isFlushed {
		commands = append(commands, [][]byte{[]byte("flushall")})
	}
	for key, k := range d.keys {
		if k.wasPut {
			set := [][]byte{[]byte("set"), []byte(key), k.data}
			if k.expires != 0 {
				set = append(set, []byte("pxat"), strconv.AppendInt(nil, k.expires-d.watch.clockOffset, 10))
			}
			commands = append(commands, set)
		}
		if k.isWritten && !k.exists {
			commands = append(commands, [][]byte{[]byte("del"), []byte(key)})
		}
	}
	return commands
}
