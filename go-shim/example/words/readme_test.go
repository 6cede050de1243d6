package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// echo is a state machine that returns each command.
type echo struct{}

func (echo) Apply(entry raft.Entry) any { return string(entry.Command) }

func (echo) Restore(snapshot raft.Snapshot) error {
	_, err := io.Copy(io.Discard, snapshot.State)
	return err
}

func (echo) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error { _, err := io.WriteString(w, "no state"); return err }, nil
}

func checker(t *testing.T) func(error) {
	return func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// freeAddress returns a port below the ephemeral ones, which no outgoing connection can take.
func freeAddress(t *testing.T) string {
	for i := range 1000 {
		if listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 26000+(os.Getpid()+i)%1000)); err == nil {
			listener.Close()
			return listener.Addr().String()
		}
	}
	t.Fatal("no port is free")
	return ""
}

// TestDocumentedCodeCommits runs the Go code of README.md on a one-server cluster, at its first and
// second start. TestDocumentsShowTestedCode in labtests/runner checks that the pages show these lines.
func TestDocumentedCodeCommits(t *testing.T) {
	t.Parallel()
	check, dir, certificates, address := checker(t), t.TempDir(), t.TempDir(), freeAddress(t)
	authority, err := transport.NewAuthority("readme")
	check(err)
	check(authority.WriteHost(certificates, "127.0.0.1"))
	runDocumentedServer(t, dir, certificates, address, true)
	runDocumentedServer(t, dir, certificates, address, false)
}

func runDocumentedServer(t *testing.T, dir, certificates, address string, isInitCommand bool) {
	check, fsm, peers := checker(t), echo{}, []string{address}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	server, err := cluster.Open(cluster.Config{Dir: dir, Address: address, Peers: peers, TLSDir: certificates}, fsm)
	check(err)
	defer func() { check(server.Close()) }()
	if isInitCommand { // once, on one server; the others join by themselves
		check(server.Init(ctx))
	}
	result, err := server.Propose(ctx, []byte("x = 1")) // on any server; result.Value is what fsm.Apply returned

	check(err)
	if result.Value != "x = 1" {
		t.Errorf("Propose returned %q, want the command", result.Value)
	}
	node := server.Node

	// docs/reference/go-service.md shows this loop.
	setActive := func(isLeader bool) {
		if isLeader {
			cancel()
		}
	}
	for event := range node.Subscribe(ctx) { // closed when ctx is done or the node stops
		if event.Kind == raft.LeaderChanged {
			setActive(event.IsLeader)
		}
	}
}

// docs/node.md shows the lines that join.
func TestDocumentedServerJoins(t *testing.T) {
	check, fsm, ctx := checker(t), echo{}, t.Context()
	listen := func(id uint64) (raft.Member, raft.Storage, *transport.Group) {
		tcp, err := transport.Listen(transport.Options{ID: id, Address: "127.0.0.1:0", InsecurePlainText: true})
		check(err)
		t.Cleanup(func() { tcp.Close() })
		return raft.Member{ID: id, Address: tcp.Address()}, &storage.Memory{}, tcp.Group(1)
	}
	member, store, network := listen(1)
	check(raft.Bootstrap(store, member))
	first, err := raft.New(raft.Config{ID: member.ID, AcceptJoins: true}, fsm, store, network)
	check(err)
	defer first.Close()
	network.Serve(first)
	self, store, network := listen(2)

	node, err := raft.New(raft.Config{ID: self.ID, Join: true}, fsm, store, network)
	check(err)
	network.Serve(node) // before Join
	check(node.Join(ctx, self, member))

	defer node.Close()
	check(node.Read(ctx)) // only a member gets the log
}

func TestWordsSurviveAnHourOfFaults(t *testing.T) {
	rafttest.Check(t, rafttest.Spec[*words]{
		New: func(*raft.Node) *words { return &words{} },
		Command: func(random *rand.Rand) []byte {
			word := fmt.Sprint("word", random.IntN(20))
			meaning := []byte{byte(random.Uint32()), byte(random.Uint32())} // not always UTF-8
			return fmt.Appendf(nil, "%q=%q", word, meaning)
		},
	})
}

// sequence is an rsm.Machine that has one command, which returns the next number.
type sequence struct{ last uint64 }

func (m *sequence) Apply(command []byte) []byte {
	if string(command) != "next" {
		log.Panicf("unknown command %q: upgrade this server", command)
	}
	m.last++
	return strconv.AppendUint(nil, m.last, 10)
}

func (m *sequence) Snapshot() []byte { return strconv.AppendUint(nil, m.last, 10) }

func (m *sequence) Restore(snapshot []byte) error {
	last, err := strconv.ParseUint(string(snapshot), 10, 64)
	if err == nil {
		m.last = last
	}
	return err
}

// docs/reference/go-service.md shows sequence, and the lines that use sessions.
func TestDocumentedRetryExecutesOnce(t *testing.T) {
	t.Parallel()
	check, ctx := checker(t), t.Context()
	config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}

	server, sessions, err := cluster.OpenRSM(config, rsm.Config{Machine: &sequence{}})
	check(err)
	defer func() { check(server.Close()) }()

	check(server.Init(ctx))

	client, err := sessions.Open(ctx) // once for each client
	check(err)
	number, err := sessions.SubmitOnce(ctx, client, 1, []byte("next"))
	check(err)
	again, err := sessions.SubmitOnce(ctx, client, 1, []byte("next")) // a retry returns the same number
	check(err)

	next, err := sessions.SubmitOnce(ctx, client, 2, []byte("next"))
	check(err)
	if got := fmt.Sprintf("%s %s %s", number, again, next); got != "1 1 2" {
		t.Errorf("the numbers are %s, want 1 1 2", got)
	}
}

// docs/reference/tls.md shows the lines that configure the server.
func openWithRevocation(t *testing.T, config cluster.Config, certificates string, isRevoked func(*big.Int) bool) *cluster.Server {
	check, fsm := checker(t), echo{}

	peerTLS, err := transport.LoadTLS(certificates)
	check(err)
	peerTLS.VerifyConnection = func(state tls.ConnectionState) error {
		if serial := state.PeerCertificates[0].SerialNumber; isRevoked(serial) {
			return fmt.Errorf("certificate %v is revoked", serial)
		}
		return nil
	}
	config.Configure = func(node *raft.Config, network *transport.Options) {
		node.SnapshotBytes = 256 << 20
		network.PeerTLS = peerTLS // config.TLSDir stays empty
	}
	server, err := cluster.Open(config, fsm)

	check(err)
	t.Cleanup(func() { server.Close() })
	return server
}

func TestDocumentedTLSRejectsARevokedCertificate(t *testing.T) {
	t.Parallel()
	check, certificates := checker(t), t.TempDir()
	authority, err := transport.NewAuthority("readme")
	check(err)
	check(authority.WriteHost(certificates, "127.0.0.1"))
	for _, isRevoked := range []bool{false, true} {
		config := cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0"}
		server := openWithRevocation(t, config, certificates, func(*big.Int) bool { return isRevoked })
		peer, err := transport.Listen(transport.Options{ID: 1, Host: "127.0.0.1", Address: "127.0.0.1:0", TLSDir: certificates})
		check(err)
		defer peer.Close()
		group, replied := peer.Group(0), make(chan error, 1)
		group.SetAddress(0, server.Address())
		group.Send(0, []byte("{}"), func(_ []byte, err error) { replied <- err }) // asks for the server's status
		if err := <-replied; (err != nil) != isRevoked {
			t.Errorf("revoked: %v; got %v", isRevoked, err)
		}
	}
}

// docs/reference/go-service.md shows the lines that ask Health.
func TestDocumentedTimeoutNamesItsCause(t *testing.T) {
	t.Parallel()
	server, err := cluster.Open(cluster.Config{Dir: t.TempDir(), Address: "127.0.0.1:0", InsecurePlainText: true}, echo{})
	checker(t)(err)
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	command := []byte("x = 1")

	_, err = server.Propose(ctx, command)
	if errors.Is(err, context.DeadlineExceeded) {
		// Use %v, because an ErrOverloaded from Health says nothing about this command.
		err = fmt.Errorf("%w (health: %v)", err, server.Health())
	}

	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), raft.ErrNotAdmitted.Error()) {
		t.Errorf("a server without a cluster returns %v", err)
	}
}

type command struct {
	Op     string
	Amount int
	Term   uint64 // of the leader whose job has proposed it, or 0
}

var errDeposed = errors.New("the command comes from an earlier leader")

// stock has the lines of Apply that docs/reference/go-service.md shows.
type stock struct {
	echo
	count int
}

func (s *stock) Apply(entry raft.Entry) any {
	var c command
	if err := json.Unmarshal(entry.Command, &c); err != nil {
		log.Panicf("entry %d: %v: upgrade this server", entry.Index, err)
	}
	if c.Term != 0 && c.Term != entry.Term {
		return errDeposed
	}
	switch c.Op {
	case "add":
		s.count += c.Amount
	default:
		log.Panicf("entry %d has the unknown command %q: upgrade this server", entry.Index, c.Op)
	}
	return s.count
}

// delayedNode runs a function before each proposal.
type delayedNode struct {
	*raft.Node
	before func()
}

func (n delayedNode) Propose(ctx context.Context, command []byte) (raft.Result, error) {
	n.before()
	return n.Node.Propose(ctx, command)
}

// docs/reference/go-service.md shows the body of this function.
func runJob(ctx context.Context, server delayedNode) (result raft.Result, err error) {
	if state := server.State(); state.Role == raft.Leader {
		encoded, _ := json.Marshal(command{Op: "add", Amount: 1, Term: state.Term})
		result, err = server.Propose(ctx, encoded)
	}
	return result, err
}

func TestDocumentedJobOfADeposedLeaderHasNoEffect(t *testing.T) {
	rafttest.Run(t, 3, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.ForwardProposals = true
			return raft.New(config, &stock{}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		leader := c.Leader()
		if result, err := runJob(c.Context(), delayedNode{leader, func() {}}); result.Value != 1 {
			c.Errorf("the leader gets %v, %v", result.Value, err)
		}
		depose := func() { checker(c.T)(leader.TransferLeadership(c.Context(), leader.State().ID%3+1)) }
		if result, err := runJob(c.Context(), delayedNode{leader, depose}); result.Value != errDeposed {
			c.Errorf("the deposed leader gets %v, %v", result.Value, err)
		}
	})
}
