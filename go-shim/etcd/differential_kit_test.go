package etcd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"pontoon.dev/go-shim/internal/core"
)

// anyRaft is a RawNode of this package or of raft/v3.
type anyRaft interface {
	Tick()
	TickQuiesced()
	Campaign() error
	ForgetLeader() error
	Propose([]byte) error
	ProposeConfChange(pb.ConfChangeI) error
	ApplyConfChange(pb.ConfChangeI) *pb.ConfState
	Step(Message) error
	ReadIndex([]byte)
	TransferLeader(uint64)
	ReportUnreachable(uint64)
	HasReady() bool
	Ready() Ready
	Advance(Ready)
	ReportSnapshot(uint64, SnapshotStatus)
	Bootstrap([]Peer) error
	Status() Status
}

// ownRaft converts the types of raft/v3's RawNode.
type ownRaft struct{ *raft.RawNode }

func (o ownRaft) Ready() Ready {
	rd := o.RawNode.Ready()
	to := Ready{HardState: rd.HardState, Entries: rd.Entries, Snapshot: rd.Snapshot, CommittedEntries: rd.CommittedEntries, Messages: rd.Messages, MustSync: rd.MustSync}
	if rd.SoftState != nil {
		to.SoftState = &SoftState{rd.Lead, StateType(rd.RaftState)}
	}
	for _, read := range rd.ReadStates {
		to.ReadStates = append(to.ReadStates, ReadState(read))
	}
	return to
}

func (o ownRaft) Advance(Ready) { o.RawNode.Advance(raft.Ready{}) }

func (o ownRaft) ReportSnapshot(id uint64, status SnapshotStatus) {
	o.RawNode.ReportSnapshot(id, raft.SnapshotStatus(status))
}

func (o ownRaft) Bootstrap(peers []Peer) error {
	var converted []raft.Peer
	for _, peer := range peers {
		converted = append(converted, raft.Peer(peer))
	}
	return o.RawNode.Bootstrap(converted)
}

func (o ownRaft) Status() Status {
	s := o.RawNode.Status()
	basic := BasicStatus{ID: s.ID, HardState: s.HardState, SoftState: SoftState{s.Lead, StateType(s.RaftState)}, Applied: s.Applied, LeadTransferee: s.LeadTransferee}
	return Status{BasicStatus: basic, Config: s.Config, Progress: s.Progress}
}

func newOwn(c *Config) (anyRaft, error) {
	rn, err := raft.NewRawNode(&raft.Config{
		ID: c.ID, ElectionTick: c.ElectionTick, HeartbeatTick: c.HeartbeatTick, Storage: c.Storage, Applied: c.Applied, Logger: c.Logger,
		MaxSizePerMsg: c.MaxSizePerMsg, MaxCommittedSizePerReady: c.MaxCommittedSizePerReady, MaxUncommittedEntriesSize: c.MaxUncommittedEntriesSize,
		MaxInflightMsgs: c.MaxInflightMsgs, MaxInflightBytes: c.MaxInflightBytes, ReadOnlyOption: raft.ReadOnlyOption(c.ReadOnlyOption),
		CheckQuorum: c.CheckQuorum, PreVote: c.PreVote, StepDownOnRemoval: c.StepDownOnRemoval, DisableProposalForwarding: c.DisableProposalForwarding,
	})
	return ownRaft{rn}, err
}

func newPontoon(c *Config) (anyRaft, error) { return NewRawNode(c) }

// program is a server's state machine and storage, around either Raft.
type program struct {
	anyRaft
	storage *raft.MemoryStorage
	soft    SoftState
	hard    hardState
	members core.Membership
	applied uint64
	log     []string // every applied entry, with its index, term and type
	reads   []ReadState
}

// world is a cluster on one Raft. Only the leader's clock runs, because the two Rafts draw
// different election timeouts.
type world struct {
	*testing.T
	newRaft        library
	config         Config
	programs       map[uint64]*program
	host           host
	isolated       uint64
	loses          func(Message) bool // picks messages that are lost without a report
	keepsSnapshots bool               // the programs take no further snapshots
	sent           map[string]bool    // the messages since the last observe, in the form of noteMessage
	transcript     []string
}

// library is one of the two Rafts.
type library = func(*Config) (anyRaft, error)

// newWorld bootstraps a cluster, and elects server 1.
func newWorld(t *testing.T, newRaft library, c Config, h host, size uint64) *world {
	w := &world{T: t, newRaft: newRaft, config: c, host: h, programs: map[uint64]*program{}, sent: map[string]bool{}}
	var peers []Peer
	for id := range size {
		peers = append(peers, Peer{ID: id + 1})
	}
	for _, peer := range peers {
		w.must(w.start(peer.ID, false).Bootstrap(peers))
	}
	w.settle()
	w.observe()
	w.must(w.programs[1].Campaign())
	w.tick(1, 2)
	return w
}

// tick passes time on one server.
func (w *world) tick(id uint64, ticks int) {
	w.settle()
	for range ticks {
		w.programs[id].Tick()
		w.settle()
	}
}

// write proposes a command on server id, and returns its index.
func (w *world) write(id uint64, command string) uint64 {
	w.Helper()
	w.must(w.programs[id].Propose([]byte(command)))
	w.settle()
	last, _ := w.programs[id].storage.LastIndex()
	return last
}

func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, fmt.Sprintf(format, args...))
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) ids() []uint64 { return slices.Sorted(maps.Keys(w.programs)) }

// start starts or restarts a server. With replay it leaves Config.Applied at 0 and skips the
// entries that it has applied before, as etcd 3.7 does.
func (w *world) start(id uint64, replay bool) *program {
	p := w.programs[id]
	if p == nil {
		p = &program{storage: raft.NewMemoryStorage()}
		w.programs[id] = p
	}
	config := w.config
	config.ID, config.Storage = id, pagedStorage{p.storage, w.host.pageSize}
	if !replay {
		config.Applied = p.applied
	}
	var err error
	p.anyRaft, err = w.newRaft(&config)
	p.soft = SoftState{}
	w.must(err)
	if !replay {
		w.note("server %d starts with a Ready: %v", id, p.HasReady())
	}
	return p
}

// settle processes Readys and delivers messages until there are none.
func (w *world) settle() {
	for rounds := 0; w.round(); rounds++ {
		if rounds > 10_000 {
			w.Fatal("the messages do not stop, although no time passes")
		}
	}
}

// round processes at most one Ready of each server, and reports whether there was any.
func (w *world) round() (busy bool) {
	var queue []Message
	for _, id := range w.ids() {
		if p := w.programs[id]; p.HasReady() {
			busy = true
			queue = append(queue, w.host.send(w.work(p))...)
		}
	}
	for _, wire := range queue {
		w.noteMessage(fields(wire))
		if w.loses == nil || !w.loses(wire) {
			w.deliver(wire)
		}
	}
	return busy
}

// stepErrors are the only errors that a message from another server may cause, on either Raft.
var stepErrors = []error{ErrProposalDropped, ErrStepPeerNotFound, raft.ErrProposalDropped, raft.ErrStepPeerNotFound}

func (w *world) deliver(wire Message) {
	m := fields(wire)
	to, status := w.programs[m.to], SnapshotFinish
	if to == nil || m.to == w.isolated || m.from == w.isolated {
		status = SnapshotFailure
		w.programs[m.from].ReportUnreachable(m.to)
	} else {
		received, err := overNetwork(wire)
		w.must(err)
		if err := to.Step(received); err != nil && !slices.Contains(stepErrors, err) {
			w.Errorf("%v from %d to %d: %v", m.typ, m.from, m.to, err)
		}
		if m.typ == pb.MsgHeartbeat && w.host.bundlesHeartbeats {
			w.deliver(message{typ: pb.MsgHeartbeatResp, from: m.to, to: m.from, context: m.context}.wire())
		}
	}
	if m.typ == pb.MsgSnap {
		w.programs[m.from].ReportSnapshot(m.to, status)
	}
}

// noteMessage records the fields on which both Rafts must agree. They pace replication and reads
// differently, and repeat messages differently often.
func (w *world) noteMessage(m message) {
	switch m.typ {
	case pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgSnap:
	case pb.MsgReadIndex, pb.MsgReadIndexResp, pb.MsgPreVoteResp:
		w.sent[fmt.Sprintf("%v %d>%d reject %v", m.typ, m.from, m.to, m.reject)] = true
	default:
		w.sent[fmt.Sprintf("%v %d>%d term %d log %d/%d reject %v entries %d", m.typ, m.from, m.to, m.term, m.logTerm, m.index, m.reject, len(m.entries))] = true
	}
}

func (w *world) work(p *program) []Message {
	before := p.Status().Applied
	rd := p.Ready()
	if now := p.Status().Applied; now != before {
		w.Fatalf("Status.Applied moved from %d to %d before Advance", before, now)
	}
	if rd.SoftState != nil {
		p.soft = *rd.SoftState
	}
	hard := p.hard
	if !IsEmptyHardState(rd.HardState) {
		hard = readHardState(rd.HardState)
		w.must(p.storage.SetHardState(rd.HardState))
	}
	_, isPontoon := p.anyRaft.(*RawNode)
	syncsRemoval := isPontoon && slices.ContainsFunc(rd.CommittedEntries, isRemoval)
	if want := MustSync(hard.wire(), p.hard.wire(), len(rd.Entries)) || syncsRemoval; want != rd.MustSync {
		w.Fatalf("MustSync is %v after %v and with %v", rd.MustSync, p.hard, hard)
	}
	p.hard = hard
	if !IsEmptySnap(rd.Snapshot) {
		w.must(p.storage.ApplySnapshot(rd.Snapshot))
		p.applied, _ = snapshotPosition(rd.Snapshot)
		p.members, p.log = snapshotMembers(rd.Snapshot), decode(rd.Snapshot.Data)
	}
	w.must(p.storage.Append(rd.Entries))
	p.reads = append(p.reads, rd.ReadStates...)
	applied := p.applied
	for _, wire := range rd.CommittedEntries {
		if e := readEntry(wire); e.index > p.applied {
			w.apply(p, e)
		}
	}
	if p.applied > applied && !w.keepsSnapshots {
		_, err := p.storage.CreateSnapshot(p.applied, newConfState(p.members), encode(p.log))
		w.must(err)
	}
	p.Advance(rd)
	return rd.Messages
}

// The contexts with which a change asks to be rejected, in the two documented ways.
const skipChange, zeroChange = "skip", "zero"

func (w *world) apply(p *program, e entry) {
	p.applied, p.log = e.index, append(p.log, fmt.Sprintf("%d/%d %v %x", e.term, e.index, e.typ, e.data))
	if e.typ == pb.EntryNormal {
		return
	}
	cc, err := unmarshalConfChange(e)
	w.must(err)
	switch string(readConfChange(cc).context) {
	case skipChange:
	case zeroChange:
		p.members = membersOf(p.ApplyConfChange(add(None)))
	default:
		p.members = membersOf(p.ApplyConfChange(cc))
	}
}

// observe notes what the programs can see.
func (w *world) observe() {
	w.note("messages %q", slices.Sorted(maps.Keys(w.sent)))
	clear(w.sent)
	for _, id := range w.ids() {
		p := w.programs[id]
		s := p.Status()
		var progress strings.Builder
		for _, id := range slices.Sorted(maps.Keys(s.Progress)) {
			pr := s.Progress[id]
			fmt.Fprintf(&progress, " %d:%d,%v", id, pr.Match, pr.IsLearner)
			if id != w.isolated {
				fmt.Fprintf(&progress, ",%d,%v,%v", pr.Next, pr.State, pr.IsPaused())
			}
		}
		config := tracker.Config{Voters: s.Config.Voters, Learners: s.Config.Learners, LearnersNext: s.Config.LearnersNext}
		last, _ := p.storage.LastIndex()
		w.note("server %d: status %v %v applied %d transferee %d %v%s; ready %v %v last %d members %x reads %v log %q",
			id, readHardState(s.HardState), s.SoftState, s.Applied, s.LeadTransferee, config, &progress,
			p.hard, p.soft, last, p.members.Encode(), p.reads, p.log[max(0, len(p.log)-12):])
		p.reads = nil
	}
}
