package main

import (
	"errors"
	"fmt"
	"net"
	"runtime"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// serve runs a server. It checks the flags, reads their files and binds every port before it creates
// or migrates the data directory.
func serve(args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	if o.showVersion {
		_, err := fmt.Printf("pontoon-kv %s %s %s/%s\n", version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
		return err
	}
	if err := o.check(); err != nil {
		return err
	}
	secure, err := o.clientPortTLS()
	if err != nil {
		return err
	}
	clientAccess, err := o.clientAccess()
	if err != nil {
		return err
	}
	tcp, err := transport.Listen(transport.Options{ID: o.id, Address: o.listen, TLSDir: o.tls, InsecurePlainText: o.insecure})
	if err != nil {
		return err
	}
	clients, err := net.Listen("tcp", o.clients)
	if err != nil {
		return fmt.Errorf("-clients: %w", err)
	}
	var status net.Listener
	if o.status != "" {
		if status, err = net.Listen("tcp", o.status); err != nil {
			return fmt.Errorf("-status: %w", err)
		}
	}
	go limitGarbage()
	disk, err := storage.Open(o.data.Log())
	if err != nil {
		return err
	}
	o.preferJoin(disk.Group(1), clientAccess)
	db, link := newDatabase(), &network{Group: tcp.Group(1)}
	node, err := o.startNode(db, disk.Group(1), link)
	if err != nil {
		return err
	}
	link.Serve(node)
	s := newServer(node, db, clientAccess)
	s.idleTimeout = o.idleTimeout
	failed := make(chan error, 3)
	go func() { failed <- s.accept(clients, secure) }()
	if status != nil {
		go func() { failed <- s.serveStatus(status) }()
	}
	go func() {
		if err := s.takePlace(o, link); err != nil {
			failed <- err
		}
	}()
	err = runUntilStopped(o.id, node, disk, failed)
	if errors.Is(err, raft.ErrIdentity) && node.Identity().Cluster == 0 {
		return fmt.Errorf("%w\nThe other servers already form a cluster. To add server %d to it, move %s aside, "+
			"and start the server on an empty directory with -join and without -bootstrap", err, o.id, o.data)
	}
	return err
}

func isEmpty(log raft.Storage) bool {
	stored, err := log.Load()
	return err == nil && len(stored.Entries) == 0 && stored.Snapshot.Index == 0
}

// startNode bootstraps the cluster unless this server has a log, and starts the node.
func (o *options) startNode(db *database, log raft.Storage, link *network) (*raft.Node, error) {
	if len(o.members) > 0 {
		if err := raft.Bootstrap(log, o.members...); err != nil && !errors.Is(err, raft.ErrNotEmpty) {
			return nil, err
		}
	}
	node, err := raft.New(raft.Config{
		ID: o.id, Join: o.join != "", SnapshotDir: o.data.Snapshots(),
		SnapshotBytes: uint64(o.snapshotBytes), LogTailBytes: int(o.logTailBytes), ReadLease: o.readLease,
	}, db, log, link)
	if errors.Is(err, raft.ErrConfig) && len(o.members) == 0 && o.join == "" && isEmpty(log) {
		return nil, o.errNoLog()
	}
	if err != nil {
		return nil, err
	}
	return node, o.data.SetID(o.id)
}
