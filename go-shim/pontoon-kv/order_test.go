package main

import (
	"bufio"
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// pipelineClient sends commands without waiting for their replies.
type pipelineClient struct {
	socket net.Conn
	lines  chan string // of the replies; closed with the connection
}

func (c simulated) pipelineClient(node *raft.Node) pipelineClient {
	p := pipelineClient{c.socket(node), make(chan string, 10_000)}
	go func() {
		defer close(p.lines)
		for replies := bufio.NewScanner(p.socket); replies.Scan(); {
			p.lines <- replies.Text()
		}
	}()
	return p
}

// packAll encodes commands that are separated by semicolons.
func packAll(commands string) (encoded string) {
	for command := range strings.SplitSeq(commands, ";") {
		encoded += pack(strings.Fields(command)...)
	}
	return encoded
}

// send returns when the server has done what it can without waiting.
func (p pipelineClient) send(encoded string) {
	io.WriteString(p.socket, encoded)
	synctest.Wait()
}

// lastReply sends commands whose replies have one line each.
func (p pipelineClient) lastReply(commands string) string {
	p.send(packAll(commands))
	return p.receiveLast(commands)
}

func (p pipelineClient) receiveLast(commands string) (line string) {
	for range strings.SplitSeq(commands, ";") {
		line = <-p.lines
	}
	return line
}

// isEnded reports whether the server has closed the connection, and has sent nothing further.
func (p pipelineClient) isEnded() bool {
	synctest.Wait()
	select {
	case _, isOpen := <-p.lines:
		return !isOpen
	default:
		return false
	}
}

// isMovedTo reports whether a reply redirects to the server.
func isMovedTo(line string, node *raft.Node) bool {
	return strings.HasPrefix(line, "-MOVED ") && strings.HasSuffix(line, " "+simulatedAddress(node.State().ID))
}

func (c simulated) someFollower() *raft.Node { return c.Nodes[c.Leader().State().ID%3+1] }

func (c simulated) makeLeader(node *raft.Node) {
	if err := c.Leader().TransferLeadership(context.Background(), node.State().ID); err != nil {
		c.Fatal(err)
	}
	c.Until("the new leader", func() bool { return node.State().Role == raft.Leader })
}

// isolateFollower returns a follower that knows no leader.
func (c simulated) isolateFollower() *raft.Node {
	node := c.someFollower()
	c.Network.Isolate(node.State().ID, true)
	c.Until("the follower knows no leader", func() bool { return !node.State().HasLeader })
	return node
}

func (c simulated) demote(node *raft.Node) {
	id := node.State().ID
	if err := c.Leader().DemoteServer(context.Background(), id); err != nil {
		c.Fatal(err)
	}
	c.Until("the demotion", func() bool { return c.servers[node].member(id).Learner && node.State().Role != raft.Leader })
}

func TestVoterServesReadsOnlyAfterReadOnly(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		leader, follower := c.Leader(), c.someFollower()
		for _, read := range []string{"EXISTS k", "DBSIZE", "KEYS k", "MULTI; EXISTS k"} {
			for before, isServed := range map[string]bool{
				"PING": false, "READONLY": true, "READONLY; READWRITE": false, "READONLY; RESET": false,
				"GET k; READONLY": true, "SET k 1; READONLY": false, "GET k; SET k 1; READONLY": false,
			} {
				got := c.pipelineClient(follower).lastReply(before + "; " + read)
				if strings.HasPrefix(got, "-") == isServed || isMovedTo(got, leader) == isServed {
					c.Errorf("%q after %q got %q", read, before, got)
				}
			}
		}
		c.session(follower).expect("MULTI", "+OK", "PING", "+QUEUED", "EXEC", "*1 +PONG")
	})
}

func TestReadReplicaServesPlainClientsUntilItVotes(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		c.demote(node)
		c.session(c.Leader()).expect("SET k 1", "+OK")
		plain := c.session(node)
		plain.expect("GET k", "$1 1", "MULTI", "+OK", "GET k", "+QUEUED", "EXEC", "*1 $1 1")
		c.session(node).expect("SET k 2", "-MOVED", "PING", "+PONG", "GET k", "-MOVED")

		id := node.State().ID
		if err := c.Leader().AddServer(context.Background(), raft.Member{ID: id, Address: c.servers[node].member(id).Address}); err != nil {
			c.Fatal(err)
		}
		c.Until("the promotion", func() bool { return !c.servers[node].member(id).Learner })
		plain.expect("GET k", "-MOVED")
	})
}

// go-redis can send the reads of a pipeline to the former leader while it repeats the writes on the new one.
func TestDemotedLeaderRedirectsReads(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		former := c.Leader()
		c.session(former).expect("SET k 1", "+OK")
		c.demote(former)
		c.session(former).expect("GET k", "-MOVED")
	})
}

func TestNoCommandOvertakesARejectedOne(t *testing.T) {
	rejected := []string{
		"READONLY; SET k 1", "READONLY; INCR k", "READONLY; MULTI; SET k 1; EXEC", "READONLY; EVAL return(1) 0",
		"READONLY; MULTI; EVAL return(1) 0; EXEC", "READONLY; SET k 1; SET j 1", "READONLY; WATCH k", "GET k", "MULTI; GET k; EXEC",
	}
	later := []string{
		"EXISTS k", "PING; DBSIZE", "SCAN 0", "MULTI; EXISTS k", "EVAL_RO return(1) 0", "WATCH k", "ONCE name 1 INCR k",
		"INCR k", "SET k 1", "SET k 1; EXISTS k", "SET k 2", "MULTI; SET k 2", "SESSION", "RESET; EXISTS k",
	}
	for _, isLeaderLater := range []bool{false, true} {
		simulate(t, 0, func(c simulated) {
			for _, first := range rejected {
				leader, node, clients := c.Leader(), c.someFollower(), map[string]pipelineClient{}
				for _, commands := range later { // the unfinished command keeps the connection open
					clients[commands] = c.pipelineClient(node)
					clients[commands].send(packAll(first) + "*")
					clients[commands].receiveLast(first)
				}
				if isLeaderLater {
					c.makeLeader(node)
				}
				time.Sleep(2 * timeout)
				for commands, client := range clients {
					client.send(packAll(commands)[1:])
					if got := client.receiveLast(commands); !isMovedTo(got, leader) {
						c.Errorf("leader %v: %q behind %q got %q", isLeaderLater, commands, first, got)
					}
				}
			}
			c.session(c.Leader()).expect("DBSIZE", ":0")
		})
	}
}

func TestConnectionIsStoppedWhereverThePipelineIsSplit(t *testing.T) {
	const commands = "SET k 1; PING; EXISTS k"
	pipeline := packAll(commands)
	simulate(t, 0, func(c simulated) {
		for _, pause := range []time.Duration{timeout - time.Second, timeout + time.Second} {
			clients := map[int]pipelineClient{}
			for cut := range pipeline {
				clients[cut] = c.pipelineClient(c.someFollower())
				clients[cut].lastReply("READONLY")
				clients[cut].send(pipeline[:cut])
			}
			time.Sleep(pause)
			for cut, client := range clients {
				client.send(pipeline[cut:])
				got := client.receiveLast(commands)
				mustEnd := cut > 0 && pipeline[cut] == '*' && pause > timeout
				if isEnded := got == ""; isEnded != mustEnd || isMovedTo(got, c.Leader()) == mustEnd {
					c.Errorf("with a pause of %v after %q, the read got %q", pause, pipeline[:cut], got)
				}
			}
		}
	})
}

func TestTransactionThatFailsAtExecStopsTheConnection(t *testing.T) {
	for _, commands := range []string{"READONLY; MULTI; SET k 1", "READONLY; MULTI; EVAL return(1) 0"} {
		simulate(t, 0, func(c simulated) {
			client := c.pipelineClient(c.Leader())
			client.lastReply(commands)
			c.makeLeader(c.someFollower())
			if got := client.lastReply("EXEC; EXISTS k"); !isMovedTo(got, c.Leader()) {
				c.Errorf("the read behind %q got %q", commands, got)
			}
		})
	}
}

// A client would repeat a redirected transaction without its WATCH.
func TestWatchedTransactionIsAbortedAndNotRedirected(t *testing.T) {
	for _, command := range []string{"SET k 1", "EVAL return(1) 0", "GET k"} {
		simulate(t, 0, func(c simulated) {
			running, stopped := c.session(c.Leader()), c.session(c.Leader())
			running.expect("WATCH k", "+OK")
			stopped.expect("WATCH k", "+OK")
			c.makeLeader(c.someFollower())
			stopped.expect("SET j 1", "-MOVED")
			for _, s := range []*session{stopped, running} {
				s.expect("MULTI", "+OK", command, "+QUEUED", "EXEC", "*-1")
			}
		})
	}
}

// A client that follows a redirect, or reconnects, would run the transaction without its WATCH.
func TestConnectionThatWatchesKeysIsNeitherRedirectedNorEnded(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		former := c.Leader()
		reading, stopped := c.session(former), c.pipelineClient(former)
		reading.expect("WATCH k", "+OK")
		stopped.lastReply("WATCH k")
		c.makeLeader(c.someFollower())
		c.session(c.Leader()).expect("SET k 100", "+OK")
		reading.expect("GET k", "$3 100", "MULTI", "+OK", "SET k 101", "+QUEUED", "EXEC", "*-1", "GET k", "-MOVED")

		stopped.lastReply("SET j 1")
		c.makeLeader(former)
		time.Sleep(2 * timeout)
		if got := stopped.lastReply("MULTI; SET k 1; EXEC"); got != "*-1" {
			c.Errorf("EXEC got %q", got)
		}
		if got := stopped.lastReply("INCR k"); got != ":101" {
			c.Errorf("after the transaction, INCR got %q", got)
		}
	})
}

// A client that repeats its transaction from the start never reaches EXEC, because its WATCH is rejected.
func TestStoppedConnectionThatKeepsItsWatchResumesWithAFailedTransaction(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		former := c.Leader()
		client := c.pipelineClient(former)
		client.lastReply("WATCH k")
		c.makeLeader(c.someFollower())
		client.lastReply("SET j 1")
		began := time.Now()
		c.makeLeader(former)
		for got := client.lastReply("WATCH k"); got != "+OK"; got = client.lastReply("WATCH k") {
			if !strings.HasPrefix(got, "-MOVED") || time.Since(began) > timeout {
				c.Fatalf("after %v, WATCH gets %q", time.Since(began), got)
			}
			time.Sleep(time.Second)
		}
		if took := time.Since(began); took < timeout {
			c.Errorf("a command has overtaken the rejected one after %v", took)
		}
		if got := client.lastReply("MULTI; SET k 1; EXEC"); got != "*-1" {
			c.Errorf("EXEC got %q", got)
		}
		if got := client.lastReply("WATCH k; MULTI; SET k 2; EXEC"); got != "*1" {
			c.Errorf("the next EXEC got %q", got)
		}
	})
}

// A leader's advice is out of date at once, and with TLS or a slow client no read fills the buffer.
func TestLeaderEndsAStoppedConnectionOnlyAfterAPause(t *testing.T) {
	const gap = stopGrace / 2
	for sendsFor, wantEnd := range map[time.Duration]time.Duration{timeout / 2: timeout/2 + gap, 2 * timeout: timeout + gap} {
		simulate(t, 0, func(c simulated) {
			leader, hung := c.Leader(), c.someFollower().State().ID
			c.servers[leader].isStopping.Store(true) // so that the write does not wait for the transfer
			time.Sleep(time.Second)
			c.Network.Isolate(hung, true)
			go leader.TransferLeadership(c.Context(), hung)
			synctest.Wait()
			client := c.pipelineClient(leader)
			client.lastReply("INCR k")
			began := time.Now()
			for !client.isEnded() {
				if time.Since(began) < sendsFor && !strings.HasPrefix(client.lastReply("INCR k"), "-TRYAGAIN ") {
					c.Fatal("the write was not rejected")
				}
				time.Sleep(gap)
			}
			if took := time.Since(began); took != wantEnd {
				c.Errorf("the client sends for %v, and the connection has ended after %v", sendsFor, took)
			}
		})
	}
}

// ioredis repeats a pipeline only if its errors are equal, and redis-py keeps the order only after TRYAGAIN.
func TestCommandsBehindARejectedWriteGetItsAdvice(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		write, read := [][]byte{[]byte("incr"), []byte("k")}, [][]byte{[]byte("get"), []byte("k")}
		for _, node := range c.Nodes {
			for _, cause := range []error{raft.ErrOverloaded, &raft.NotLeaderError{}} {
				conn := &connection{server: c.servers[node], isReadOnly: true}
				want := string(conn.noteFailure(cause, write).replyTo(write).data)
				_, err := conn.attempt(func() (reply, error) { return replyOK, nil }, read)
				if got := string(conn.noteFailure(err, read).replyTo(read).data); err == nil || got != want || !strings.HasPrefix(got, "TRYAGAIN ") {
					c.Errorf("behind %q, a read gets %q, %v", want, got, err)
				}
			}
		}
	})
}

func TestOnlyACommandThatMayWriteStopsAReadOnlyConnection(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		for command, isStopped := range map[string]bool{
			"EVAL_RO return(1) 0": false, "EVALSHA_RO unknown 0": false, "EXISTS k": false,
			"EVAL return(1) 0": true, "EVALSHA unknown 0": true, "EVAL_RO return(1) 0; SET k 1": true,
		} {
			for _, commands := range []string{command, "MULTI; " + command + "; EXEC"} {
				client := c.pipelineClient(node)
				client.send(packAll("READONLY; " + commands + "; ECHO end"))
				for <-client.lines != "end" {
				}
				if got := client.lastReply("EXISTS k"); isMovedTo(got, c.Leader()) != isStopped {
					c.Errorf("the read behind %q got %q", commands, got)
				}
			}
		}
	})
}

func TestRedirectedConnectionsEndAfterTheTimeout(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		reader, idle, busy := c.pipelineClient(node), c.pipelineClient(node), c.pipelineClient(node)
		idle.lastReply("READONLY; SET k 1")
		busy.lastReply("READONLY; SET k 1")
		began := time.Now()
		if got := reader.lastReply("READONLY; EXISTS k"); got != ":0" {
			c.Errorf("a connection without writes got %q", got)
		}
		for time.Since(began) < 2*timeout && isMovedTo(busy.lastReply("EXISTS k"), c.Leader()) {
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(began); took != timeout || !busy.isEnded() || !idle.isEnded() {
			c.Errorf("after %v, the busy connection has ended: %v; the idle one: %v", took, busy.isEnded(), idle.isEnded())
		}
	})
}

func TestRedirectedConnectionsEndWithTheirLeader(t *testing.T) {
	for name, change := range map[string]func(c simulated, node *raft.Node){
		"this server leads": simulated.makeLeader,
		"another leads":     func(c simulated, node *raft.Node) { c.makeLeader(c.Nodes[node.State().ID%3+1]) },
		"none leads":        func(c simulated, _ *raft.Node) { c.isolateFollower() },
	} {
		simulate(t, 0, func(c simulated) {
			node := c.someFollower()
			idle, shared := c.pipelineClient(node), c.pipelineClient(node)
			idle.lastReply("SET k 1")
			shared.lastReply("SET k 1")
			go func() { // many callers share this connection, so it never pauses
				for _, err := shared.socket.Write(nil); err == nil; _, err = io.WriteString(shared.socket, pack("INCR", "k")) {
					time.Sleep(time.Millisecond)
				}
			}()
			time.Sleep(stopGrace)
			leader := c.Leader()
			change(c, node)
			c.Until("the news", func() bool { return node.State().Leader != leader.State().ID })
			if !idle.isEnded() {
				c.Errorf("%s: the idle connection is open", name)
			}
			for len(shared.lines) > 0 {
				if line := <-shared.lines; !isMovedTo(line, leader) {
					c.Fatalf("%s: a write got %q", name, line)
				}
			}
			if !shared.isEnded() {
				c.Errorf("%s: the shared connection is open", name)
			}
		})
	}
}

func TestConnectionWithoutALeaderEndsWithTheOutageOrALaterCommand(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.isolateFollower()
		idle, retrying := c.pipelineClient(node), c.pipelineClient(node)
		for _, client := range []pipelineClient{idle, retrying, retrying} {
			if got := client.lastReply("INCR k"); !strings.HasPrefix(got, "-TRYAGAIN no leader is known") {
				c.Errorf("the write got %q", got)
			}
		}
		time.Sleep(electionWait)
		if retrying.isEnded() || retrying.lastReply("INCR k") != "" || idle.isEnded() {
			c.Error("exactly the connection with a later command must end")
		}
		c.Network.Isolate(node.State().ID, false)
		c.Until("a leader", func() bool { return node.State().HasLeader })
		if !idle.isEnded() {
			c.Error("the connection would repeat an old diagnosis")
		}
		c.session(c.Leader()).expect("EXISTS k", ":0")
	})
}

// A client that misses a reply repeats the whole pipeline, including the writes that were executed.
func TestStoppedConnectionRepliesToItsWholePipeline(t *testing.T) {
	const count = 9000
	simulate(t, 0, func(c simulated) {
		leader := c.Leader()
		node, command := c.someFollower(), pack("INCR", "eleven-long") // 32 bytes
		client := c.pipelineClient(node)
		client.send(command + "*")
		<-client.lines
		c.makeLeader(node)
		time.Sleep(timeout)
		client.send(pack("INCR", "twelve-bytes")[1:] + strings.Repeat(command, count-1)) // each full buffer ends with a command
		replies := 0
		for line := range client.lines {
			if isMovedTo(line, leader) {
				replies++
			}
		}
		if replies != count {
			c.Errorf("%d of %d commands were redirected", replies, count)
		}
	})
}
