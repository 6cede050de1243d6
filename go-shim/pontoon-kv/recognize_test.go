package main

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/go-shim/raft"
)

// program returns the reply to a command, and whether the connection stays open.
type program func(command string) (reply string, staysOpen bool)

func startProgram(t *testing.T, p program) string { return startProgramAt(t, "127.0.0.1:0", p) }

func startProgramAt(t *testing.T, at string, p program) string {
	listener, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go p.serve(conn)
		}
	}()
	return listener.Addr().String()
}

func (p program) serve(conn net.Conn) {
	defer conn.Close()
	requests := &connection{in: bufio.NewReader(conn), isAuthenticated: true}
	for args, err := requests.command(); err == nil; args, err = requests.command() {
		reply, staysOpen := p(string(bytes.Join(args, []byte(" "))))
		io.WriteString(conn, reply)
		if !staysOpen {
			return
		}
	}
}

// replying returns a program with these replies by command. The one for "" is the default.
func replying(replies map[string]string) program {
	return func(command string) (string, bool) {
		if reply, ok := replies[command]; ok {
			return reply + "\r\n", true
		}
		return replies[""] + "\r\n", true
	}
}

const unknownProbe = "-ERR unknown command 'PROBE', with args beginning with: "

func TestOtherProgramGetsNoPasswordAndNoCommand(t *testing.T) {
	for name, replies := range map[string]map[string]string{
		"agrees to everything":   {"": "+OK"},
		"rejects everything":     {"": "-ERR unknown command"},
		"always wants AUTH":      {"": "-NOAUTH Authentication required."},
		"always lacks a command": {"": unknownProbe},
		"Redis 7":                {"PROBE": unknownProbe, "": "-ERR unknown command 'ONCE', with args beginning with: "},
		"Redis with a password":  {"PROBE": "-NOAUTH Authentication required.", "": "-WRONGPASS invalid username-password pair"},
		"Redis at its limit":     {"": "-ERR max number of clients reached"},
		"redirects":              {"": "-MOVED 1 127.0.0.1:1"},
		"three numbers":          {"": "$5\r\n1 2 3"},
		"empty text":             {"": "$0\r\n"},
		"null":                   {"": "$-1"},
		"HTTP":                   {"": "HTTP/1.1 400 Bad Request\r\n"},
		"RESP3":                  {"": "%1\r\n+a\r\n+b"},
		"announces much":         {"": "$100000"},
	} {
		var hasLearned atomic.Bool
		at := startProgram(t, func(command string) (string, bool) {
			if strings.Contains(command, "secret") {
				hasLearned.Store(true)
			}
			return replying(replies)(command)
		})
		for _, a := range []access{{}, {password: "secret"}} {
			_, err := ask(at, a, "SET", "k", "secret")
			if !errors.Is(err, errOtherProgram) || !strings.Contains(err.Error(), at) || hasLearned.Load() {
				t.Errorf("%s: got %v; it has learned the secret: %v", name, err, hasLearned.Load())
			}
		}
	}
}

func TestRedisIsAnotherProgram(t *testing.T) {
	for _, password := range []string{"", "secret"} {
		at := free(t)
		host, port, _ := net.SplitHostPort(at)
		redis := exec.Command(tool(t, "redis-server"), "--bind", host, "--port", port, "--save", "", "--requirepass", password)
		if err := redis.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			redis.Process.Kill()
			redis.Wait()
		})
		connect(t, at)
		if _, err := ask(at, access{password: password}, "SET", "k", "v"); !errors.Is(err, errOtherProgram) {
			t.Errorf("with the password %q: got %v", password, err)
		}
	}
}

func TestServerIsRecognizedThroughAProxyThatRejectsProbe(t *testing.T) {
	for _, password := range []string{"", "secret"} {
		server := alone(t, password)
		for _, rejection := range []string{"-ERR unsupported command", `-ERR unknown command "PROBE"`} {
			proxy := startProgram(t, func(command string) (string, bool) {
				if command == "PROBE" {
					return rejection + "\r\n", true
				}
				return strings.TrimSpace(talk(t, server, command+"\r\n")) + "\r\n", true
			})
			conn, err := dial(proxy, access{password: password})
			if err != nil {
				t.Fatalf("%s, with the password %q: %v", rejection, password, err)
			}
			conn.Close()
		}
	}
}

func TestOtherProgramIsNotListed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	first, second, learner := c.all[0], c.all[1], c.all[2]
	c.lead(first)
	redis := replying(map[string]string{"PROBE": unknownProbe, "": "-ERR Protocol version is not an integer or out of range"})
	c.expect(first, "RAFT DEMOTE "+learner.proxy.address, "+OK")
	c.expect(learner, "CLUSTER NODES", "myself,slave,nofailover")
	killAll([]*process{first, second})
	startProgramAt(t, first.clients, redis)
	startProgramAt(t, second.clients, replying(map[string]string{"": "$999999999999999"}))
	c.expectSlots(learner, learner)
}

func TestClientsAreNotSentToARedisAtTheLeadersAddress(t *testing.T) {
	at := startProgram(t, replying(map[string]string{"": unknownProbe, "INFO server": "$22\r\n# Server\r\nexecutable:r"}))
	lone := newLoneServer(t, "")
	s := &server{node: lone.node, db: lone.db} // it fetches no view itself
	state := s.node.State()
	_, err := s.probe(at, nil)
	s.fetchedView.Store(&fetchedView{under: knownLeaderOf(state), otherRedis: otherRedisAt(at, nil, err)})
	got := s.rejection(nil, &raft.NotLeaderError{Known: true, Leader: state.Leader})
	if !strings.HasPrefix(string(got.data), "CLUSTERDOWN") || !strings.Contains(string(got.data), at) {
		t.Errorf("the redirect is %q", got.data)
	}
	for name, replies := range map[string]map[string]string{
		"adds TLS":      {"": "\x15\x03\x01"},
		"rejects PROBE": {"": unknownProbe, "INFO server": "$19\r\nredis_version:7.0.0"},
	} {
		proxy := startProgram(t, replying(replies))
		if _, err := s.probe(proxy, nil); otherRedisAt(proxy, nil, err) != nil {
			t.Errorf("a proxy that %s counts as a Redis: %v", name, err)
		}
	}
}
