package kv

import (
	"cmp"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"strings"
	"time"
)

// Options are a server's flags.
type Options struct {
	ID      uint64
	Data    string
	TLS     string
	Clients string
	Peers   []string // Peers[0] is the Raft address of server 1
	Listen  string   // where this server listens for the others; empty for its entry of Peers
	Groups  int
	// Election timeouts are between Election and twice that. hashicorp/raft derives its heartbeat from that.
	Heartbeat, Election time.Duration
	DownAfter           time.Duration // only Pontoon has this setting
	Forward             bool
	DiskMB              int // see AwaitSlowDisk
}

// Main parses the flags, starts the groups and serves clients. It exits on any error.
func Main(start func(*Options) ([]Group, error)) {
	o := &Options{}
	flag.Uint64Var(&o.ID, "id", 0, "server ID: the position in -peers, from 1")
	flag.StringVar(&o.Data, "data", "", "directory for the log")
	flag.StringVar(&o.TLS, "tls", "", "directory with server.crt, server.key and authority.crt")
	flag.StringVar(&o.Clients, "clients", "127.0.0.1:6379", "address for clients")
	peers := flag.String("peers", "", "comma-separated Raft addresses of all servers")
	flag.StringVar(&o.Listen, "listen", "", "Raft address to listen on, if a proxy has the one in -peers")
	flag.IntVar(&o.Groups, "groups", 1, "number of Raft groups")
	flag.DurationVar(&o.Heartbeat, "heartbeat", 100*time.Millisecond, "heartbeat interval")
	flag.DurationVar(&o.Election, "election", time.Second, "shortest election timeout")
	flag.BoolVar(&o.Forward, "forward", false, "Pontoon's Config.ForwardProposals")
	flag.DurationVar(&o.DownAfter, "down-after", 0, "silence after which Pontoon reports a server as down")
	flag.IntVar(&o.DiskMB, "disk-mb", 0, "slow the log down to this many megabytes per second, and 10 ms for each write")
	flag.DurationVar(&applyTime, "apply-time", 0, "time that the state machine takes for each command")
	flag.Parse()
	o.Peers = strings.FieldsFunc(*peers, func(r rune) bool { return r == ',' })
	if o.ID < 1 || o.ID > uint64(len(o.Peers)) || o.Data == "" || o.Groups < 1 || o.Heartbeat < time.Millisecond {
		log.Fatal("-data, -peers and an -id within -peers are required, -groups must be at least 1, and -heartbeat at least 1ms")
	}
	groups, err := start(o)
	if err == nil {
		err = Serve(o.Clients, groups)
	}
	log.Fatal(fmt.Errorf("server %d: %w", o.ID, err))
}

// Address is where this server listens for the others.
func (o *Options) Address() string { return cmp.Or(o.Listen, o.Peers[o.ID-1]) }

// HasLinks reports whether the servers reach each other through proxies that add delay.
func (o *Options) HasLinks() bool { return o.Address() != o.Peers[o.ID-1] }

// TLSFiles returns the paths of the server's certificate, its key and the authority's certificate.
func (o *Options) TLSFiles() (certificate, key, authority string) {
	return filepath.Join(o.TLS, "server.crt"), filepath.Join(o.TLS, "server.key"), filepath.Join(o.TLS, "authority.crt")
}
