package service

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
)

// peer is a lab's Raft without other servers: it leads and commits as the test
// says.
type peer struct {
	mu        sync.Mutex
	term      int
	leader    bool
	next      int
	bytes     int // of state
	entries   []delivery
	snapshots map[int][]byte
	started   func(d delivery) // called by Start before it returns
	asked     func()           // called by GetState after it has looked
}

type delivery struct {
	index   int
	command any
}

func newPeer() *peer { return &peer{term: 1, leader: true, snapshots: map[int][]byte{}} }

func (p *peer) Start(command any) (int, int, bool) {
	p.mu.Lock()
	if !p.leader {
		defer p.mu.Unlock()
		return -1, p.term, false
	}
	p.next++
	p.bytes += len(command.([]byte))
	d, term, started := delivery{p.next, command}, p.term, p.started
	p.entries = append(p.entries, d)
	p.mu.Unlock()
	if started != nil {
		started(d)
	}
	return d.index, term, true
}

func (p *peer) GetState() (int, bool) {
	p.mu.Lock()
	term, leader, asked := p.term, p.leader, p.asked
	p.mu.Unlock()
	if asked != nil {
		asked()
	}
	return term, leader
}

func (p *peer) Snapshot(index int, snapshot []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.snapshots[index], p.bytes = snapshot, 0
}

func (p *peer) stateBytes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes
}

func (p *peer) become(term int, leader bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.term, p.leader = term, leader
}

// last is the entry that was started last.
func (p *peer) last() delivery {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.entries[len(p.entries)-1]
}

func (p *peer) options(limit int) Options {
	return Options{Peer: p, StateBytes: p.stateBytes, Snapshot: p.snapshots[p.newest()], MaxRaftState: limit}
}

// newest is the index of the latest snapshot.
func (p *peer) newest() (newest int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for index := range p.snapshots {
		newest = max(newest, index)
	}
	return newest
}

// commitAtOnce makes the peer commit what it is given, even before Start returns.
func (p *peer) commitAtOnce(l *Log) {
	committed := make(chan delivery, 100)
	p.started = func(d delivery) { committed <- d }
	go func() {
		for {
			select {
			case d := <-committed:
				l.Command(d.index, d.command)
			case <-l.Done():
				return
			}
		}
	}()
}

// journal is an FSM whose state is the sequence of its commands; the value of an
// entry is how many there are.
type journal struct{ commands []string }

func (j *journal) Apply(entry raft.Entry) any {
	j.commands = append(j.commands, string(entry.Command))
	return len(j.commands)
}

func (j *journal) Restore(snapshot raft.Snapshot) error {
	data, err := io.ReadAll(snapshot.State)
	if err != nil {
		return err
	}
	if !strings.HasPrefix(string(data), "journal") {
		return fmt.Errorf("%q is none of the journal's", data)
	}
	j.commands = strings.Fields(string(data))[1:]
	return nil
}

// bench is a Log on a peer that leads.
type bench struct {
	*testing.T
	*Log
	peer    *peer
	journal *journal
}

// inBubble runs f in virtual time, where a goroutine that is left behind fails
// the test.
func inBubble(t *testing.T, f func(b *bench)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bench{T: t, peer: newPeer(), journal: &journal{}}
		b.Log = NewLog(b.peer.options(-1))
		b.Begin(b.journal)
		f(b)
		b.Stop()
	})
}

func (b *bench) want(commands string) {
	b.Helper()
	if got := strings.Join(b.journal.commands, " "); got != commands {
		b.Errorf("the machine has executed %q, want %q", got, commands)
	}
}

// entryOf is an entry as the leader of a term would write it.
func entryOf(term uint64, command string) []byte {
	return append(binary.AppendUvarint(nil, term), command...)
}
