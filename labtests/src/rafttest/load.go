package rafttest

import (
	"fmt"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"
)

// A receipt says that a server's Start has accepted a command for an index.
type receipt struct{ server, index int }

type receipts []receipt

// offerToAll passes a command to every server that is up, connected or not.
func (c *Cluster) offerToAll(command func() int) (accepted receipts) {
	c.forEach(func(server int) {
		rf := c.Raft(server)
		if rf == nil {
			return
		}
		index, _, leads := rf.Start(command())
		if leads {
			accepted = append(accepted, receipt{server, index})
		}
	})
	return accepted
}

// last returns the last receipt of an eligible server.
func (rs receipts) last(eligible func(server int) bool) (receipt, bool) {
	for i := len(rs) - 1; i >= 0; i-- {
		if eligible(rs[i].server) {
			return rs[i], true
		}
	}
	return receipt{}, false
}

// clients are goroutines that a test waits for.
type clients struct{ sync.WaitGroup }

func (cs *clients) start(n int, client func(id int)) {
	cs.Add(n)
	for id := 0; id < n; id++ {
		go func(id int) {
			defer cs.Done()
			client(id)
		}(id)
	}
}

// A load is clients that submit commands until they are stopped, and record which were committed.
type load struct {
	cluster *Cluster
	clients clients
	stopped int32 // atomic

	mu        sync.Mutex
	committed []int
	violation string
}

func (c *Cluster) startLoad(n int) *load {
	l := &load{cluster: c}
	l.clients.start(n, func(id int) {
		backOff := time.Duration(79+17*id) * time.Millisecond
		for atomic.LoadInt32(&l.stopped) == 0 {
			l.submit(rand.Int(), backOff)
		}
	})
	return l
}

// submit waits only briefly for its command, which may never be committed.
func (l *load) submit(command int, backOff time.Duration) {
	accepted := l.cluster.offerToAll(func() int { return command })
	if len(accepted) == 0 {
		time.Sleep(backOff)
		return
	}
	index := accepted[len(accepted)-1].index
	for _, ms := range []time.Duration{10, 20, 50, 100, 200} {
		if count, applied := l.cluster.NCommitted(index); count > 0 {
			l.record(index, command, applied)
			return
		}
		time.Sleep(ms * time.Millisecond)
	}
}

func (l *load) record(index, submitted int, applied interface{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch _, isInt := applied.(int); {
	case !isInt:
		l.violation = fmt.Sprintf("the command at index %d is %v, no int", index, applied)
		l.stop()
	case applied == submitted:
		l.committed = append(l.committed, submitted)
	}
}

func (l *load) stop() { atomic.StoreInt32(&l.stopped, 1) }

// finish stops the clients, and returns the commands that they saw committed.
func (l *load) finish() []int {
	l.cluster.t.Helper()
	l.stop()
	l.clients.Wait()
	if l.violation != "" {
		l.cluster.Fatalf("%s", l.violation)
	}
	return l.committed
}
