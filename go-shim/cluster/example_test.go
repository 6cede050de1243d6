package cluster_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

// Three servers form a cluster, and each accepts writes and reads. They take free ports here. In
// production, give each a fixed Address, and all of them the same Peers.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "cluster")
	check(err)
	defer os.RemoveAll(dir)

	var servers [3]*cluster.Server
	var counters [3]counter
	var peers []string
	for i := range servers {
		config := cluster.Config{Dir: fmt.Sprint(dir, "/", i), Address: "127.0.0.1:0", Peers: peers, InsecurePlainText: true}
		servers[i], err = cluster.Open(config, &counters[i])
		check(err)
		defer func() { check(servers[i].Close()) }()
		if i == 0 { // once, on one server; the others join by themselves
			check(servers[i].Init(ctx))
		}
		awaitHealth(ctx, servers[i])
		peers = append(peers, servers[i].Address())
	}

	result, err := servers[1].Propose(ctx, []byte("increment"))
	check(err)
	fmt.Println("the second server wrote", result.Value)
	check(servers[2].Read(ctx))
	fmt.Println("the third server reads", counters[2].Load())
	// Output:
	// the second server wrote 1
	// the third server reads 1
}

// A read replica serves reads and forwards writes, but the cluster does not depend on it.
func Example_readReplica() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "cluster")
	check(err)
	defer os.RemoveAll(dir)

	voter, err := cluster.Open(cluster.Config{Dir: dir + "/voter", Address: "127.0.0.1:0", InsecurePlainText: true}, &counter{})
	check(err)
	defer func() { check(voter.Close()) }()
	check(voter.Init(ctx))

	state := &counter{}
	replica, err := cluster.Open(cluster.Config{
		Dir: dir + "/replica", Address: "127.0.0.1:0", Peers: []string{voter.Address()}, InsecurePlainText: true,
		Learner: true,
	}, state)
	check(err)
	awaitHealth(ctx, replica)

	_, err = replica.Propose(ctx, []byte("increment"))
	check(err)
	check(replica.Read(ctx))
	fmt.Println("the replica reads", state.Load())

	check(replica.Close())
	result, err := voter.Propose(ctx, []byte("increment"))
	check(err)
	fmt.Println("without it, the voter writes", result.Value)
	// Output:
	// the replica reads 1
	// without it, the voter writes 2
}

// A client that gets no reply repeats its command with the same serial number. The command is executed once.
func ExampleOpenRSM() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "cluster")
	check(err)
	defer os.RemoveAll(dir)

	config := cluster.Config{Dir: dir, Address: "127.0.0.1:0", InsecurePlainText: true}
	server, sessions, err := cluster.OpenRSM(config, rsm.Config{Machine: &sequence{}})
	check(err)
	defer func() { check(server.Close()) }()
	check(server.Init(ctx))

	client, err := sessions.Open(ctx)
	check(err)
	for _, serial := range []uint64{1, 1, 2} {
		number, err := sessions.SubmitOnce(ctx, client, serial, []byte("next"))
		check(err)
		fmt.Printf("command %d returns %s\n", serial, number)
	}
	// Output:
	// command 1 returns 1
	// command 1 returns 1
	// command 2 returns 2
}

// counter is a raft.Saver with one command.
type counter struct{ atomic.Int64 }

func (c *counter) Apply(entry raft.Entry) any {
	if string(entry.Command) != "increment" {
		log.Panicf("entry %d has an unknown command: upgrade this server", entry.Index)
	}
	return c.Add(1)
}

func (c *counter) Save() (func(io.Writer) error, error) {
	value := c.Load()
	return func(w io.Writer) error {
		_, err := fmt.Fprint(w, value)
		return err
	}, nil
}

func (c *counter) Restore(snapshot raft.Snapshot) error {
	var value int64
	_, err := fmt.Fscan(snapshot.State, &value)
	c.Store(value)
	return err
}

// sequence is an rsm.Machine with one command, which returns the next number.
type sequence struct{ last uint64 }

func (m *sequence) Apply(command []byte) []byte {
	if string(command) != "next" {
		log.Panicf("unknown command %q: upgrade this server", command)
	}
	m.last++
	return m.Snapshot()
}

func (m *sequence) Snapshot() []byte { return strconv.AppendUint(nil, m.last, 10) }

func (m *sequence) Restore(snapshot []byte) error {
	last, err := strconv.ParseUint(string(snapshot), 10, 64)
	if err == nil {
		m.last = last
	}
	return err
}

// awaitHealth waits until a server has joined and caught up.
func awaitHealth(ctx context.Context, server *cluster.Server) {
	for server.Health() != nil {
		check(ctx.Err())
		time.Sleep(10 * time.Millisecond)
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
