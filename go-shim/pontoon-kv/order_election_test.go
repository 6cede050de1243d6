package main

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// duringElection calls send while a follower is about to become the leader, but does not know that yet.
func (c simulated) duringElection(send func(winner, loser *raft.Node)) {
	loser, winner := c.Leader(), c.someFollower()
	c.Network.SetLinks(rafttest.Link{Delay: 50 * time.Millisecond})
	go loser.TransferLeadership(c.Context(), winner.State().ID)
	c.Until("an election", func() bool { return winner.State().Role == raft.Candidate && !loser.State().HasLeader })
	send(winner, loser)
	c.Until("the new leader", func() bool { return winner.State().Role == raft.Leader })
}

func TestCommandWaitsForAnElection(t *testing.T) {
	for commands, want := range map[string]string{
		"INCR k": ":1", "EXISTS k": ":0", "EVAL return(1) 0": ":1", "WATCH k": "+OK", "MULTI; INCR k": "+QUEUED",
	} {
		simulate(t, 0, func(c simulated) {
			c.duringElection(func(winner, loser *raft.Node) {
				served, redirected := c.pipelineClient(winner), c.pipelineClient(loser)
				served.send(packAll(commands))
				redirected.send(packAll(commands))
				if got := served.receiveLast(commands); got != want {
					c.Errorf("%q on the winner got %q", commands, got)
				}
				if got := redirected.receiveLast(commands); !isMovedTo(got, winner) {
					c.Errorf("%q on the loser got %q", commands, got)
				}
			})
		})
	}
}

func TestWriteWaitsWhileALeaderTransfers(t *testing.T) {
	for _, isStopping := range []bool{false, true} {
		simulate(t, 0, func(c simulated) {
			leader, successor := c.Leader(), c.someFollower()
			c.servers[leader].isStopping.Store(isStopping)
			c.session(leader).expect("SET k 1", "+OK")
			time.Sleep(time.Second) // the leader learns that the successor has that write, so the transfer begins immediately
			go leader.TransferLeadership(c.Context(), successor.State().ID)
			synctest.Wait()
			got := c.pipelineClient(leader).lastReply("SET k 2")
			if isMovedTo(got, successor) == isStopping || strings.HasPrefix(got, "-TRYAGAIN ") != isStopping {
				c.Errorf("during a shutdown: %v: got %q", isStopping, got)
			}
		})
	}
}

// The client has timed out, and may have repeated the write, and sent later ones, on another connection.
func TestWaitingWriteOfAClientThatHasLeftIsNotExecuted(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		c.duringElection(func(winner, _ *raft.Node) {
			client := c.pipelineClient(winner)
			client.send(packAll("INCR k; PING; INCR k"))
			client.socket.Close()
		})
		time.Sleep(timeout)
		c.session(c.Leader()).expect("EXISTS k", ":0")
	})
}

func TestWriteThatOutwaitsAnElectionIsNeverExecuted(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node, began := c.isolateFollower(), time.Now()
		got := c.pipelineClient(node).lastReply("INCR k; PING; INCR k")
		if took := time.Since(began); !strings.HasPrefix(got, "-TRYAGAIN ") || took != electionWait {
			c.Errorf("got %q after %v", got, took)
		}
		c.Network.Isolate(node.State().ID, false)
		c.makeLeader(node)
		time.Sleep(timeout)
		c.session(node).expect("EXISTS k", ":0")
	})
}

// A server that replays its log names no leader. go-redis has four attempts, so each must wait on a new connection.
func TestStartingServerEndsAStoppedConnectionImmediately(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		starting := &server{node: node, db: newDatabase(), health: node.Health}
		near, far := net.Pipe()
		defer near.Close()
		go starting.serve(halfClosingPipe{far}, nil)
		(&session{c.T, near, bufio.NewReader(near)}).expect("SET k 1", "-TRYAGAIN")
		began := time.Now()
		if _, err := io.ReadAll(near); err != nil || time.Since(began) > 0 {
			c.Errorf("the connection has ended after %v: %v", time.Since(began), err)
		}
	})
}

func TestClientIsNotSentToALeaderThatHasJustFailed(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		failed, node := c.Leader(), c.someFollower()
		c.Crash(failed.State().ID)
		if got := c.pipelineClient(node).lastReply("SET k 1"); isMovedTo(got, failed) {
			c.Errorf("got %q", got)
		}
	})
}

// The server reads a client's further input for a second before it closes the socket. The client must not wait for that.
func TestClientWithTLSSeesTheEndImmediately(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	source.Close()
	roots := source.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		near, far := net.Pipe()
		defer near.Close()
		go c.servers[node].serve(far, source.TLS)
		conn := tls.Client(near, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"})
		(&session{c.T, conn, bufio.NewReader(conn)}).expect("SET k 1", "-MOVED")
		began := time.Now()
		if _, err := io.ReadAll(conn); err != nil || time.Since(began) != timeout {
			c.Errorf("the connection has ended after %v: %v", time.Since(began), err)
		}
	})
}
