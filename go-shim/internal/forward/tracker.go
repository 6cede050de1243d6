package forward

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A batch ends at these limits, but has at least one command.
	batchCommands, batchBytes = 4096, 4 << 20
	// No further batch is sent while this many bytes are in flight. On a slow link it would only wait
	// behind them. It is also the first limit of a batch, which Adapt then changes.
	inFlightBytes = 256 << 10
	batchBytesMin = 16 << 10
	// earlyMax bounds the results that are kept until a receipt arrives.
	earlyMax = 1 << 16
	// callOverhead is what a waiting call counts beyond its command.
	callOverhead = 32
)

// The outcomes that the Tracker itself determines.
var (
	ErrSuperseded = errors.New("the command will never be committed")
	ErrOvertaken  = errors.New("the command's index was applied, and the result is not known")
)

// Call is a command that waits in the queue, then in a batch, and then for its entry.
type Call struct {
	Index, Term uint64 // set if Wait succeeds

	command []byte
	next    *Call  // of the same run
	runTerm uint64 // in which the run's earlier calls were appended; 0 if there are none
	size    uint64
	hash    uint64
	list    *list.List // that has element; nil while the call is in a batch, or waits behind its run
	element *list.Element
	done    chan struct{}
	settled bool
	value   any
	err     error
}

// Batch is the commands in flight on one lane. Their entries may be applied before the receipt names them, so it
// keeps the results of the entries that could be one of them.
type Batch struct {
	BytesAhead int // in flight when the batch was taken, including its own

	term    uint64
	lane    int
	bytes   int
	calls   []*Call
	rest    *Call           // the first call of the last run that did not fit, or nil
	matched map[uint64]bool // by the commands' hashes: whether such an entry was applied in term
	early   map[uint64]any  // the results of those entries, by index
	applied uint64          // the last index that was applied while the batch was in flight
	unseen  uint64          // up to here, an entry of the batch may have been applied and not be in early
	isOver  bool            // an entry of a later term was applied, so no more of this term will be
}

// Tracker is the sender's side. The zero value is ready. Its methods may be called from any
// goroutine, but only one may call Take.
type Tracker struct {
	count atomic.Int64 // calls that are not settled

	mu      sync.Mutex
	bytes   uint64
	queue   list.List
	batches [Lanes]*Batch
	limit   int       // of a batch's bytes; 0 at first
	taken   uint64    // the number of batches so far
	placed  list.List // calls whose index is known, in order of term and index
}

var seed = maphash.MakeSeed()

// Len returns the number of waiting calls.
func (t *Tracker) Len() int { return int(t.count.Load()) }

// LenAfter returns the number of waiting calls whose entry follows index, or is not known yet.
func (t *Tracker) LenAfter(index uint64) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := t.Len()
	for e := t.placed.Front(); e != nil && e.Value.(*Call).Index <= index; e = e.Next() {
		count--
	}
	return count
}

// Bytes returns the size of the waiting calls' commands.
func (t *Tracker) Bytes() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bytes
}

// Add queues the first commands as a run, until the waiting calls have bytesMax bytes. The commands must not change
// until Wait returns. The caller waits for the calls in their order, with one context.
//
// The committed commands of a run are its first ones, in order. The queue holds only the first call of each run.
// If a batch ends inside a run, the rest is queued when the receipt has placed that batch, and only for the same term.
func (t *Tracker) Add(commands [][]byte, bytesMax uint64) []*Call {
	t.mu.Lock()
	defer t.mu.Unlock()
	calls := make([]*Call, 0, len(commands))
	for i := 0; i < len(commands) && t.bytes < bytesMax; i++ {
		c := &Call{command: commands[i], size: uint64(len(commands[i])) + callOverhead, done: make(chan struct{})}
		if i == 0 {
			c.list, c.element = &t.queue, t.queue.PushBack(c)
		} else {
			calls[i-1].next = c
		}
		t.bytes += c.size
		calls = append(calls, c)
	}
	t.count.Add(int64(len(calls)))
	return calls
}

// Wait returns the call's result, or the error of ctx.
func (t *Tracker) Wait(ctx context.Context, c *Call) (any, error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		t.mu.Lock()
		defer t.mu.Unlock()
		t.settle(c, nil, ctx.Err())
	}
	return c.value, c.err
}

func (t *Tracker) settle(c *Call, value any, err error) {
	if c.settled {
		return
	}
	if c.list != nil {
		c.list.Remove(c.element)
	}
	c.settled, c.command, c.value, c.err = true, nil, value, err
	t.bytes -= c.size
	t.count.Add(-1)
	close(c.done)
}

// failRun fails a call that was not sent, and the rest of its run.
func (t *Tracker) failRun(c *Call, err error) {
	for ; c != nil; c = c.next {
		t.settle(c, nil, err)
	}
}

func front(l *list.List) *Call {
	if e := l.Front(); e != nil {
		return e.Value.(*Call)
	}
	return nil
}

// HasQueued reports whether a call has yet to be sent.
func (t *Tracker) HasQueued() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.queue.Len() > 0
}

// InFlight reports whether any batch is in flight, and whether one must end before the next Take.
func (t *Tracker) InFlight() (isAny, isFull bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	count, bytes := t.inFlight()
	return count > 0, count == Lanes || bytes >= min(inFlightBytes, t.batchLimit())
}

func (t *Tracker) inFlight() (count, bytes int) {
	for _, b := range t.batches {
		if b != nil {
			count, bytes = count+1, bytes+b.bytes
		}
	}
	return count, bytes
}

func (t *Tracker) batchLimit() int { return cmp.Or(t.limit, inFlightBytes) }

// Adapt takes the time until a batch had its receipt. It sizes later batches so that they need less
// than budget, because replies to heartbeats may wait behind them on the same link.
func (t *Tracker) Adapt(b *Batch, took, budget time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if limit := t.batchLimit(); took > budget {
		t.limit = max(limit/2, batchBytesMin)
	} else if took < budget/2 && b.BytesAhead >= limit/2 {
		t.limit = min(2*limit, batchBytes)
	}
}

// Take moves queued calls into a batch on a free lane, and returns header with its number and commands,
// encoded. The batch is nil if the queue is empty. The caller ends a batch with Place or Abandon.
func (t *Tracker) Take(header Message) (*Batch, []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := &Batch{term: header.Term, lane: slices.Index(t.batches[:], nil), matched: map[uint64]bool{}, early: map[uint64]any{}}
	for c := front(&t.queue); c != nil && t.fits(c, b) && b.rest == nil; c = front(&t.queue) {
		if c.runTerm != 0 && c.runTerm != b.term {
			t.failRun(c, ErrSuperseded) // its earlier calls may be lost with their leader
			continue
		}
		t.queue.Remove(c.element)
		for c.list = nil; c != nil && !c.settled && t.fits(c, b); c = c.next {
			b.bytes += len(c.command)
			c.hash = maphash.Bytes(seed, c.command)
			b.calls, b.matched[c.hash] = append(b.calls, c), false
			header.Commands = append(header.Commands, c.command)
		}
		b.rest = c
	}
	if len(b.calls) == 0 {
		return nil, nil
	}
	_, ahead := t.inFlight()
	b.BytesAhead = ahead + b.bytes
	t.taken++
	t.batches[b.lane], header.Sequence = b, t.taken*Lanes+uint64(b.lane)
	return b, header.Encode()
}

// fits reports whether a batch has room for a call.
func (t *Tracker) fits(c *Call, b *Batch) bool {
	return len(b.calls) == 0 || (len(b.calls) < batchCommands && b.bytes+len(c.command) <= t.batchLimit())
}

// IsObsolete reports whether the batch can no longer be appended, or no call waits for it.
func (t *Tracker) IsObsolete(b *Batch) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range b.calls {
		if !c.settled {
			return b.isOver
		}
	}
	return true
}

// Place ends a batch with its receipt. The first commands have these indexes, and the others fail
// with rejection. Place may queue the rest of a run.
func (t *Tracker) Place(b *Batch, indexes []uint64, rejection error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batches[b.lane] = nil
	var previous *list.Element
	for i, c := range b.calls {
		if c.settled || i >= len(indexes) {
			t.settle(c, nil, rejection)
			continue
		}
		c.Index, c.Term = indexes[i], b.term
		switch value, isEarly := b.early[c.Index]; {
		case isEarly:
			t.settle(c, value, nil)
		case c.Index <= b.unseen:
			t.settle(c, nil, ErrOvertaken)
		case c.Index <= b.applied || b.isOver:
			t.settle(c, nil, ErrSuperseded)
		default:
			previous = t.insertPlaced(c, previous)
			c.list, c.element = &t.placed, previous
		}
	}
	if len(indexes) < len(b.calls) {
		t.failRun(b.rest, rejection)
	} else if c := b.rest; c != nil && !c.settled {
		c.runTerm = b.term
		c.list, c.element = &t.queue, t.queue.PushBack(c)
	}
}

// insertPlaced keeps the order of placed, because receipts may arrive in another. The entries of a
// batch are adjacent, so a call follows the previous one of its batch, if that is not nil.
func (t *Tracker) insertPlaced(c *Call, previous *list.Element) *list.Element {
	for e := cmp.Or(previous, t.placed.Back()); e != nil; e = e.Prev() {
		if other := e.Value.(*Call); other.Term < c.Term || other.Term == c.Term && other.Index < c.Index {
			return t.placed.InsertAfter(c, e)
		}
	}
	return t.placed.PushFront(c)
}

// Abandon ends a batch without a receipt. Its calls fail with unknown, unless the applied entries
// prove that the command will never be committed.
func (t *Tracker) Abandon(b *Batch, unknown error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batches[b.lane] = nil
	for _, c := range b.calls {
		if b.isOver && b.unseen == 0 && !b.matched[c.hash] {
			t.settle(c, nil, ErrSuperseded)
		} else {
			t.settle(c, nil, unknown)
		}
	}
	t.failRun(b.rest, b.calls[len(b.calls)-1].err)
}

// Applied takes each applied entry and its result, in order. isCommand is false for the core's own entries.
func (t *Tracker) Applied(index, term uint64, isCommand bool, command []byte, value any) {
	if t.count.Load() > 0 {
		t.applied(index, term, isCommand, command, value)
	}
}

func (t *Tracker) applied(index, term uint64, isCommand bool, command []byte, value any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := front(&t.placed); c != nil && (c.Term < term || c.Index <= index); c = front(&t.placed) {
		if c.Term == term && c.Index == index {
			t.settle(c, value, nil)
		} else {
			t.settle(c, nil, ErrSuperseded)
		}
	}
	if t.batches == [Lanes]*Batch{} {
		return // usually the receipt comes first, and the command needs no hash
	}
	hash := maphash.Bytes(seed, command)
	for _, b := range t.batches {
		if b == nil {
			continue
		}
		b.applied, b.isOver = index, term > b.term
		if _, isCandidate := b.matched[hash]; isCandidate && isCommand && term == b.term {
			if b.matched[hash] = true; len(b.early) < earlyMax {
				b.early[index] = value
			} else {
				b.unseen = index
			}
		}
	}
}

// Restored takes a snapshot that has replaced the entries up to index.
func (t *Tracker) Restored(index, term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for e := t.placed.Front(); e != nil; {
		c := e.Value.(*Call)
		if e = e.Next(); c.Index <= index {
			t.settle(c, nil, ErrOvertaken)
		} else if c.Term < term {
			t.settle(c, nil, ErrSuperseded)
		}
	}
	for _, b := range t.batches {
		if b != nil && !b.isOver {
			b.applied, b.unseen, b.isOver = index, index, term > b.term
		}
	}
}

// AwaitsAny reports whether a call waits for an entry from index first to last.
func (t *Tracker) AwaitsAny(first, last uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.placedIn(first, last)) > 0
}

// FailRange fails the calls that wait for the entries from index first to last.
func (t *Tracker) FailRange(first, last uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.placedIn(first, last) {
		t.settle(c, nil, err)
	}
}

func (t *Tracker) placedIn(first, last uint64) (calls []*Call) {
	for e := t.placed.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*Call); first <= c.Index && c.Index <= last {
			calls = append(calls, c)
		}
	}
	return calls
}

// FailQueued fails the calls that were not sent.
func (t *Tracker) FailQueued(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := front(&t.queue); c != nil; c = front(&t.queue) {
		t.failRun(c, err)
	}
}

// FailPlaced fails the calls that wait for their entries.
func (t *Tracker) FailPlaced(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := front(&t.placed); c != nil; c = front(&t.placed) {
		t.settle(c, nil, err)
	}
}
