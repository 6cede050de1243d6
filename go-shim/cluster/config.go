package cluster

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// Config configures a server. It can stay the same for the server's whole life.
type Config struct {
	// Dir is the directory for the log and the snapshots. It is created if it does not exist. The service may
	// keep its own files there, under other names than log, snapshots, id, address, fsm, restore.part, manifest,
	// *.snapshot and *.pontoon.
	Dir string
	// Address is the HOST:PORT at which the other servers reach this one. It identifies the server, so
	// use a DNS name if its IP address can change. A directory keeps the spelling with which it joined.
	//
	// With port 0, which is meant for tests, a new directory takes a free port and keeps it for later
	// starts. Server.Address returns it. In Peers, the same text as here stands for this server.
	Address string
	// Listen is the address to listen on, such as ":7001" for all interfaces. The default is Address.
	// If Address has port 0, Listen must too. If the two differ, Open sets transport.Options.DialSourceAddress.
	Listen string
	// Peers are the addresses of the servers, including this one. Each must lead to a single server.
	// An empty server needs one of them to be a running member. The limit is 1,024, as for the members.
	Peers []string
	// ClientAddress optionally tells the other servers where this server's clients connect. It follows
	// Address and a comma in this server's raft.Member.Address. It may change between starts.
	ClientAddress string

	// TLSDir is a directory with the files that transport.LoadTLS reads. The certificate must name the
	// host of Address. Every holder of a certificate of the same authority can join the cluster.
	// To use a tls.Config instead, leave TLSDir empty and set transport.Options.PeerTLS in Configure.
	TLSDir string
	// InsecurePlainText disables TLS. Any host that reaches the port can then read and change all data.
	InsecurePlainText bool

	// Configure, if not nil, can change other settings, such as timeouts and loggers, before Open uses
	// them. Open rejects a change of the IDs, Voters, Join, Profile, SnapshotDir or Host. To share a port
	// with another protocol, set the transport's Listener and Dialer in it.
	Configure func(*raft.Config, *transport.Options)

	// Learner makes this server a read replica. It serves reads and forwards proposals, but never asks for
	// a vote, so no majority depends on it.
	//
	// Init on such a server returns raft.ErrConfig. So does Open if the directory belongs to a voter, as
	// after Restore or Recover. To make a replica a voter, open it without the option and call AddServer.
	Learner bool
	// AvoidLeadership sets raft.Config.AvoidLeadership: this voter leads only while no other can.
	AvoidLeadership bool
}

// settings checks the configuration, and returns the settings of the node and the transport without IDs.
func (c *Config) settings() (node raft.Config, network transport.Options, err error) {
	if c.Dir == "" {
		return node, network, fmt.Errorf("%w: Dir is empty", raft.ErrConfig)
	}
	if err := c.checkAddresses(); err != nil {
		return node, network, err
	}
	host, _, _ := net.SplitHostPort(c.Address)
	node = raft.Config{Join: true, ForwardProposals: true, SnapshotDir: datadir.Dir(c.Dir).Snapshots()}
	node.AvoidLeadership = c.AvoidLeadership
	network = transport.Options{Host: host, Address: cmp.Or(c.Listen, c.Address), TLSDir: c.TLSDir, InsecurePlainText: c.InsecurePlainText}
	if c.Configure != nil {
		nodeBefore, networkBefore := node, network
		c.Configure(&node, &network)
		if field := changedFixedField(&nodeBefore, &node, &networkBefore, &network); field != "" {
			return node, network, fmt.Errorf("%w: Configure has changed %s, which package cluster sets", raft.ErrConfig, field)
		}
	}
	if portOf(c.Address) == anyPort && portOf(network.Address) != anyPort {
		return node, network, fmt.Errorf("%w: the address to listen on, %q, must have port 0, because Address has",
			raft.ErrConfig, network.Address)
	}
	if network.Address != c.Address {
		// The peers probably listen alike, and then wait to be reached.
		network.DialSourceAddress = true
	}
	node.Logger = cmp.Or(node.Logger, slog.Default())
	network.Logger = cmp.Or(network.Logger, node.Logger)
	return node, network, node.Validate()
}

// changedFixedField returns the name of a field that Configure must not change and has changed, or "".
func changedFixedField(nodeBefore, node *raft.Config, networkBefore, network *transport.Options) string {
	switch {
	case node.ID != nodeBefore.ID || network.ID != networkBefore.ID:
		return "ID"
	case len(node.Voters) > 0:
		return "Voters"
	case node.Join != nodeBefore.Join:
		return "Join"
	case node.Profile != nodeBefore.Profile:
		return "Profile"
	case node.SnapshotDir != nodeBefore.SnapshotDir:
		return "SnapshotDir"
	case network.Host != networkBefore.Host:
		return "Host"
	}
	return ""
}

// peersMax is the core's limit for the members.
const peersMax = 1024

// checkAddresses checks Address and Peers. Only the server's own address may have port 0.
func (c *Config) checkAddresses() error {
	if err := checkHostPort(c.Address); err != nil {
		return err
	}
	if len(c.Peers) > peersMax {
		return fmt.Errorf("%w: there are %d peers, and a cluster has at most %d servers: the list need not be complete",
			raft.ErrConfig, len(c.Peers), peersMax)
	}
	for _, peer := range c.Peers {
		if peer == c.Address {
			continue
		}
		if err := checkAddress(peer); err != nil {
			return fmt.Errorf("%w (in the list of peers)", err)
		}
	}
	return nil
}

// checkAddress rejects an address to which other servers cannot connect.
func checkAddress(address string) error {
	if portOf(address) == anyPort {
		return fmt.Errorf("%w: %q has port 0, to which no server can connect: give the actual port",
			raft.ErrConfig, address)
	}
	return checkHostPort(address)
}

// checkHostPort is like checkAddress, but accepts port 0.
func checkHostPort(address string) error {
	host, service, err := net.SplitHostPort(address)
	port, _ := strconv.ParseUint(service, 10, 64)
	hasPort := service == anyPort || (port > 0 && port <= 65535)
	if err != nil || !hasPort || strings.ContainsAny(host, ",/=\"' \t\r\n") {
		return fmt.Errorf("%w: the address %q is not HOST:PORT", raft.ErrConfig, address)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		return fmt.Errorf("%w: other servers cannot connect to %q: name the host, and use a wildcard only for listening", raft.ErrConfig, address)
	}
	return nil
}

// memberAddress returns this server's raft.Member.Address.
func (c *Config) memberAddress() string {
	return strings.TrimSuffix(c.Address+","+c.ClientAddress, ",")
}

// raftAddress returns the part of a raft.Member.Address to which servers connect.
func raftAddress(memberAddress string) string {
	address, _, _ := strings.Cut(memberAddress, ",")
	return address
}

// timeouts are derived from the election timeouts.
type timeouts struct {
	round   time.Duration // between two rounds of the membership goroutine
	silence time.Duration // after which a member counts as not running
	reply   time.Duration // for a status request
	absence time.Duration // after which the server stops waiting for another that makes no contact
}

func newTimeouts(config *raft.Config) timeouts {
	least, most := cmp.Or(config.ElectionTimeoutMin, time.Second), cmp.Or(config.ElectionTimeoutMax, 2*time.Second)
	return timeouts{round: least / 2, silence: least, reply: most, absence: min(3*most, 8*time.Second)}
}
