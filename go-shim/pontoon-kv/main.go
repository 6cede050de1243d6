// Pontoon-kv is a replicated, durable key/value server that speaks Redis' protocol. It is
// also an example of how to use the packages raft, storage and transport. Its -help says how to run it.
//
// DIR/authority.key signs the certificates, also later ones for new servers. Whoever has it can
// add servers: keep it away from them.
package main

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

const usage = `pontoon-kv certificates DIR 1 2 3   writes a directory with certificates for each server
pontoon-kv send HOST:PORT COMMAND…  sends a command to the cluster, and prints the reply
pontoon-kv snapshot HOST:PORT       makes a running server take a snapshot
pontoon-kv backup HOST:PORT FILE    writes a backup of a running cluster
pontoon-kv restore -id 1 -address LISTEN,CLIENTS FILE DIR
                                    starts a new cluster from a backup
pontoon-kv check DIR|FILE           verifies the directory of a stopped server, or a backup
pontoon-kv recover DIR              makes a stopped server the only member of a new cluster
pontoon-kv demo DIR                 three servers on this machine
pontoon-kv -id 1 -data DIR -tls DIR/1 -listen HOST:7001 -clients HOST:6379 -bootstrap "1=…"

HOST:PORT is a server's -clients address. send, snapshot and backup take -password-file and
-clients-ca before it.
FILE may be - for standard input or output.

`

type options struct {
	id                                 uint64
	data, tls                          string
	listen, clients                    string
	status                             string
	found, join, address               string
	password                           string
	clientsCert, clientsKey, clientsCA string
	showVersion                        bool
	insecure                           bool
	snapshotBytes                      uint64
	logTailBytes                       int
	readLease, anyoneMayIn             bool
}

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) > 0 && args[0] == "certificates":
		if err = certificates(args[1:]); err == nil {
			fmt.Println("Give each server its own directory. Keep authority.key away from the servers, but keep it: new certificates need it.")
		}
	case len(args) > 0 && args[0] == "send":
		err = sendCommand(args[1:])
	case len(args) > 0 && args[0] == "snapshot":
		err = snapshotCommand(args[1:])
	case len(args) > 0 && args[0] == "backup":
		err = backupCommand(args[1:])
	case len(args) > 0 && args[0] == "restore":
		err = restoreCommand(args[1:])
	case len(args) == 2 && args[0] == "check":
		err = checkPath(args[1])
	case len(args) == 2 && args[0] == "recover":
		err = recoverDirectory(args[1])
	case len(args) == 2 && args[0] == "demo":
		err = demo(args[1])
	case len(args) > 0 && !strings.HasPrefix(args[0], "-"):
		err = fmt.Errorf("%q is no command: see pontoon-kv -help", strings.Join(args, " "))
	default:
		err = serve(parse())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "pontoon-kv:", err)
		os.Exit(1)
	}
}

func parse() *options {
	o := &options{}
	flag.Uint64Var(&o.id, "id", 0, "server ID, never reused for another server")
	flag.StringVar(&o.data, "data", "", "directory for the log and the snapshots")
	flag.StringVar(&o.tls, "tls", "", "directory with this server's certificate, made by pontoon-kv certificates")
	flag.BoolVar(&o.insecure, "insecure", false, "no TLS between the servers: any host that reaches -listen can change the data")
	flag.StringVar(&o.listen, "listen", "", "address for the other servers: HOST:PORT")
	flag.StringVar(&o.clients, "clients", "127.0.0.1:6379", "address for Redis clients; a key or value has at most 16 MiB")
	flag.StringVar(&o.status, "status", "", "address for /metrics (Prometheus), /health and /leader")
	flag.StringVar(&o.password, "password-file", "", "file with the password that clients need")
	flag.BoolVar(&o.anyoneMayIn, "no-password", false, "let clients of other machines in without a password")
	flag.StringVar(&o.found, "bootstrap", "", `initial members of a new cluster: "ID=LISTEN,CLIENTS …", the same on each server`)
	flag.StringVar(&o.found, "found", "", "older name of -bootstrap")
	flag.StringVar(&o.clientsCert, "clients-cert", "", "PEM certificate chain that enables TLS on -clients")
	flag.StringVar(&o.clientsKey, "clients-key", "", "PEM private key of -clients-cert")
	flag.StringVar(&o.clientsCA, "clients-ca", "", "PEM authorities of the other servers' -clients-cert (default: the system's)")
	flag.BoolVar(&o.showVersion, "version", false, "print the version and exit")
	flag.StringVar(&o.address, "address", "", "where others reach this server, if not at -listen and -clients: LISTEN,CLIENTS")
	flag.StringVar(&o.join, "join", "", "join the cluster of the server with this clients' address")
	flag.Uint64Var(&o.snapshotBytes, "snapshot-bytes", 0, "size of the log at which a snapshot is taken (64 MiB)")
	flag.IntVar(&o.logTailBytes, "log-tail-bytes", 0, "size of the log that stays in memory behind a snapshot, for followers that are slightly behind")
	flag.BoolVar(&o.readLease, "read-lease", false, "serve reads under a leader lease; needs bounded clock drift and must be set on every server")
	flag.Usage = func() {
		fmt.Fprint(flag.CommandLine.Output(), usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	o.address = cmp.Or(o.address, address(o.listen, o.clients))
	return o
}

// check refuses what could only go wrong later, or without a word.
func (o *options) check() error {
	if flag.NArg() > 0 {
		return fmt.Errorf("%q belongs to no flag: put quotes around what -bootstrap is given", flag.Arg(0))
	}
	if o.id == 0 || o.data == "" || o.listen == "" {
		return errors.New("-id, -data and -listen are needed: see pontoon-kv -help")
	}
	if o.tls == "" && !o.insecure {
		return errors.New("-tls is needed: pontoon-kv certificates makes the folder")
	}
	if o.found != "" && !strings.Contains(" "+o.found, fmt.Sprintf(" %d=", o.id)) {
		return fmt.Errorf("-bootstrap does not name server %d: use -join to add a server to a cluster", o.id)
	}
	if o.join != "" {
		if err := checkReachable(o.address); err != nil {
			return err
		}
	}
	return checkNoRestore(o.data)
}

// checkReachable rejects a member's address that other machines cannot connect to.
func checkReachable(address string) error {
	listen, clients, _ := strings.Cut(address, ",")
	for _, place := range []string{listen, clients} {
		host, _, err := net.SplitHostPort(place)
		if err != nil || host == "" || net.ParseIP(host).IsUnspecified() {
			return fmt.Errorf("nobody reaches a server at %q: say -address HOST:PORT,HOST:PORT, for servers and for clients", place)
		}
	}
	return nil
}

// address is a member's, for servers and for clients.
func address(listen, clients string) string { return listen + "," + clients }

func clients(address string) string {
	_, clients, _ := strings.Cut(address, ",")
	return clients
}

func serve(o *options) error {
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
	go limitGarbage()
	clientAccess, err := o.clientAccess()
	if err != nil {
		return err
	}
	options := transport.Options{ID: o.id, Address: o.listen, TLSDir: o.tls, InsecurePlainText: o.insecure}
	if o.tls != "" { // report bad files before the data directory is created or migrated
		if _, err := transport.LoadTLS(o.tls); err != nil {
			return err
		}
	}
	disk, err := storage.Open(filepath.Join(o.data, "log"))
	if err != nil {
		return err
	}
	if err := o.own(); err != nil {
		return err
	}
	found, err := o.bootstrap(disk.Group(1))
	if err != nil {
		return err
	}
	tcp, err := transport.Listen(options)
	if err != nil {
		return err
	}
	db, link := newDatabase(), &network{Group: tcp.Group(1)}
	node, err := raft.New(raft.Config{
		ID: o.id, Join: o.join != "", SnapshotDir: o.snapshotDir(), SnapshotBytes: o.snapshotBytes, LogTailBytes: o.logTailBytes, ReadLease: o.readLease,
	}, db, disk.Group(1), link)
	if errors.Is(err, raft.ErrConfig) && o.found == "" && o.join == "" {
		return fmt.Errorf("%s has no log yet: give -bootstrap or -join", o.data)
	}
	if err != nil {
		return err
	}
	if err := os.WriteFile(o.idFile(), fmt.Append(nil, o.id), 0o600); err != nil {
		return err
	}
	link.Serve(node)
	if o.found != "" {
		go followMove(o, found, node, link)
	}
	if o.join != "" {
		go joined(o, clientAccess)
	}
	if o.status != "" {
		go func() { fmt.Fprintln(os.Stderr, "pontoon-kv:", showStatus(o.status, node)) }()
	}
	s := newServer(node, db, clientAccess)
	listener, err := net.Listen("tcp", o.clients)
	if err != nil {
		return err
	}
	return runUntilStopped(o.id, node, disk, func() error { return s.accept(listener, secure) })
}

// readPassword also makes sure that nobody is let in by mistake.
func (o *options) readPassword() ([]byte, error) {
	if o.password != "" {
		file, err := os.ReadFile(o.password)
		password := bytes.TrimSpace(file)
		if err == nil && len(password) == 0 {
			err = fmt.Errorf("%s is empty: write the password into it, or give -no-password instead of -password-file", o.password)
		}
		return password, err
	}
	host, _, err := net.SplitHostPort(o.clients)
	if ip := net.ParseIP(host); err == nil && !o.anyoneMayIn && host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return nil, fmt.Errorf("other machines reach %s: give -password-file, or -no-password if that is meant", o.clients)
	}
	return nil, err
}

// own makes sure that the folder is not another server's. Two servers with the same number, each
// with a log, can both be elected, and then answered writes are lost.
func (o *options) own() error {
	known, err := os.ReadFile(o.idFile())
	if len(known) > 0 && string(known) != fmt.Sprint(o.id) {
		return fmt.Errorf("%s belongs to server %s: give server %d a folder of its own", o.data, known, o.id)
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

func (o *options) idFile() string { return filepath.Join(o.data, "id") }

func (o *options) snapshotDir() string { return filepath.Join(o.data, "snapshots") }

// bootstrap founds the cluster, unless this server has a log already. It returns the members of -found.
func (o *options) bootstrap(to raft.Storage) ([]raft.Member, error) {
	if o.found == "" {
		return nil, nil
	}
	var members []raft.Member
	for _, word := range strings.Fields(o.found) {
		name, addresses, ok := strings.Cut(word, "=")
		id, err := strconv.ParseUint(name, 10, 64)
		if !ok || err != nil || clients(addresses) == "" {
			return nil, fmt.Errorf("-bootstrap has %q, which is not ID=LISTEN,CLIENTS", word)
		}
		members = append(members, raft.Member{ID: id, Address: addresses})
	}
	err := raft.Bootstrap(to, members...)
	if errors.Is(err, raft.ErrNotEmpty) {
		return members, nil
	}
	return members, err
}

// joined asks the cluster until it has added this server.
func joined(o *options, a access) {
	listen, clients, _ := strings.Cut(o.address, ",")
	for ; ; time.Sleep(time.Second) {
		_, err := ask(o.join, a, "RAFT", "ADD", fmt.Sprint(o.id), listen, clients)
		if err == nil {
			fmt.Println("server", o.id, "has joined")
			return
		}
		fmt.Fprintln(os.Stderr, "pontoon-kv: not joined yet:", err)
	}
}

func certificates(args []string) error {
	if len(args) < 2 {
		return errors.New("certificates needs a folder and the servers' numbers: pontoon-kv certificates DIR 1 2 3")
	}
	authority, err := transport.OpenAuthority(args[0], "pontoon-kv")
	for _, name := range args[1:] {
		if err != nil {
			break
		}
		var id uint64
		if id, err = strconv.ParseUint(name, 10, 64); err != nil {
			err = fmt.Errorf("%q is no server's number: pontoon-kv certificates DIR 1 2 3", name)
		} else {
			err = authority.WriteServer(filepath.Join(args[0], name), id)
		}
	}
	return err
}
