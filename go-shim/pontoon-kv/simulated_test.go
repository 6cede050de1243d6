package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// simulated is a rafttest.Cluster whose three servers have Redis clients.
type simulated struct {
	*rafttest.Cluster
	servers map[*raft.Node]*server
}

// simulate runs a test in virtual time. If snapshots take any time, the log has a limit of about 100 KiB.
func simulate(t *testing.T, snapshotTime time.Duration, test func(c simulated)) {
	simulateServers(t, 3, snapshotTime, test)
}

// simulatedAddress has port 0, so that no server opens a real connection to it.
func simulatedAddress(id uint64) string { return fmt.Sprintf("server%d:0", id) }

func simulateServers(t *testing.T, count int, snapshotTime time.Duration, test func(c simulated)) {
	rafttest.Run(t, count, func(nodes *rafttest.Cluster) {
		c := simulated{nodes, map[*raft.Node]*server{}}
		var members []raft.Member
		for _, id := range c.Voters {
			members = append(members, raft.Member{ID: id, Address: address.Join(simulatedAddress(id), simulatedAddress(id))})
		}
		for _, store := range c.Stores {
			if err := raft.Bootstrap(store, members...); err != nil {
				c.Fatal(err)
			}
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			config.Voters, config.SnapshotDir = nil, c.TempDir()
			if snapshotTime > 0 {
				config.SnapshotBytes, config.MaxBacklogBytes = 8<<10, 64<<10
			}
			db := newDatabase()
			node, err := raft.New(config, slowSaver{db, snapshotTime}, c.Stores[config.ID], c.Network.Endpoint(config.ID))
			if err == nil {
				c.servers[node] = newServer(node, db, access{})
				close(c.servers[node].located)
			}
			return node, err
		}
		c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond})
		c.StartAll()
		for _, s := range c.servers {
			c.Until("a cluster ID", s.hasClusterID)
		}
		test(c)
	})
}

// halfClosingPipe shows the client the end of the replies immediately, as TCP does.
type halfClosingPipe struct{ net.Conn }

func (p halfClosingPipe) CloseWrite() error { return p.Close() }

func (c simulated) socket(node *raft.Node) net.Conn {
	near, far := net.Pipe()
	c.Cleanup(func() { near.Close() })
	go c.servers[node].serve(halfClosingPipe{far}, nil)
	return near
}

// readOnlySocket is a connection on which a follower serves reads.
func (c simulated) readOnlySocket(node *raft.Node) net.Conn {
	s := c.session(node)
	s.expect("READONLY", "+OK")
	return s.Conn
}

func (c simulated) connect(node *raft.Node) redis.Conn { return redis.NewConn(c.socket(node), 0, 0) }

// fillLog writes until the leader holds entries back, and returns while that write waits.
func (c simulated) fillLog(leader *raft.Node) {
	conn := c.connect(leader)
	go func() {
		for leader.Stats().Overloaded == 0 {
			conn.Do("SET", "filler", strings.Repeat("x", 4000))
		}
	}()
	c.Until("a full log", func() bool { return leader.Stats().Overloaded > 0 })
}

func TestKeysAgeWithTheClockAtTheLogLimit(t *testing.T) {
	simulate(t, 8*time.Second, func(c simulated) {
		leader := c.Leader()
		conn, began := c.connect(leader), time.Now()
		conn.Do("SET", "old", 1, "EX", 1000)
		c.fillLog(leader)
		for i := range 100 {
			go c.connect(leader).Do("SET", i, 1)
			time.Sleep(70 * time.Millisecond)
		}
		time.Sleep(timeout)
		left, err := redis.Int(conn.Do("PTTL", "old"))
		age := 1000*time.Second - time.Duration(left)*time.Millisecond
		if passed := time.Since(began); err != nil || age > passed+time.Millisecond {
			c.Errorf("the key has aged by %v in %v (%v)", age, passed, err)
		}
	})
}

func TestLifetimeStartsAfterTheWaitAtTheLogLimit(t *testing.T) {
	simulate(t, 8*time.Second, func(c simulated) {
		conn := c.connect(c.Leader())
		c.fillLog(c.Leader())
		conn.Do("SET", "lock", 1, "NX", "EX", 5)
		conn.Do("SET", "other", 1)
		if left, err := redis.Int(conn.Do("TTL", "lock")); left != 5 {
			c.Errorf("a new lock of 5 s has the TTL %d (%v)", left, err)
		}
	})
}

func TestPipelineWaitsOnceForAMajority(t *testing.T) {
	for name, unit := range map[string]string{
		"reads":          pack("GET", strings.Repeat("k", 1000)),
		"local commands": pack("PING") + pack("GET", "k"),
		"transactions":   pack("MULTI") + pack("GET", "k") + pack("EXEC"),
		"writes":         pack("SET", "k", strings.Repeat("v", 1000)) + pack("PING") + pack("GET", "k"),
	} {
		for after, role := range []string{"leader", "follower"} {
			t.Run(name+" on a "+role, func(t *testing.T) {
				simulate(t, 0, func(c simulated) {
					c.checkPipelineTimeout((c.Leader().State().ID+uint64(after)-1)%3+1, strings.Repeat(unit, 100))
				})
			})
		}
	}
}

func (c simulated) checkPipelineTimeout(id uint64, pipeline string) {
	c.Network.Isolate(id, true)
	socket, began := c.readOnlySocket(c.Nodes[id]), time.Now()
	go io.WriteString(socket, pipeline)
	replies := bufio.NewScanner(socket)
	for range strings.Count(pipeline, "*") {
		replies.Scan()
	}
	// A write on the leader first waits until that server steps down. No read waits behind a rejected write.
	took, hasWrites := time.Since(began), strings.Contains(pipeline, "SET")
	want, least := "-CLUSTERDOWN", timeout
	if hasWrites {
		want, least = "-TRYAGAIN", electionWait
	}
	if took < least || took >= 2*timeout || !strings.HasPrefix(replies.Text(), want) {
		c.Fatalf("the last reply is %q after %v", replies.Text(), took)
	}
	if hasWrites { // that connection is stopped
		socket = c.readOnlySocket(c.Nodes[id])
	}
	time.AfterFunc(time.Second, func() { c.Network.Isolate(id, false) })
	if _, err := redis.NewConn(socket, 0, 0).Do("GET", "k"); err != nil {
		c.Errorf("a later command does not wait for a leader: %v", err)
	}
}

func TestLongPipelineWaitsOnceAndIsNotBuffered(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		const commands = 4000
		id := c.Leader().State().ID%3 + 1
		c.Network.Isolate(id, true)
		socket, began := c.readOnlySocket(c.Nodes[id]), time.Now()
		sent := make(chan time.Duration, 1)
		go func() {
			io.WriteString(socket, strings.Repeat(pack("GET", strings.Repeat("k", 1000)), commands))
			sent <- time.Since(began)
		}()
		replies := bufio.NewScanner(socket)
		for range commands {
			replies.Scan()
		}
		if took := time.Since(began); took >= 2*timeout || !strings.HasPrefix(replies.Text(), "-CLUSTERDOWN") {
			c.Errorf("the last reply is %q after %v", replies.Text(), took)
		}
		if took := <-sent; took < timeout {
			c.Errorf("the server took 4 MB within %v, while the first command was waiting", took)
		}
		time.Sleep(pipelineGap) // the client pauses, in virtual time
		time.AfterFunc(time.Second, func() { c.Network.Isolate(id, false) })
		if _, err := redis.NewConn(socket, 0, 0).Do("GET", "k"); err != nil {
			c.Errorf("a command after the pipeline does not wait for a leader: %v", err)
		}
	})
}

// Many client libraries send the commands of all their callers on one connection.
func TestCommandThatArrivesLateBehindAnotherStillWaits(t *testing.T) {
	for _, delay := range []time.Duration{2 * time.Second, timeout - time.Millisecond} {
		simulate(t, 0, func(c simulated) {
			id := c.Leader().State().ID%3 + 1
			c.Network.Isolate(id, true)
			socket := c.readOnlySocket(c.Nodes[id])
			io.WriteString(socket, pack("EXISTS", "first"))
			time.AfterFunc(delay, func() { io.WriteString(socket, pack("EXISTS", "second")) })
			replies := bufio.NewScanner(socket)
			replies.Scan()
			time.Sleep(100 * time.Millisecond)
			c.Network.Isolate(id, false)
			if replies.Scan(); replies.Text() != ":0" {
				c.Errorf("a command that was sent %v after the first got %q", delay, replies.Text())
			}
		})
	}
}
