package main

import (
	"bufio"
	"context"
	"crypto/sha1"
	"fmt"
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

// isRedirect reports whether clients repeat a command after this reply. The simulated servers have no address for MOVED.
func isRedirect(line string) bool {
	return strings.HasPrefix(line, "-CLUSTERDOWN") || strings.HasPrefix(line, "-TRYAGAIN")
}

func (c simulated) someFollower() *raft.Node { return c.Nodes[c.Leader().State().ID%3+1] }

func (c simulated) makeLeader(node *raft.Node) {
	if err := c.Leader().TransferLeadership(context.Background(), node.State().ID); err != nil {
		c.Fatal(err)
	}
	c.Until("the new leader", func() bool { return node.State().Role == raft.Leader })
}

func TestNoCommandOvertakesARejectedWrite(t *testing.T) {
	writes := []string{"SET k 1", "INCR k", "MULTI; SET k 1; EXEC", "EVAL return(1) 0", "MULTI; EVAL return(1) 0; EXEC", "SET k 1; SET j 1"}
	later := []string{
		"EXISTS k", "PING; DBSIZE", "SCAN 0", "MULTI; EXISTS k; EXEC", "EVAL_RO return(1) 0", "WATCH k",
		"INCR k", "SET k 1", "SET k 1; EXISTS k", "SET k 2", "MULTI; SET k 2; EXEC", "SESSION",
	}
	for _, isLeaderLater := range []bool{false, true} {
		simulate(t, 0, func(c simulated) {
			for _, write := range writes {
				node, clients := c.someFollower(), map[string]pipelineClient{}
				for _, commands := range later {
					clients[commands] = c.pipelineClient(node)
					clients[commands].lastReply(write)
				}
				if isLeaderLater {
					c.makeLeader(node)
				}
				time.Sleep(timeout / 2)
				for commands, client := range clients {
					client.send(packAll(commands))
				}
				for commands, client := range clients {
					if got := client.receiveLast(commands); !isRedirect(got) && !strings.HasPrefix(got, "-EXECABORT") {
						c.Errorf("leader %v: %q behind %q got %q", isLeaderLater, commands, write, got)
					}
				}
			}
		})
	}
}

func TestFenceHoldsWhereverThePipelineIsSplit(t *testing.T) {
	pipeline := packAll("SET k 1; PING; EXISTS k")
	simulate(t, 0, func(c simulated) {
		for cut := 1; cut < len(pipeline); cut++ {
			client, pause := c.pipelineClient(c.someFollower()), 3*timeout
			if pipeline[cut] == '*' {
				pause = timeout - time.Millisecond
			}
			client.send(pipeline[:cut])
			time.Sleep(pause)
			client.send(pipeline[cut:])
			<-client.lines
			<-client.lines
			if got := <-client.lines; !isRedirect(got) {
				c.Errorf("with a pause after %q, the read got %q", pipeline[:cut], got)
			}
		}
	})
}

func TestTransactionThatFailsAtExecRaisesTheFence(t *testing.T) {
	for _, commands := range []string{"MULTI; SET k 1", "MULTI; EVAL return(1) 0"} {
		simulate(t, 0, func(c simulated) {
			client := c.pipelineClient(c.Leader())
			client.lastReply(commands)
			c.makeLeader(c.someFollower())
			if got := client.lastReply("EXEC; EXISTS k"); !isRedirect(got) {
				c.Errorf("the read behind %q got %q", commands, got)
			}
		})
	}
}

// go-redis repeats a command on the server that its reply names, and works on different servers concurrently.
func TestCommandsBehindARejectedWriteGetItsAdvice(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		write, read := [][]byte{[]byte("incr"), []byte("k")}, [][]byte{[]byte("get"), []byte("k")}
		for _, node := range c.Nodes {
			for cause, want := range map[error]string{raft.ErrOverloaded: "TRYAGAIN", &raft.NotLeaderError{}: "CLUSTERDOWN"} {
				conn := &connection{server: c.servers[node]}
				conn.noteFailure(cause, write)
				err := conn.checkFence()
				if got := conn.noteFailure(err, read).replyTo(read); err == nil || !strings.HasPrefix(string(got.data), want) {
					c.Errorf("behind %s, a read gets %q, %v", want, got.data, err)
				}
			}
		}
	})
}

func TestFollowerServesReadsOfOtherAndReusedConnections(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		reader, idle, busy := c.pipelineClient(node), c.pipelineClient(node), c.pipelineClient(node)
		idle.lastReply("SET k 1")
		busy.lastReply("SET k 1")
		if got := reader.lastReply("EXISTS k"); got != ":0" {
			c.Errorf("a connection without writes got %q", got)
		}
		for began := time.Now(); busy.lastReply("EXISTS k") != ":0"; time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > timeout+2*pipelineGap {
				c.Fatal("a connection that is never idle stays fenced")
			}
		}
		if got := idle.lastReply("EXISTS k"); got != ":0" {
			c.Errorf("a connection that was idle got %q", got)
		}
	})
}

func TestOnlyACommandThatMayWriteRaisesTheFence(t *testing.T) {
	const plain, noWrites = "return(1)", "#!lua flags=no-writes\nreturn(1)"
	sum := func(source string) string { return fmt.Sprintf("%X", sha1.Sum([]byte(source))) }
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		for _, source := range []string{plain, noWrites} {
			c.servers[node].scripts.cache.Load([]byte(source))
		}
		for command, mayWrite := range map[string]bool{
			pack("EVAL_RO", plain, "0"):                false,
			pack("EVALSHA_RO", sum("unknown"), "0"):    false,
			pack("EVAL", noWrites+"--not cached", "0"): false,
			pack("EVALSHA", sum(noWrites), "0"):        false,
			pack("WATCH", "k"):                         false,
			pack("EXISTS", "k"):                        false,
			pack("EVAL", "#!lua\n"+plain, "0"):         true,
			pack("EVALSHA", sum(plain), "0"):           true,
			pack("EVALSHA", sum("unknown"), "0"):       true,
			packAll("EVAL_RO return(1) 0; SET k 1"):    true,
		} {
			for _, commands := range []string{command, pack("MULTI") + command + pack("EXEC")} {
				client := c.pipelineClient(node)
				client.send(commands + pack("ECHO", "end"))
				for <-client.lines != "end" {
				}
				if got := client.lastReply("EXISTS k"); isRedirect(got) != mayWrite {
					c.Errorf("the read behind %q got %q", commands, got)
				}
			}
		}
	})
}

func TestFencedCommandDoesNotRepeatAnOldDiagnosis(t *testing.T) {
	for _, later := range []string{"EXISTS k", "MULTI; INCR k", "MULTI; EXISTS k; EXEC", "WATCH k"} {
		simulate(t, 0, func(c simulated) {
			client := c.pipelineClient(c.someFollower())
			if got := client.lastReply("INCR k"); !strings.HasPrefix(got, "-CLUSTERDOWN no leader is known") {
				c.Errorf("the write got %q", got)
			}
			if got := client.lastReply(later); !strings.HasPrefix(got, "-CLUSTERDOWN an earlier write") {
				c.Errorf("%q got %q", later, got)
			}
		})
	}
}

// If a connection breaks after some redirects, go-redis follows them, and concurrently sends the other commands elsewhere.
func TestHeldRepliesOfAPipelineArriveTogether(t *testing.T) {
	commands := strings.Repeat("SET k 1; ", 2000) + "EXISTS k"
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		client := c.pipelineClient(node)
		client.lastReply("SET k 1")
		c.makeLeader(node)
		client.send(packAll(commands))
		if early := len(client.lines); early > 0 {
			c.Errorf("%d replies arrived before the pause", early)
		}
		if got := client.receiveLast(commands); !isRedirect(got) {
			c.Errorf("the read got %q", got)
		}

		// A client may wait for its replies in the middle of a command, and that is not the end of its pipeline.
		node = c.someFollower()
		client = c.pipelineClient(node)
		client.lastReply("SET k 1")
		c.makeLeader(node)
		read := pack("EXISTS", "k")
		client.send(pack("SET", "k", "2") + read[:1])
		<-client.lines
		client.send(read[1:])
		if got := <-client.lines; !isRedirect(got) {
			c.Errorf("the read behind a pause within it got %q", got)
		}
	})
}

func TestNewLeaderServesAFencedConnection(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		node := c.someFollower()
		repeating, reused, shared := c.pipelineClient(node), c.pipelineClient(node), c.pipelineClient(node)
		for _, client := range []pipelineClient{repeating, reused, shared} {
			client.lastReply("SET k 1")
		}
		c.makeLeader(node)
		// The same write may be the rest of the pipeline, until the client has waited for a reply.
		const again = "SET k 1; EXISTS k"
		if first, second := repeating.lastReply(again), repeating.lastReply(again); !isRedirect(first) || second != ":1" {
			c.Errorf("the read behind the repeated write got %q, and then %q", first, second)
		}
		if first, second := reused.lastReply("INCR k"), reused.lastReply("INCR k"); !isRedirect(first) || second != ":2" {
			c.Errorf("another command got %q, and then %q", first, second)
		}
		for range 100 { // many callers share this connection, so it never pauses
			shared.send(pack("EXISTS", "k"))
			time.Sleep(pipelineGap / 10)
		}
		for line := range shared.lines { // the server closes it
			if !isRedirect(line) {
				c.Fatalf("a read got %q", line)
			}
		}
	})
}
