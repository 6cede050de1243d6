package main

import (
	"fmt"
	"io"
	"net"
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
