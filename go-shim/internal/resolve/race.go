package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	// headStart is how long an address is tried alone before the next one is tried too, as in RFC 8305.
	headStart = 250 * time.Millisecond
	// lateAnswer is how long a call whose fallbacks have all failed still waits for its lookup. A later
	// answer serves the next call, which also tries the fallbacks again.
	lateAnswer = time.Second
)

// timing says how long a Dial waits for its lookup.
type timing struct {
	slow  time.Duration // before it tries the fallbacks
	grace time.Duration // after they have all failed
}

// attempts are the connection attempts of one Dial.
type attempts struct {
	connect  func(ctx context.Context, address string) (net.Conn, error)
	results  chan attempt
	started  []string
	failures map[string]error
}

type attempt struct {
	address string
	conn    net.Conn
	err     error
}

// race returns the first connection to an address from the lookup or, if that is slow or fails, from fallbacks.
func (d *Dialer) race(ctx context.Context, l *lookup, fallbacks func() []string, t timing) (attempt, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := attempts{connect: d.Connect, results: make(chan attempt), failures: map[string]error{}}
	answered := l.done // nil once the lookup has ended
	var lookupErr error
	var wanted []string // the addresses that count, the best first
	slow := time.After(max(t.slow-time.Since(l.began), time.Millisecond))
	var next, giveUp <-chan time.Time
	for {
		select {
		case <-answered:
			answered, slow, giveUp = nil, nil, nil
			wanted, lookupErr = l.answer, l.err
			if lookupErr != nil {
				wanted = fallbacks()
			}
		case <-slow:
			wanted = fallbacks()
		case result := <-a.results:
			isExcluded := answered == nil && !slices.Contains(wanted, result.address)
			if result.err == nil && !isExcluded {
				return result, nil
			}
			if result.err == nil {
				result.conn.Close()
				continue
			}
			a.failures[result.address] = result.err
		case <-next:
		case <-giveUp:
			return attempt{}, a.failure(wanted, errSlowLookup)
		case <-ctx.Done():
			return attempt{}, ctx.Err()
		}
		switch {
		case a.startNext(ctx, wanted):
			next = time.After(headStart)
		case !a.haveFailed(wanted): // an attempt is in progress
		case answered == nil:
			return attempt{}, a.failure(wanted, lookupErr)
		case len(wanted) > 0 && giveUp == nil:
			giveUp = time.After(t.grace)
		}
	}
}

var errSlowLookup = errors.New("the lookup of the name is still in progress")

// startNext tries the first of the addresses that was not tried yet, and reports whether there was one.
func (a *attempts) startNext(ctx context.Context, addresses []string) bool {
	at := slices.IndexFunc(addresses, func(address string) bool { return !slices.Contains(a.started, address) })
	if at < 0 {
		return false
	}
	address := addresses[at]
	a.started = append(a.started, address)
	go func() {
		conn, err := a.connect(ctx, address)
		select {
		case a.results <- attempt{address, conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	return true
}

func (a *attempts) haveFailed(addresses []string) bool {
	return !slices.ContainsFunc(addresses, func(address string) bool { return a.failures[address] == nil })
}

// failure returns the error of the best address, and why that address may be out of date.
func (a *attempts) failure(addresses []string, lookupErr error) error {
	switch {
	case len(addresses) == 0:
		return lookupErr
	case lookupErr == nil:
		return a.failures[addresses[0]]
	default:
		return fmt.Errorf("%w, and at the last known address: %w", lookupErr, a.failures[addresses[0]])
	}
}
