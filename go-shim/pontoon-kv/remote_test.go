package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
)

func TestFailedCommandNamesTheLikelyMistake(t *testing.T) {
	closing := startProgram(t, func(string) (string, bool) { return "", false })
	for _, c := range []struct{ at, password, want string }{
		{closing, "secret", "-clients address"},
		{closing, "", "-clients address"},
		{alone(t, "secret"), "", "-password-file"},
	} {
		if _, err := ask(c.at, access{password: c.password}, "RAFT", "INIT"); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// startImitator starts a program that passes for a server, and then sends one reply to every other command.
func startImitator(t *testing.T, reply string) string {
	return startProgram(t, func(command string) (string, bool) {
		switch command {
		case "PROBE":
			return string(text("1 00000000000000ab 5").resp2()), true
		case "READONLY":
			return "+OK\r\n", true
		}
		return reply, true
	})
}

func TestBadReplyOfAServerFailsEveryCommand(t *testing.T) {
	for _, reply := range []string{"$999999999999999\r\n", "*999999999999999\r\n", strings.Repeat("*1\r\n", 100), "+" + strings.Repeat("x", 2<<20), "%1\r\n"} {
		at := startImitator(t, reply)
		_, callErr := callOnce(at, access{}, timeout, "INFO")
		_, loginErr := dial(at, access{password: "secret"})
		for i, err := range []error{
			callErr, loginErr, sendCommand([]string{at, "GET", "k"}), initCommand([]string{at}), snapshotCommand([]string{at}),
			backupCommand([]string{at, filepath.Join(t.TempDir(), "backup")}),
		} {
			if !strings.Contains(fmt.Sprint(err), at+" sent an invalid reply") {
				t.Errorf("%.20q, command %d: got %v", reply, i, err)
			}
		}
	}
}

func TestCommandsNeedTheirOwnReply(t *testing.T) {
	at := startImitator(t, "+QUEUED\r\n")
	for name, err := range map[string]error{
		"init": initCommand([]string{at}), "snapshot": snapshotCommand([]string{at}), "backup": backupCommand([]string{at, filepath.Join(t.TempDir(), "backup")}),
	} {
		if !strings.Contains(fmt.Sprint(err), at) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestSendAsksForReadsOnAFollowerAndOutwaitsAnElection(t *testing.T) {
	commands, replies := make(chan string, 4), make(chan string, 4)
	for _, reply := range []string{"+OK", "-TRYAGAIN no leader is known", "-ERR a proxy rejects READONLY", ":7"} {
		replies <- reply + "\r\n"
	}
	at := startProgram(t, func(command string) (string, bool) {
		if command == "PROBE" {
			return string(text("1 00000000000000ab 5").resp2()), true
		}
		commands <- command
		return <-replies, true
	})
	if got, err := ask(at, access{}, "DBSIZE"); got != "7" {
		t.Fatalf("got %q: %v", got, err)
	}
	if first := <-commands; first != "READONLY" {
		t.Errorf("the first command is %s", first)
	}
}

func TestLongReplyIsCopiedButNotKept(t *testing.T) {
	at, value := alone(t, ""), strings.Repeat("v", valueMax)
	if err := askForOK(at, access{}, "SET", "k", value); err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	if err := askInto(&got, resp.Unlimited, at, access{}, []string{"MGET", "k", "none", "k"}); err != nil || got.String() != value+"\n\n"+value {
		t.Errorf("got %d bytes: %v", got.Len(), err)
	}
	if _, err := callOnce(at, access{}, timeout, "GET", "k"); !errors.Is(err, resp.ErrInvalid) {
		t.Errorf("a server would keep the value: %v", err)
	}
}

func TestReplyMayBeLateOrSlowButNotTrickle(t *testing.T) {
	const period = time.Minute
	for _, c := range []struct {
		name           string
		bytesPerPeriod int
		outputPause    time.Duration
		isComplete     bool
	}{
		{"slow link", 2 * paceBytes, 0, true},
		{"blocked output", 2 * paceBytes, 10 * period, true},
		{"trickle", paceBytes / 4, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() {
				defer far.Close()
				time.Sleep(time.Hour)
				for range 50 {
					if _, err := far.Write(make([]byte, c.bytesPerPeriod/10)); err != nil {
						return
					}
					time.Sleep(period / 10)
				}
			}()
			conn := &pacedConn{Conn: near}
			conn.expect(0, period)
			var err error
			for err == nil {
				_, err = conn.Read(make([]byte, paceBytes))
				time.Sleep(c.outputPause)
			}
			if (err == io.EOF) != c.isComplete {
				t.Errorf("%s: got %v", c.name, err)
			}
			near.Close()
			time.Sleep(period) // the sender stops
		})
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
