//go:build dragonboat

// Command dragonboat is the benchmark's key/value server on dragonboat v4. Its build tag keeps
// go vet ./... from compiling Pebble, which takes about a minute.
package main

import (
	"context"
	"errors"
	"flag"
	"io"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"

	"pontoon.dev/bench/servers/kv"
)

var useTan = flag.Bool("tan", false, "keep the log in Tan instead of Pebble")

func main() { kv.Main(start) }

func start(o *kv.Options) ([]kv.Group, error) {
	for _, name := range []string{"config", "dragonboat", "logdb", "pebblekv", "raft", "raftpb", "registry", "rsm", "settings", "tan", "transport"} {
		logger.GetLogger(name).SetLevel(logger.ERROR)
	}
	// One tick per heartbeat is the longest tick, and so the cheapest for idle groups.
	hostConfig := config.NodeHostConfig{
		NodeHostDir: o.Data, RaftAddress: o.Peers[o.ID-1], ListenAddress: o.Address(), RTTMillisecond: uint64(o.Heartbeat.Milliseconds()),
		MutualTLS: true, Expert: config.GetDefaultExpertConfig(),
	}
	hostConfig.CertFile, hostConfig.KeyFile, hostConfig.CAFile = o.TLSFiles()
	// With one worker and one Pebble database, all groups share syncs. On two cores the default of 16
	// doubles the CPU time of a write with 16 groups.
	hostConfig.Expert.Engine.ExecShards, hostConfig.Expert.LogDB.Shards = 1, 1
	if *useTan {
		hostConfig.Expert.LogDBFactory = tan.Factory
	}
	if o.DiskMB > 0 {
		if !*useTan {
			return nil, errors.New("-disk-mb needs -tan")
		}
		hostConfig.Expert.LogDBFactory = slowFactory{tan.Factory, o}
	}
	host, err := dragonboat.NewNodeHost(hostConfig)
	if err != nil {
		return nil, err
	}
	members := map[uint64]dragonboat.Target{}
	for i, address := range o.Peers {
		members[uint64(i+1)] = address
	}
	var groups []kv.Group
	for i := range uint64(o.Groups) {
		shard := config.Config{
			ShardID: i + 1, ReplicaID: o.ID, HeartbeatRTT: 1, ElectionRTT: uint64(o.Election / o.Heartbeat), CheckQuorum: true, PreVote: true,
		}
		create := func(uint64, uint64) statemachine.IConcurrentStateMachine { return &machine{} }
		if err := host.StartConcurrentReplica(members, false, create, shard); err != nil {
			return nil, err
		}
		// A no-op session does not detect duplicates; neither do the other servers.
		groups = append(groups, &group{host: host, session: host.GetNoOPSession(shard.ShardID), server: o.ID})
	}
	return groups, nil
}

type slowFactory struct {
	config.LogDBFactory
	options *kv.Options
}

func (f slowFactory) Create(host config.NodeHostConfig, callback config.LogDBCallback, dirs, walDirs []string) (raftio.ILogDB, error) {
	log, err := f.LogDBFactory.Create(host, callback, dirs, walDirs)
	return slowLog{log, f.options}, err
}

type slowLog struct {
	raftio.ILogDB
	options *kv.Options
}

func (l slowLog) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	bytes := 0
	for _, update := range updates {
		for _, entry := range update.EntriesToSave {
			bytes += len(entry.Cmd)
		}
	}
	l.options.AwaitSlowDisk(bytes)
	return l.ILogDB.SaveRaftState(updates, worker)
}

// group implements kv.Group.
type group struct {
	host    *dragonboat.NodeHost
	session *client.Session
	server  uint64
}

func (g *group) Propose(command []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), kv.Timeout)
	defer cancel()
	_, err := g.host.SyncPropose(ctx, g.session, command)
	return err
}

func (g *group) ProposeAll(commands [][]byte) (err error) {
	requests := make([]*dragonboat.RequestState, 0, len(commands))
	for _, command := range commands {
		request, err := g.host.Propose(g.session, command, kv.Timeout)
		if err != nil {
			return err
		}
		requests = append(requests, request)
	}
	for _, request := range requests {
		if result := <-request.AppliedC(); !result.Completed() {
			err = errors.New("a proposal was not applied")
		}
		request.Release()
	}
	return err
}

func (g *group) Get(key []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), kv.Timeout)
	defer cancel()
	found, err := g.host.SyncRead(ctx, g.session.ShardID, key)
	value, _ := found.([]byte)
	return value, err
}

func (g *group) IsLeader() bool {
	leader, _, known, err := g.host.GetLeaderID(g.session.ShardID)
	return err == nil && known && leader == g.server
}

// machine implements statemachine.IConcurrentStateMachine, which gets entries in batches.
type machine struct{ table kv.Table }

func (m *machine) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	for i := range entries {
		m.table.Apply(entries[i].Cmd)
	}
	return entries, nil
}

func (m *machine) Lookup(key any) (any, error) { return m.table.Get(key.([]byte)), nil }

func (m *machine) PrepareSnapshot() (any, error) { return nil, kv.ErrNoSnapshots }

func (m *machine) SaveSnapshot(any, io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return kv.ErrNoSnapshots
}

func (m *machine) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return kv.ErrNoSnapshots
}

func (m *machine) Close() error { return nil }
