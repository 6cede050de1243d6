package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFailedCommandNamesTheLikelyMistake(t *testing.T) {
	for _, c := range []struct{ password, reply, want string }{
		{"secret", "", "-clients address"},
		{"", "", "-clients address"},
		{"", "-NOAUTH Authentication required.\r\n", "-password-file"},
	} {
		listener, err := net.Listen("tcp", free(t))
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if conn, err := listener.Accept(); err == nil {
				conn.Read(make([]byte, 1024))
				io.WriteString(conn, c.reply)
				conn.Close()
			}
		}()
		if _, err := ask(listener.Addr().String(), access{password: c.password}, "RAFT", "INIT"); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
		listener.Close()
	}
}

func TestSendNamesALeaderThatRejectsThePassword(t *testing.T) {
	t.Parallel()
	s := newStatefulSet(t, false)
	s.scale(3)
	s.await(0, s.Liveness)
	if output, err := s.tool(0, "init"); err != nil {
		t.Fatal(output, err)
	}
	s.await(1, s.Readiness)
	s.await(2, s.Readiness)
	if output, err := s.tool(0, "send", "RAFT", "DEMOTE", s.at(2, 7001)); err != nil { // so that it never leads
		t.Fatal(output, err)
	}
	s.delete(2)
	s.must(os.WriteFile(filepath.Join(s.secret, "password"), []byte("changed"), 0o600))
	s.pods[2] = s.create(2)
	s.await(2, s.Readiness)
	output, err := s.tool(2, "send", "SET", "a", "1")
	if err == nil || !strings.Contains(output, "redirects to the leader") || !strings.Contains(output, "WRONGPASS") {
		t.Errorf("%v: %s", err, output)
	}
}
