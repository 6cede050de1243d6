package main

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft/rafttest"
)

func TestPipelinesDoNotTimeOutOnASlowLink(t *testing.T) {
	const count = 250
	for clients, rate := range map[int]int{1: 64 << 10, 4: 256 << 10} {
		simulate(t, 0, func(c simulated) {
			s, replies := c.servers[c.Leader()], make(chan string)
			c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond, BytesPerSecond: rate})
			for range clients {
				go func() { replies <- receivePipeline(s, sets(count)) }()
			}
			for range clients {
				if got := <-replies; got != strings.Repeat("+OK\r\n", count) {
					c.Errorf("%d clients at %d bytes/s: %.100q", clients, rate, strings.ReplaceAll(got, "+OK\r\n", ""))
				}
			}
		})
	}
}

// The client sends everything before it reads, so the server must read ahead as soon as it knows the client.
func TestPipelineMayBeginWithAuth(t *testing.T) {
	simulateServers(t, 1, 0, func(c simulated) {
		s := c.servers[c.Leader()]
		receivePipeline(s, sets(10))
		s.access.password = "secret"
		near, far := net.Pipe()
		defer near.Close()
		arrived := pack("AUTH", "secret") + sets(4) + strings.Repeat(pack("GET", "key0"), 10)
		conn := &connection{server: s, raw: &duplex{Conn: far, backlog: backlogOf(arrived)}}
		conn.socket = conn.raw
		conn.in, conn.out = bufio.NewReaderSize(conn, bufferSize), bufio.NewWriterSize(conn.raw, bufferSize)
		go func() {
			for args, err := conn.command(); err == nil; args, err = conn.command() {
				conn.handle(args)
			}
		}()
		near.SetDeadline(time.Now().Add(timeout))
		near.Read(make([]byte, 1<<10)) // what the socket's buffers would hold
		if _, err := io.WriteString(near, sets(4)); err != nil {
			c.Errorf("the server does not read the rest of the pipeline: %v", err)
		}
	})
}

func TestPipelineDoesNotTimeOutAfterALinkSlowsDown(t *testing.T) {
	const count = 250
	simulate(t, 0, func(c simulated) {
		s := c.servers[c.Leader()]
		receivePipeline(s, sets(count))
		c.Network.SetLinks(rafttest.Link{Delay: 5 * time.Millisecond, BytesPerSecond: 256 << 10})
		if got := receivePipeline(s, sets(count)); got != strings.Repeat("+OK\r\n", count) {
			c.Errorf("%.100q", strings.ReplaceAll(got, "+OK\r\n", ""))
		}
	})
}

func TestLaterCommandHasItsOwnTimeoutBesideIdleConnections(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		const idle, count = 100, 200
		follower := c.Leader().State().ID%3 + 1
		for range idle {
			c.socket(c.Nodes[follower])
		}
		c.Network.Isolate(follower, true)
		time.AfterFunc(timeout+time.Second/2, func() { c.Network.Isolate(follower, false) })
		socket, later := c.readOnlySocket(c.Nodes[follower]), time.After(timeout-time.Second)
		synctest.Wait()
		go func() {
			io.WriteString(socket, strings.Repeat(pack("EXISTS", strings.Repeat("k", 1000)), count))
			<-later
			io.WriteString(socket, pack("EXISTS", "later"))
		}()
		replies := bufio.NewScanner(socket)
		for range count + 1 {
			replies.Scan()
		}
		if got := replies.Text(); got != ":0" {
			c.Errorf("the later command got %q", got)
		}
	})
}
