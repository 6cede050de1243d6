package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/raft"
)

// sets returns a pipeline that writes count keys with values of 4 KiB.
func sets(count int) string {
	var pipeline strings.Builder
	for i := range count {
		pipeline.WriteString(pack("SET", fmt.Sprint("key", i), strings.Repeat("v", 4<<10)))
	}
	return pipeline.String()
}

// dialOverTCP connects to a server, with or without TLS.
func dialOverTCP(t *testing.T, s *server, isSecure bool) *session {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	var secure *tls.Config
	if isSecure {
		source := httptest.NewTLSServer(nil)
		source.Close()
		secure = source.TLS
		roots := source.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
		conn = tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1", DynamicRecordSizingDisabled: true})
	}
	t.Cleanup(func() { conn.Close() })
	go s.accept(listener, secure)
	conn.SetDeadline(time.Now().Add(time.Minute))
	return &session{t, conn, bufio.NewReader(conn)}
}

func TestPipelineIsExecutedAsFarAsItHasArrived(t *testing.T) {
	t.Parallel()
	s := newLoneServer(t, "")
	for _, isSecure := range []bool{false, true} {
		const count = 14 // more than three buffers
		client, pipeline := dialOverTCP(t, s, isSecure), sets(count)
		client.expect("SET a 1", "+OK")
		cut := len(pipeline) - 100
		io.WriteString(client, pipeline[:cut])
		for i := range count {
			if i == count-1 { // no reply has waited for the incomplete command
				io.WriteString(client, pipeline[cut:])
			}
			if reply := client.receive(); reply[0] != "+OK" {
				t.Fatalf("TLS %v: command %d: %q", isSecure, i, reply)
			}
		}
	}
}

// backlogOf returns a backlog that has the input.
func backlogOf(input string) (b backlog) {
	b.fill(strings.NewReader(input), len(input))
	return b
}

// receivePipeline serves input that has completely arrived, in parts of bufferSize as with TLS. It returns the replies.
func receivePipeline(s *server, input string) string {
	near, far := net.Pipe()
	near.Close()
	var replies strings.Builder
	c := &connection{server: s, raw: &duplex{Conn: far, backlog: backlogOf(input)}, isAuthenticated: true}
	c.socket = c.raw
	c.in, c.out = bufio.NewReaderSize(c, bufferSize), bufio.NewWriter(&replies)
	for args, err := c.command(); err == nil; args, err = c.command() {
		c.handle(args)
	}
	return replies.String()
}

// arrivedConn is a connection whose input has completely arrived.
type arrivedConn struct {
	net.Conn // a closed one, for the other methods
	in       io.Reader
	out      io.Writer
}

func (c arrivedConn) Read(b []byte) (int, error)  { return c.in.Read(b) }
func (c arrivedConn) Write(b []byte) (int, error) { return c.out.Write(b) }

func serveArrived(s *server, in io.Reader, out io.Writer) {
	near, far := net.Pipe()
	near.Close()
	s.serve(arrivedConn{far, in, out}, nil)
}

// servePipeline is receivePipeline for a client without TLS, whose parts grow to partBytes.
func servePipeline(s *server, input string) string {
	var replies strings.Builder
	serveArrived(s, strings.NewReader(input), &replies)
	return replies.String()
}

func TestPipelineExceedsTheMemoryLimitByAtMostOnePart(t *testing.T) {
	for _, limit := range []int64{testMemoryLimit, 3 << 20} {
		simulateServers(t, 1, 0, func(c simulated) {
			s, count := c.servers[c.Leader()], int(limit+1<<20)/(4<<10)
			s.maxMemory = limit
			replies := servePipeline(s, sets(count))
			if excess := s.db.size.Load() - limit; excess < 0 || excess > partBytes {
				c.Errorf("the size differs from the limit of %d by %d", limit, excess)
			}
			if got := strings.Count(replies, "+OK") + strings.Count(replies, oom); got != count {
				c.Errorf("%d replies to %d commands", got, count)
			}
		})
	}
}

func TestOnlyClientDoesNotWaitForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := together{do: func(group [][][]byte) ([]reply, error) {
			time.Sleep(time.Millisecond)
			return make([]reply, len(group)), nil
		}}
		began := time.Now()
		shared.execute(make([][][]byte, 60))
		shared.execute(make([][][]byte, 4))
		if took := time.Since(began); took != 2*time.Millisecond {
			t.Errorf("two rounds of 1 ms took %v", took)
		}
	})
}

func TestLengthAloneAllocatesLittle(t *testing.T) {
	c := &connection{in: bufio.NewReader(strings.NewReader(strings.Repeat("v", bufferSize)))}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := c.argument(valueMax, true)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > valueMax/2 {
		t.Errorf("%d bytes were allocated: %v", allocated, err)
	}
}

func TestOnlyAValueThatFillsItsEntryKeepsIt(t *testing.T) {
	set := [][]byte{[]byte("set"), []byte("k"), bytes.Repeat([]byte("v"), 1<<20)}
	for _, group := range [][][][]byte{{set}, {set, set}} {
		db, entry := newDatabase(), encode(1, guard{}, group)
		db.Apply(raft.Entry{Index: 1, Command: entry})
		stored := view{db, db.now}.bulk(set[1]).data
		isShared := &stored[len(stored)-1] == &entry[len(entry)-1]
		if !bytes.Equal(stored, set[2]) || isShared != (len(group) == 1) {
			t.Errorf("%d commands: %d bytes, shared: %v", len(group), len(stored), isShared)
		}
	}
}
