package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// alone starts a server without others, and returns its address for clients.
func alone(t *testing.T, password string) string { return aloneWithin(t, password, time.Hour) }

// newLoneServer returns the leader of a cluster of one, without a listener.
func newLoneServer(t *testing.T, password string) *server {
	db := newDatabase()
	node, err := raft.New(raft.Config{ID: 1, Voters: []uint64{1}}, db, &storage.Memory{}, new(transport.Network).Endpoint(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	for !node.State().HasLeader {
		time.Sleep(10 * time.Millisecond)
	}
	s := newServer(node, db, access{password: password})
	close(s.located)
	return s
}

func aloneWithin(t *testing.T, password string, idleTimeout time.Duration) string {
	s := newLoneServer(t, password)
	s.idleTimeout = idleTimeout
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go s.accept(listener, nil)
	return listener.Addr().String()
}

// talk sends a request, in parts, and returns all replies.
func talk(t *testing.T, at string, parts ...string) string {
	conn, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	for i, part := range parts {
		if i > 0 {
			time.Sleep(20 * time.Millisecond)
		}
		io.WriteString(conn, part)
	}
	conn.(*net.TCPConn).CloseWrite()
	replies, err := io.ReadAll(conn)
	if err != nil {
		t.Error(err)
	}
	return strings.ReplaceAll(string(replies), "\r\n", " ")
}

func TestProtocol(t *testing.T) {
	open, closed := alone(t, ""), alone(t, "secret")
	large := strings.Repeat("x", 1<<20)
	for _, step := range []struct {
		at    string
		parts []string
		want  string
	}{
		{open, []string{"SET t x PX 100499\r\n", "TTL t\r\nDEL t\r\n"}, "+OK :100 :1 "},
		{open, []string{"PING\r\n\r\n  \r\nset greeting \"hello world\"\n*2\r\n$3\r\nGET\r\n$8\r\ngreeting\r\n"}, "+PONG +OK $11 hello world "},
		{open, []string{"*2\r\n$4\r\nIN", "CR\r\n$1\r", "\nn\r\nINCR n\r\nDBSIZE\r\nINCR n\r\nQUIT\r\nINCR n\r\n"}, ":1 :2 :2 :3 +OK "},
		{open, []string{"*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$1048576\r\n", large + "\r\n*2\r\n$3\r\nGET\r\n$5\r\nlarge\r\n"}, "+OK $1048576 " + large + " "},
		{open, []string{"INCR n\r\n*1\r\n$9223372036854775807\r\n"}, ":4 -ERR Protocol error: invalid bulk length: " + string(errLargeArgument) + " "},
		{open, []string{"*9223372036854775807\r\n"}, `-ERR Protocol error: invalid multibulk length `},
		{open, []string{"*1\r\nPING\r\n"}, `-ERR Protocol error: expected '$', got 'P' `},
		{open, []string{"*1\r\n$2\r\nPING\r\n"}, "-ERR Protocol error: a string is longer than its length says "},
		{open, []string{"GET \"n\r\n"}, "-ERR Protocol error: unbalanced quotes in request "},
		{open, []string{strings.Repeat("PING ", 1000) + "\r\n"}, "-ERR Protocol error: a line exceeds the limit of 4 KiB "},
		{open, []string{"ONCE c 1 ONCE c 2 INCR n\r\n"}, "-ERR ONCE takes a client name of at most 4 KiB, a number, and a command on keys other than a script "},
		{open, []string{"RAFT\r\nRAFT ADD 4\r\n"}, strings.Repeat("-ERR syntax error: use RAFT MEMBERS, RAFT REMOVE id, RAFT DEMOTE address, RAFT LEADER address, RAFT ADD address address clients-address or RAFT CLOCK ", 2)},
		{open, []string{"CLIENT SETINFO LIB-NAME go\r\nCLIENT SETINFO lib-ver \"1 2\"\r\nCLIENT SETINFO x y\r\n"},
			"+OK -ERR lib-ver cannot contain spaces, newlines or special characters. -ERR Unrecognized option 'x' "},
		{open, []string{"CLIENT NO-EVICT on\r\nCLIENT NO-TOUCH off\r\nCLIENT REPLY ON\r\nCLIENT TRACKING off\r\nCLIENT UNPAUSE\r\nCONFIG RESETSTAT\r\n"}, strings.Repeat("+OK ", 6)},
		{open, []string{"CLIENT TRACKING on\r\nCLIENT NO-EVICT x\r\n"}, "-ERR CLIENT TRACKING ON is not supported -ERR syntax error "},
		{open, []string{"COMMAND DOCS fly\r\nCOMMAND GETKEYS ONCE c 1 MSET a 1 b 2\r\n"}, "*0 *2 $1 a $1 b "},
		{open, []string{"RAFT ADD 4 a b:1\r\n"}, `-ERR syntax error: "a" is not HOST:PORT: the port is missing `},
		{closed, []string{"INCR n\r\nAUTH guess\r\nAUTH secret\r\nINCR n\r\n"}, "-NOAUTH Authentication required. -WRONGPASS invalid username-password pair or user is disabled. +OK :1 "},
		{closed, []string{"*1\r\n$1048576\r\n"}, `-ERR Protocol error: a command before AUTH exceeds the limit of 16 KiB `},
	} {
		if got := talk(t, step.at, step.parts...); got != step.want {
			t.Errorf("%.99q: %.99q, not %.99q", step.parts, got, step.want)
		}
	}
}

func TestLaterServersHaveTheSameAuthority(t *testing.T) {
	folder := t.TempDir()
	var authorities []string
	for _, id := range []string{"a", "d"} {
		if err := certificates(folder, id); err != nil {
			t.Fatal(err)
		}
		authority, _ := os.ReadFile(filepath.Join(folder, id, "authority.crt"))
		authorities = append(authorities, string(authority))
	}
	if authorities[0] == "" || authorities[0] != authorities[1] {
		t.Errorf("authorities: %q", authorities)
	}
}
