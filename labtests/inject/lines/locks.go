package lines

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

const (
	// longWait is how long a goroutine waits for a lock before that is recorded.
	longWait = time.Second
	// maxDumps limits how often the stacks of all goroutines are read before the test ends.
	maxDumps = 20
)

// The steps of the runtime patch.
const (
	requests = iota
	hasTaken
	releases
)

// lock is a mutex that the student's code holds or waits for. Both lists are in order of time.
type lock struct{ holders, waiters []*claim }

// claim is one goroutine's wait for a lock, and then its hold.
type claim struct {
	number    int64
	goroutine uint64
	server    *Server
	at        *stack
	since     time.Time
	returned  *stack // the first return of a function of at since then
	reported  bool
}

var (
	locks     = map[any]*lock{}
	claims    int64
	dumps     int
	nextCheck time.Time
)

func watchLock(mutex any, step int) {
	g, l := current(), locks[mutex]
	mine := func(c *claim) bool { return c.goroutine == g.id }
	switch {
	case step == requests:
		at := callers()
		if !at.locks {
			return
		}
		if l == nil {
			l = &lock{}
			locks[mutex] = l
		}
		if s := serverAt(reflect.ValueOf(mutex).Pointer()); s != nil {
			g.server = s
		}
		claims++
		l.waiters = append(l.waiters, &claim{number: claims, goroutine: g.id, server: g.server, at: at, since: time.Now()})
	case l == nil:
	case step == hasTaken:
		if i := slices.IndexFunc(l.waiters, mine); i >= 0 {
			l.waiters[i].since = time.Now()
			l.holders = append(l.holders, l.waiters[i])
			l.waiters = slices.Delete(l.waiters, i, i+1)
		}
	case len(l.holders) > 0:
		i := max(0, slices.IndexFunc(l.holders, mine)) // any goroutine may unlock
		if c := l.holders[i]; c.reported {
			record(c.line(trace.LineUnlock, c))
		}
		if l.holders = slices.Delete(l.holders, i, i+1); len(l.holders)+len(l.waiters) == 0 {
			delete(locks, mutex)
		}
	}
}

// line returns a line about a hold, at c's stack.
func (c *claim) line(kind trace.LineKind, hold *claim) trace.Line {
	l := hold.server.line(kind, c.at.text)
	l.Value, l.Age = hold.number, time.Since(c.since)
	return l
}

// noteReturn notes a return statement for the locks that its function took. A function that is
// named like a lock is meant to return with it.
func noteReturn(g *goroutine, at *stack) {
	if len(at.frames) == 0 || strings.Contains(strings.ToLower(at.frames[0].function), "lock") {
		return
	}
	for _, l := range locks {
		for _, c := range l.holders {
			// The callers must be the same too: a nested call of the same function is another one.
			if i := len(c.at.frames) - len(at.frames); c.goroutine == g.id && c.returned == nil && i >= 0 &&
				c.at.frames[i].function == at.frames[0].function && slices.Equal(c.at.frames[i+1:], at.frames[1:]) {
				c.returned = at
			}
		}
	}
}

// reportLocks records the holds for which a goroutine has long waited: each once while the test
// runs, and all again at its end.
func reportLocks(end bool) {
	now := time.Now()
	if !end && (now.Before(nextCheck) || dumps == maxDumps) {
		return
	}
	nextCheck = now.Add(longWait / 4)
	var stuck []*lock
	for _, l := range locks {
		if len(l.holders) == 0 || len(l.waiters) == 0 || l.holders[0].reported && !end {
			continue
		}
		hold := l.holders[0]
		// A killed server may block for ever, unless Kill itself waits.
		matters := !hold.server.isKilled() || slices.ContainsFunc(l.waiters, func(c *claim) bool { return c.at.frames[len(c.at.frames)-1].function == "Kill" })
		if matters && min(now.Sub(hold.since), now.Sub(l.waiters[0].since)) >= longWait {
			stuck = append(stuck, l)
		}
	}
	if len(stuck) == 0 {
		return
	}
	slices.SortFunc(stuck, func(a, b *lock) int { return cmp.Compare(a.holders[0].number, b.holders[0].number) })
	dumps++
	all := allStacks()
	if end {
		lastDump = all
	}
	for _, l := range stuck {
		l.report(all)
	}
}

func (l *lock) report(all *dump) {
	hold := l.holders[0]
	hold.reported = true
	state, now := all.find(hold.goroutine)
	line := hold.line(trace.LineHold, hold)
	if line.Text, line.Name = state, now.text; state == "" && all.complete {
		line.Text = trace.HolderEnded
	} else if state == "chan send" && isDelivering(now.text) {
		line.Text = trace.HolderDelivers
	}
	record(line)
	if line.Text != "" && l.hasReturned(hold, now) {
		line = hold.line(trace.LineKept, hold)
		line.Stack = hold.returned.text
		record(line)
	}
	seen := map[*stack]bool{}
	for _, c := range l.waiters {
		if line = c.line(trace.LineWait, hold); c.goroutine == hold.goroutine {
			line.Text = trace.HolderWaits
		} else if seen[c.at] {
			continue
		}
		seen[c.at] = true
		record(line)
	}
}

// hasReturned reports whether a hold's return statement has completed. A function that is still on
// the holder's stack, at any line, may be evaluating its results or running deferred calls. It has
// been called again only if the holder waits with the very stack that took the lock.
func (l *lock) hasReturned(hold *claim, now *stack) bool {
	if hold.returned == nil {
		return false
	}
	return !slices.ContainsFunc(now.frames, func(f frame) bool { return f.function == hold.returned.frames[0].function }) ||
		slices.ContainsFunc(l.waiters, func(c *claim) bool { return c.goroutine == hold.goroutine && c.at == hold.at })
}
