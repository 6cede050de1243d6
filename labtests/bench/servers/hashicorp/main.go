// Command hashicorp is the benchmark's key/value server on hashicorp/raft and raft-wal.
package main

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"pontoon.dev/bench/servers/kv"
)

func main() { kv.Main(start) }

func start(o *kv.Options) ([]kv.Group, error) {
	if o.Groups > 1 {
		return nil, errors.New("-groups must be 1: hashicorp/raft needs a transport and a log for each group")
	}
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(fmt.Sprint(o.ID))
	config.HeartbeatTimeout, config.ElectionTimeout = o.Election, o.Election // 1 s is its default
	config.LeaderLeaseTimeout = o.Election / 2
	config.SnapshotThreshold = 1 << 40                        // never reached
	config.BatchApplyCh, config.MaxAppendEntries = true, 1024 // the largest batches that it allows
	config.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Error})
	logs, err := wal.Open(o.Data)
	if err != nil {
		return nil, err
	}
	stream, err := listen(o)
	if err != nil {
		return nil, err
	}
	cached, err := raft.NewLogCache(8192, withSpeed(logs, o))
	if err != nil {
		return nil, err
	}
	network := &raft.NetworkTransportConfig{Stream: stream, MaxPool: 3, Timeout: 10 * time.Second, Logger: hclog.NewNullLogger()}
	if o.HasLinks() {
		network.MaxRPCsInFlight = 128 // the default of 2 suits a network without delay
	}
	transport := raft.NewNetworkTransportWithConfig(network)
	g := &group{}
	if g.node, err = raft.NewRaft(config, g, cached, logs, raft.NewInmemSnapshotStore(), transport); err != nil {
		return nil, err
	}
	var all raft.Configuration
	for i, address := range o.Peers {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(fmt.Sprint(i + 1)), Address: raft.ServerAddress(address)})
	}
	if err := g.node.BootstrapCluster(all).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return nil, err
	}
	return []kv.Group{g}, nil
}

func withSpeed(logs *wal.WAL, o *kv.Options) raft.LogStore {
	if o.DiskMB == 0 {
		return logs
	}
	return slowLog{logs, o}
}

type slowLog struct {
	*wal.WAL
	options *kv.Options
}

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	bytes := 0
	for _, entry := range entries {
		bytes += len(entry.Data)
	}
	l.options.AwaitSlowDisk(bytes)
	return l.WAL.StoreLogs(entries)
}

// group implements kv.Group and raft.BatchingFSM.
type group struct {
	node  *raft.Raft
	table kv.Table
}

func (g *group) Apply(entry *raft.Log) any {
	g.table.Apply(entry.Data)
	return nil
}

func (g *group) ApplyBatch(entries []*raft.Log) []any {
	for _, entry := range entries {
		if entry.Type == raft.LogCommand {
			g.table.Apply(entry.Data)
		}
	}
	return make([]any, len(entries))
}

func (g *group) Snapshot() (raft.FSMSnapshot, error) { return nil, kv.ErrNoSnapshots }
func (g *group) Restore(io.ReadCloser) error         { return kv.ErrNoSnapshots }

func (g *group) Propose(command []byte) error { return g.node.Apply(command, kv.Timeout).Error() }

func (g *group) ProposeAll(commands [][]byte) (err error) {
	futures := make([]raft.ApplyFuture, len(commands))
	for i, command := range commands {
		futures[i] = g.node.Apply(command, 0) // a timeout would cost a timer for each
	}
	for _, future := range futures {
		err = cmp.Or(err, future.Error())
	}
	return err
}

func (g *group) Get(key []byte) ([]byte, error) {
	if err := g.node.VerifyLeader().Error(); err != nil {
		return nil, err
	}
	return g.table.Get(key), nil
}

func (g *group) IsLeader() bool { return g.node.State() == raft.Leader }

// layer is a raft.StreamLayer with mutual TLS 1.3.
type layer struct {
	net.Listener
	config     *tls.Config
	advertised net.Addr
}

func (l layer) Addr() net.Addr { return l.advertised }

func (l layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", string(address), l.config)
}

func listen(o *kv.Options) (raft.StreamLayer, error) {
	certificate, key, authority := o.TLSFiles()
	own, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		return nil, err
	}
	trusted, err := os.ReadFile(authority)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(trusted)
	config := &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13,
	}
	advertised, err := net.ResolveTCPAddr("tcp", o.Peers[o.ID-1])
	if err != nil {
		return nil, err
	}
	listener, err := tls.Listen("tcp", o.Address(), config)
	return layer{listener, config, advertised}, err
}
