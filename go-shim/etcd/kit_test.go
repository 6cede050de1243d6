package etcd

import (
	"context"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"pontoon.dev/go-shim/internal/core"
)

var quiet = log.New(io.Discard, "", 0)

func encode(log []string) []byte  { return []byte(strings.Join(log, "\n")) }
func decode(data []byte) []string { return strings.Split(string(data), "\n") }

func init() { seed = func() uint64 { return 1 } }

// server is a program around a Node that does everything in the order of etcd's server: a
// leader sends before it stores, and applies after Advance.
type server struct {
	Node
	id      uint64
	storage *raft.MemoryStorage
	soft    SoftState
	members core.Membership
	applied uint64
	log     []string // the commands that it applied
	reads   []ReadState
	refuses func(cc pb.ConfChangeI) bool // answers with no server
	ignores func(cc pb.ConfChangeI) bool // does not answer
	lags    bool                         // applies later, in catchUp
	later   []Ready
}

// cluster is a network of servers. Nothing happens by itself.
type cluster struct {
	*testing.T
	servers map[uint64]*server
	cut     map[uint64]bool // whose messages are lost
	queue   []Message
	// swallows is whether MsgSnaps are lost, and nobody learns of it.
	swallows bool
	// loses picks other messages that are lost in the same way.
	loses func(message) bool
	// asStored is whether MsgSnaps have the latest snapshot that was stored.
	asStored bool
	sent     map[pb.MessageType]int
	// isBusy allows a leader's Ready to have both new entries and the replies that waited for the previous Ready.
	isBusy bool
}

func newCluster(t *testing.T, ids ...uint64) *cluster {
	c := &cluster{T: t, servers: map[uint64]*server{}, cut: map[uint64]bool{}, sent: map[pb.MessageType]int{}}
	peers := make([]Peer, len(ids))
	for i, id := range ids {
		peers[i] = Peer{ID: id, Context: fmt.Appendf(nil, "server %d", id)}
	}
	for _, id := range ids {
		c.add(id, func(config *Config) Node { return StartNode(config, peers) })
	}
	return c
}

func config(id uint64, storage Storage) *Config {
	return &Config{ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, PreVote: true, CheckQuorum: true, Logger: &raft.DefaultLogger{Logger: quiet}}
}

func (c *cluster) add(id uint64, start func(*Config) Node) *server {
	s := &server{id: id, storage: raft.NewMemoryStorage()}
	s.Node = start(config(id, s.storage))
	c.servers[id] = s
	c.Cleanup(func() { s.Stop() })
	return s
}

// restart loses what was not stored.
func (c *cluster) restart(id uint64) *server {
	s := c.servers[id]
	s.Stop()
	snapshot, _ := s.storage.Snapshot()
	s.soft, s.members, s.log, s.later = SoftState{}, snapshotMembers(snapshot), nil, nil
	s.applied, _ = snapshotPosition(snapshot)
	if len(snapshot.Data) > 0 {
		s.log = decode(snapshot.Data)
	}
	config := config(id, s.storage)
	config.Applied = s.applied
	s.Node = RestartNode(config)
	return s
}

func (c *cluster) ids() []uint64 {
	ids := make([]uint64, 0, len(c.servers))
	for id := range c.servers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// settle delivers messages until there are none.
func (c *cluster) settle() {
	for busy := true; busy; {
		busy = false
		for _, id := range c.ids() {
			select {
			case rd := <-c.servers[id].Ready():
				c.work(c.servers[id], rd)
				busy = true
			default:
			}
		}
		queue := c.queue
		c.queue = nil
		for _, m := range queue {
			busy = true
			c.deliver(m)
		}
	}
}

func fields(wire Message) message {
	m, _ := readMessage(wire)
	return m
}

func overNetwork(m Message) (Message, error) {
	data, err := encodeMessage(m)
	if err != nil {
		return m, err
	}
	return decodeMessage(data)
}

func (c *cluster) deliver(wire Message) {
	m := fields(wire)
	to := c.servers[m.to]
	if m.typ == pb.MsgSnap && c.swallows || c.loses != nil && c.loses(m) {
		return
	}
	if to == nil || c.cut[m.to] || c.cut[m.from] {
		c.servers[m.from].ReportUnreachable(m.to)
		if m.typ == pb.MsgSnap {
			c.servers[m.from].ReportSnapshot(m.to, SnapshotFailure)
		}
		return
	}
	wire, err := overNetwork(wire)
	if err != nil {
		c.Fatal(err)
	}
	if err := to.Step(context.Background(), wire); err != nil {
		c.Errorf("%v from %d to %d: %v", m.typ, m.from, m.to, err)
	}
	if m.typ == pb.MsgSnap {
		c.servers[m.from].ReportSnapshot(m.to, SnapshotFinish)
	}
}

// tick passes time on all servers until done holds.
func (c *cluster) tick(until string, done func() bool) {
	c.Helper()
	for range 2000 {
		c.settle()
		if done() {
			return
		}
		for _, id := range c.ids() {
			c.servers[id].Tick()
		}
	}
	c.Fatalf("after 2000 ticks still not: %s", until)
}

// leader waits for one that a majority follows.
func (c *cluster) leader() (leader *server) {
	c.Helper()
	c.tick("there is a leader", func() bool {
		for _, s := range c.servers {
			if s.soft.RaftState == StateLeader && !c.cut[s.id] {
				leader = s
				return true
			}
		}
		return false
	})
	return leader
}

func (c *cluster) propose(s *server, command string) {
	c.Helper()
	if err := s.Propose(context.Background(), []byte(command)); err != nil {
		c.Fatal(err)
	}
}

// agree waits until all servers that are not cut off have applied this command last.
func (c *cluster) agree(command string) {
	c.Helper()
	c.tick("all have applied "+command, func() bool {
		for id, s := range c.servers {
			if !c.cut[id] && (len(s.log) == 0 || s.log[len(s.log)-1] != command) {
				return false
			}
		}
		return true
	})
	var log []string
	for _, id := range c.ids() {
		if s := c.servers[id]; !c.cut[id] {
			if log == nil {
				log = s.log
			}
			if !slices.Equal(log, s.log) {
				c.Fatalf("server %d applied %q, not %q", id, s.log, log)
			}
		}
	}
}

func (c *cluster) work(s *server, rd Ready) {
	if rd.SoftState != nil {
		s.soft = *rd.SoftState
	}
	s.reads = append(s.reads, rd.ReadStates...)
	leads := s.soft.RaftState == StateLeader
	if leads {
		for _, wire := range rd.Messages {
			if m := fields(wire); rd.MustSync && !c.isBusy && m.typ != pb.MsgApp && m.typ != pb.MsgSnap {
				c.Errorf("leader %d sends a %v before it has stored what came with it", s.id, m.typ)
			}
		}
		c.send(s, rd.Messages)
	}
	if !IsEmptySnap(rd.Snapshot) {
		if err := s.storage.ApplySnapshot(rd.Snapshot); err != nil {
			c.Fatal(err)
		}
	}
	if !IsEmptyHardState(rd.HardState) {
		if readHardState(rd.HardState).commit < s.applied {
			c.Errorf("server %d stores commit index %d after it applied %d", s.id, readHardState(rd.HardState).commit, s.applied)
		}
		_ = s.storage.SetHardState(rd.HardState)
	}
	if err := s.storage.Append(rd.Entries); err != nil {
		c.Fatal(err)
	}
	if leads {
		s.Advance()
	}
	if s.later = append(s.later, rd); !s.lags {
		s.catchUp(c)
	}
	if !leads {
		c.send(s, rd.Messages)
		s.Advance()
	}
}

// send loses what etcd's server loses.
func (c *cluster) send(s *server, messages []Message) {
	responses := 0
	for _, message := range slices.Backward(messages) {
		if fields(message).typ == pb.MsgAppResp {
			responses++
		}
	}
	for _, wire := range messages {
		m := fields(wire)
		if m.typ == pb.MsgAppResp && responses > 1 {
			responses--
			continue
		}
		c.sent[m.typ]++
		// etcd's server would lose the one's Context, and complain about the other.
		if m.typ == pb.MsgApp && m.logTerm == m.term || m.typ == pb.MsgHeartbeat {
			c.Errorf("server %d sends %+v", s.id, m)
		}
		if m.typ == pb.MsgSnap && !c.asStored {
			// etcd's server sends what it has applied by now.
			term, _ := s.storage.Term(s.applied)
			m.snapshot = snapshotPointer(new(newSnapshot(encode(s.log), s.applied, term, s.members)))
		}
		c.queue = append(c.queue, m.wire())
	}
}

// compact stores a snapshot and drops the log but for the last entries.
func (s *server) compact(c *cluster, keep uint64) {
	c.Helper()
	if _, err := s.storage.CreateSnapshot(s.applied, newConfState(s.members), encode(s.log)); err != nil {
		c.Fatal(err)
	}
	if err := s.storage.Compact(s.applied - keep); err != nil {
		c.Fatal(err)
	}
}

// catchUp applies what came while the server lagged.
func (s *server) catchUp(c *cluster) {
	later := s.later
	s.lags, s.later = false, nil
	for _, rd := range later {
		s.apply(c, rd)
	}
}

func (s *server) apply(c *cluster, rd Ready) {
	if !IsEmptySnap(rd.Snapshot) {
		s.applied, _ = snapshotPosition(rd.Snapshot)
		s.members, s.log = snapshotMembers(rd.Snapshot), decode(rd.Snapshot.Data)
	}
	for _, wire := range rd.CommittedEntries {
		e := readEntry(wire)
		if e.index != s.applied+1 {
			c.Fatalf("server %d applies entry %d after %d", s.id, e.index, s.applied)
		}
		s.applied = e.index
		if e.typ == pb.EntryNormal {
			if len(e.data) > 0 {
				s.log = append(s.log, string(e.data))
			}
			continue
		}
		cc, err := unmarshalConfChange(e)
		if err != nil {
			c.Fatal(err)
		}
		if s.ignores != nil && s.ignores(cc) {
			continue
		}
		if s.refuses != nil && s.refuses(cc) {
			cc = add(None)
		}
		s.members = membersOf(s.ApplyConfChange(cc))
	}
}
