// Package resolve connects to host names, and falls back on earlier answers while DNS fails or is slow.
package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// lookupTimeout leaves the resolver time to try each of its name servers twice.
	lookupTimeout = 40 * time.Second
	// slowLookup is the age of a lookup from which earlier answers are tried too.
	slowLookup = 100 * time.Millisecond
	// stalledLookup replaces slowLookup for a caller that would not notice an outdated answer.
	stalledLookup = time.Second
	// namesMax bounds the remembered addresses. The one that was used least recently makes room.
	namesMax = 4096
)

// Fallback says when an earlier answer may be used. Another server may have that IP address by now, so
// this depends on how well the caller checks whom it has reached.
type Fallback int

const (
	// Always is for a caller that checks the server's identity.
	Always Fallback = iota
	// AlwaysWithoutWaiting also fails as soon as the earlier answers have, even if the lookup is in progress.
	AlwaysWithoutWaiting
	// UnlessNameIsGone excludes a name that does not exist, according to the latest answer.
	UnlessNameIsGone
	// Never is for a caller that wants to know where the name leads now.
	Never
)

// Dialer connects to addresses of the form HOST:PORT. Its methods may be called from any goroutine.
type Dialer struct {
	// Lookup returns the IP addresses of a host.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// Connect opens a connection to an IP address and port, within a time limit of its own.
	Connect func(ctx context.Context, address string) (net.Conn, error)
	// Lifetime ends the lookups, which outlast the call that has started them.
	Lifetime context.Context

	mu    sync.Mutex
	names map[string]*name // by HOST:PORT
}

// name is the state of one address. Dialer.mu guards it.
type name struct {
	history
	lookup *lookup // the one in progress, or nil
	usedAt time.Time
}

// history is what earlier lookups and connections have shown. Its addresses include the port.
type history struct {
	answer  []string // of the latest lookup that succeeded
	failure error    // of the latest lookup
	worked  string   // where the server last replied

	recent  [][]string // the latest answers, the oldest first
	changes int        // how many answers in a row have dropped an address of the one before
}

// lookup is shared by the calls that need it.
type lookup struct {
	began  time.Time
	done   chan struct{} // closed when answer or err is set
	answer []string
	err    error
}

// fallbacks decides which addresses to try, in order, while there is no current answer.
func (h history) fallbacks(allowed Fallback) []string {
	var dnsErr *net.DNSError
	isGone := errors.As(h.failure, &dnsErr) && dnsErr.IsNotFound
	switch {
	case allowed == Never, allowed == UnlessNameIsGone && isGone:
		return nil
	case h.worked == "":
		return h.answer
	case h.failure == nil && !slices.Contains(h.answer, h.worked):
		return h.answer // the server has moved
	case !slices.Contains(h.answer, h.worked):
		return append(slices.Clone(h.answer), h.worked)
	default:
		return append([]string{h.worked}, h.answer...)
	}
}

// Dial connects to an address. Every call asks DNS, and its answer replaces all earlier ones. If that
// comes late and excludes the connection's IP address, the connection is closed.
func (d *Dialer) Dial(ctx context.Context, address string, allowed Fallback) (net.Conn, error) {
	if !HasName(address) {
		return d.Connect(ctx, address)
	}
	n, current := d.startLookup(address)
	fallbacks := func() []string {
		d.mu.Lock()
		defer d.mu.Unlock()
		return n.fallbacks(allowed)
	}
	timing := timing{slow: slowLookup, grace: lateAnswer}
	switch allowed {
	case AlwaysWithoutWaiting:
		timing.grace = time.Millisecond
	case UnlessNameIsGone:
		timing.slow = stalledLookup
	}
	made, err := d.race(ctx, current, fallbacks, timing)
	if err != nil {
		return nil, err
	}
	return d.watchUnlessConfirmed(address, n, current, made), nil
}

// HasName reports whether an address is HOST:PORT with a host that needs a lookup.
func HasName(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

// NoteReply records that the right server has replied on a connection that Dial has made to address.
func (d *Dialer) NoteReply(address string, conn net.Conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[address]; n != nil {
		n.worked = conn.RemoteAddr().String()
	}
}

// LeadsTo reports whether the latest answer for an address begins with target, an IP address and port.
func (d *Dialer) LeadsTo(address, target string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[address]
	return n != nil && slices.Index(n.answer, target) == 0
}

// startLookup starts a lookup for an address, unless one is in progress.
func (d *Dialer) startLookup(address string) (*name, *lookup) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[address]
	if n == nil {
		d.makeRoom()
		n = &name{}
		d.names[address] = n
	}
	n.usedAt = time.Now()
	if n.lookup == nil {
		n.lookup = &lookup{began: time.Now(), done: make(chan struct{})}
		go d.runLookup(address, n, n.lookup)
	}
	return n, n.lookup
}

func (d *Dialer) makeRoom() {
	if d.names == nil {
		d.names = map[string]*name{}
	}
	if len(d.names) < namesMax {
		return
	}
	var oldest string
	for address, n := range d.names {
		if oldest == "" || n.usedAt.Before(d.names[oldest].usedAt) {
			oldest = address
		}
	}
	delete(d.names, oldest)
}

func (d *Dialer) runLookup(address string, n *name, l *lookup) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(d.Lifetime, lookupTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	ips, err := d.Lookup(ctx, host)
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	for _, ip := range ips {
		l.answer = append(l.answer, net.JoinHostPort(ip, port))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	n.lookup = nil
	n.failure = err
	if err != nil {
		l.err = &net.OpError{Op: "dial", Net: "tcp", Err: err}
	} else {
		n.addAnswer(l.answer)
	}
}
