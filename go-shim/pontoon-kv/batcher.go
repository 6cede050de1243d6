package main

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// togetherBytes is how large a round may become by commands that join it: the log refuses
	// what is too large, and that has to be the fault of one client.
	togetherBytes = 64 << 10
	// togetherPause is the longest that a round waits for the one before, and then for clients.
	togetherPause = 5 * time.Millisecond
	// togetherMany is the number of commands in a round from which the next round waits for the same
	// clients. Each round costs a sync on every server, so larger rounds are cheaper for each command.
	togetherMany = 4
)

// together lets clients share the way to a majority and back: while a round is under way, their
// commands gather for the next one.
type together struct {
	do func(group [][][]byte) ([]reply, error)

	mu     sync.Mutex
	next   *round          // which others may join; nil if there is none
	latest <-chan struct{} // closed when the latest round is over; nil after that
	absent absentClients
}

// absentClients lets a round wait for the clients of the round before, most of which send their next command soon.
// Its owner's lock guards it.
type absentClients struct {
	away  int           // clients that have their replies, and have not sent more yet
	back  chan struct{} // closed when there are none, or a round is full; nil after that
	until time.Time     // when the wait is over in any case
}

// depart follows a round of this many clients and commands.
func (a *absentClients) depart(clients, commands int, began time.Time) {
	if commands >= togetherMany {
		end := time.Now()
		*a = absentClients{clients, make(chan struct{}), end.Add(min(end.Sub(began), togetherPause))}
	}
}

func (a *absentClients) arrive(isRoundFull bool) {
	a.away--
	if a.back != nil && (a.away <= 0 || isRoundFull) {
		close(a.back)
		a.back = nil
	}
}

// await takes the owner's lock, but does not hold it while it waits.
func (a *absentClients) await(mu *sync.Mutex) {
	mu.Lock()
	back, rest := a.back, time.Until(a.until)
	mu.Unlock()
	if back != nil && rest > 0 {
		wait(back, rest)
	}
	runtime.Gosched() // clients whose commands have arrived join
}

// round is a group of commands of several clients.
type round struct {
	group   [][][]byte
	bytes   int
	clients int
	before  <-chan struct{} // closed when the round before is over; nil if it was
	done    chan struct{}   // closed when replies and err are set
	replies []reply         // one for each command, or none
	err     error
}

// execute returns the replies to a client's commands, or none if the round has none.
func (t *together) execute(group [][][]byte) ([]reply, error) {
	r, begin := t.join(group)
	if begin == 0 {
		t.run(r) // the first client's goroutine does it for all
	}
	<-r.done
	if len(r.replies) == 0 {
		return nil, r.err
	}
	end := begin + len(group)
	return r.replies[begin:end:end], r.err
}

// join adds commands to the next round, and tells how many stand before them.
func (t *together) join(group [][][]byte) (r *round, begin int) {
	bytes := sizeOf(group)
	t.mu.Lock()
	defer t.mu.Unlock()
	isFull := t.next != nil && t.next.bytes+bytes > togetherBytes
	t.absent.arrive(isFull)
	if t.next == nil || isFull {
		t.next = &round{before: t.latest, done: make(chan struct{})}
	}
	r = t.next
	begin = len(r.group)
	if begin == 0 {
		r.group = slices.Clip(group) // it is copied only if others join
	} else {
		r.group = append(r.group, group...)
	}
	r.bytes += bytes
	r.clients++
	return r, begin
}

// run waits a moment for others, and then executes a round's commands.
func (t *together) run(r *round) {
	if r.before != nil {
		wait(r.before, togetherPause)
	}
	t.absent.await(&t.mu)
	begin := time.Now()
	t.mu.Lock()
	if t.next == r {
		t.next = nil
	}
	t.latest = r.done
	t.mu.Unlock()
	r.replies, r.err = t.do(r.group)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.latest == r.done {
		t.latest = nil
	}
	t.absent.depart(r.clients, len(r.group), begin)
	close(r.done)
}

// wait waits until a channel is closed or a time has passed, and reports whether the channel is closed.
func wait(closed <-chan struct{}, most time.Duration) bool {
	select {
	case <-closed:
		return true
	case <-time.After(most):
		return false
	}
}
