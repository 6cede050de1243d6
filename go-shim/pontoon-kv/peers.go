package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"time"

	raftcluster "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// checkPeers rejects addresses that do not fit together. The addresses are parsed.
func (o *options) checkPeers() error {
	if _, err := address.Reachable(o.address); err != nil {
		return fmt.Errorf("%w in -listen and -clients, or give -address HOST:PORT,HOST:PORT, for servers and for clients", err)
	}
	own, clients := address.Servers(o.address), address.Clients(o.address)
	if slices.Contains(o.peers, clients) {
		return fmt.Errorf("-peers has %s, which is the address for clients: list the addresses for servers, such as %s", clients, own)
	}
	if address.IsLoopback(clients) && !address.IsLoopback(own) {
		slog.Warn("pontoon-kv: clients on other machines cannot follow a redirect to this server: give -clients", "clients", clients)
	}
	return nil
}

// clusterConfig returns the configuration that the flags describe.
func (o *options) clusterConfig() raftcluster.Config {
	return raftcluster.Config{
		Dir: string(o.data), Address: address.Servers(o.address), Listen: o.listen, Peers: o.peers,
		ClientAddress: address.Clients(o.address), TLSDir: o.tls, InsecurePlainText: o.insecure, Learner: o.learner,
		Configure: func(config *raft.Config, network *transport.Options) {
			network.DownAfter = o.downAfter
			o.tune(config)
			config.ForwardProposals = false // only the leader may put a time into an entry
			config.VolatileFSM = true
		},
	}
}

// open starts a server.
func (o *options) open(a access) (*server, error) {
	db := newDatabase()
	member, err := raftcluster.Open(o.clusterConfig(), db)
	if err != nil {
		return nil, err
	}
	s := newServer(member.Node, db, a)
	s.membership, s.health, s.shutdown = member, member.Health, member.Shutdown
	go func() {
		if s.node.WaitApplied(context.Background(), s.node.State().CommitIndex) == nil {
			close(s.located)
		}
	}()
	return s, nil
}

// initialize is RAFT INIT.
func (s *server) initialize(ctx context.Context, isForced bool) reply {
	create := s.membership.Init
	if isForced {
		create = s.membership.ForceInit
	}
	if err := create(ctx); errors.Is(err, raftcluster.ErrSilentPeer) {
		return failure("ERR %v, with pontoon-kv init -force", err)
	} else if err != nil {
		return failure("ERR %v", err)
	}
	return replyOK
}

// initCommand is "pontoon-kv init".
func initCommand(args []string) error {
	flags := flag.NewFlagSet("init", flag.ExitOnError)
	isForced := flags.Bool("force", false, "ignore the peers that do not reply; if one belongs to a cluster, there are then two clusters")
	a, args, err := parseRemote(flags, "[-force] HOST:PORT", 1, 1, args)
	if err != nil {
		return err
	}
	command := []string{"RAFT", "INIT"}
	if *isForced {
		command = append(command, "FORCE")
	}
	err = askForOK(args[0], a, command...)
	for deadline := time.Now().Add(startTimeout); isDialError(err) && time.Now().Before(deadline); { // the server may be starting
		time.Sleep(redirectPause)
		err = askForOK(args[0], a, command...)
	}
	if err == nil {
		fmt.Println("Initialized a new cluster. The other servers join it by themselves.")
	}
	return err
}
