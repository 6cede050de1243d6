package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
)

// filter is a proxy that knows only some commands.
type filter struct {
	known  []string
	reply  string // to any other command
	closes bool   // after that reply
}

var guardCommands = []string{"AUTH", "CLUSTER", "INFO"}

var filters = map[string]filter{
	"rejects":            {guardCommands, "-ERR not allowed here\r\n", false},
	"rejects and closes": {guardCommands, "-ERR not allowed here\r\n", true},
	"closes":             {guardCommands, "", true},
	"ignores":            {guardCommands, "", false},
}

// start returns the address of the filter in front of a server.
func (f filter) start(t *testing.T, server string) string { return f.startAt(t, "127.0.0.1:0", server) }

func (f filter) startAt(t *testing.T, at, server string) string {
	listener, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go f.forward(conn, server)
		}
	}()
	return listener.Addr().String()
}

func (f filter) forward(client net.Conn, server string) {
	defer client.Close()
	backend, err := openRemote(timeout, server, nil)
	if err != nil {
		return
	}
	defer backend.Close()
	go io.Copy(client, backend.conn.Conn)
	requests := &connection{in: bufio.NewReader(client), isAuthenticated: true}
	for args, err := requests.command(); err == nil; args, err = requests.command() {
		if slices.Contains(f.known, string(args[0])) {
			backend.send(strings.Fields(string(bytes.Join(args, []byte(" ")))))
			continue
		}
		io.WriteString(client, f.reply)
		if f.closes {
			return
		}
	}
}

// passwordFlags returns the flags of a server with this password.
func (c *cluster) passwordFlags(password string) []string {
	if password == "" {
		return nil
	}
	file := filepath.Join(c.TempDir(), "password")
	c.must(os.WriteFile(file, []byte(password), 0o600))
	return []string{"-password-file", file}
}

// runningAlone returns a cluster of one server, which has this password.
func runningAlone(t *testing.T, password string) (*cluster, *process) {
	c := newCluster(t, 0)
	p := c.add(os.Args[0])
	p.flags = append(c.passwordFlags(password), "-bootstrap", "1="+p.address())
	c.start(p)
	c.awaitWrite(p, password)
	return c, p
}

func (c *cluster) awaitWrite(p *process, password string) {
	c.Helper()
	c.until("a write succeeds", func() bool { return askForOK(p.clients, access{password: password}, "SET", "stock", "9") == nil })
}

func (c *cluster) awaitOutput(p *process, parts ...string) {
	c.Helper()
	for _, part := range parts {
		c.until(fmt.Sprintf("server %d logs %q", p.id, part), func() bool { return strings.Contains(c.output(p), part) })
	}
}

// startListing starts an empty server whose -bootstrap lists it, and another server at a client address.
func (c *cluster) startListing(at, password string) *process {
	p := c.add(os.Args[0])
	p.flags = append(c.passwordFlags(password), "-bootstrap", fmt.Sprintf("1=%s %d=%s", address.Join(free(c.T), at), p.id, p.address()))
	c.start(p)
	return p
}

// startJoining starts an empty server whose -bootstrap lists only itself, and whose -join is a client address.
func (c *cluster) startJoining(at, password string) *process {
	p := c.add(os.Args[0])
	p.flags = append(c.passwordFlags(password), "-bootstrap", fmt.Sprintf("%d=%s", p.id, p.address()), "-join", at)
	c.start(p)
	return p
}

func TestBootstrapSeesAClusterBehindAProxyWithoutProbe(t *testing.T) {
	t.Parallel()
	for _, password := range []string{"", "sesame"} {
		c, running := runningAlone(t, password)
		for name, f := range filters {
			t.Logf("the proxy %s, and the password is %q", name, password)
			at := f.start(t, running.clients)
			listing, joining := c.startListing(at, password), c.startJoining(at, password)
			c.awaitOutput(listing, "ignoring -bootstrap, because the server at "+at)
			c.awaitOutput(joining, "ignoring -bootstrap, because a cluster already runs")
			killAll([]*process{listing, joining})
		}
	}
}

const failedCheck = "cannot check whether a cluster already runs"

func TestBootstrapLogsAFailedCheck(t *testing.T) {
	t.Parallel()
	c, running := runningAlone(t, "sesame")
	constant := func(reply string, staysOpen bool) string {
		return startProgram(t, func(string) (string, bool) { return reply, staysOpen })
	}
	for _, listed := range []struct{ at, password, cause string }{
		{running.clients, "barley", "WRONGPASS"},
		{running.clients, "", "NOAUTH"},
		{constant("\x15\x03\x03\x00\x02\x02\x46", false), "sesame", "the port uses TLS"},
		{constant("", false), "", "-clients-ca"},
		{constant("", true), "", "timeout"},
		{constant("-ERR no backend\r\n", true), "", "no backend"},
		{constant("220 mail ready\r\n", true), "", "not RESP2"},
	} {
		listing, joining := c.startListing(listed.at, listed.password), c.startJoining(listed.at, listed.password)
		for _, p := range []*process{listing, joining} {
			c.awaitOutput(p, failedCheck)
			_, line, _ := strings.Cut(c.output(p), failedCheck)
			line, _, _ = strings.Cut(line, "\n")
			if !strings.Contains(line, listed.at) || !strings.Contains(line, listed.cause) {
				t.Errorf("%+v: the log has %q", listed, line)
			}
		}
		killAll([]*process{listing, joining})
	}
}

// Server 1 finds the ports of the others closed, and server 3 finds a running cluster that has it.
func TestFirstBootstrapWorksBehindProxiesWithoutProbe(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 0)
	var list, public []string
	for i := range 3 {
		public = append(public, free(t))
		list = append(list, fmt.Sprintf("%d=%s", i+1, address.Join(c.add(os.Args[0]).proxy.address, public[i])))
	}
	for i, p := range c.all {
		c.start(p, "-bootstrap", strings.Join(list, " "), "-address", address.Join(p.proxy.address, public[i]))
		filters["rejects and closes"].startAt(t, public[i], p.clients)
		c.expect(p, "CLUSTER NODES", nodeName(3))
		if i > 0 {
			c.expect(p, "GET stock", "$")
		}
		if output := c.output(p); strings.Contains(output, failedCheck) || strings.Contains(output, "ignoring -bootstrap") {
			t.Errorf("server %d logs:\n%s", p.id, output)
		}
	}
}

func TestCheckWithholdsAPasswordThatCannotHelp(t *testing.T) {
	for _, reply := range []string{"$2\r\nhi\r\n", "SSH-2.0-server\r\n", ""} {
		var hasLearned atomic.Bool
		at := startProgram(t, func(command string) (string, bool) {
			hasLearned.CompareAndSwap(false, strings.Contains(command, "sesame"))
			return reply, reply != ""
		})
		if clusterAt(at, access{password: "sesame"}, timeout); hasLearned.Load() {
			t.Errorf("a program that replies %q has the password", reply)
		}
	}
}

func TestCopySeesItsOriginalBehindAProxyWithoutProbe(t *testing.T) {
	t.Parallel()
	_, original := runningAlone(t, "sesame")
	proxy := filters["rejects and closes"].start(t, original.clients)
	other := startProgram(t, replying(map[string]string{"": "-ERR no backend"}))
	for _, c := range []struct {
		at, password         string
		stillRuns, runsTwice bool
	}{
		{proxy, "sesame", true, true},
		{proxy, "barley", true, false},
		{other, "sesame", false, false},
	} {
		s, old := newLoneServer(t, c.password), raft.Member{ID: 1, Address: address.Join(original.listen, c.at)}
		if stillRuns, runsTwice := s.findOriginal(&options{id: 1}, old); stillRuns != c.stillRuns || runsTwice != c.runsTwice {
			t.Errorf("%+v: got %v and %v", c, stillRuns, runsTwice)
		}
		if err := s.checkNotRunning(old, alone(t, c.password)); (err != nil) != c.runsTwice {
			t.Errorf("%+v: a new address for the member gets %v", c, err)
		}
	}
}

func TestRedisWithAPasswordIsNotTheOriginalOfAMovedServer(t *testing.T) {
	redis := startProgram(t, replying(map[string]string{"": "-NOAUTH Authentication required.", "PROBE": "-ERR unknown command"}))
	own := startProgram(t, replying(nil))
	for _, listen := range []string{free(t), own} { // the second server has changed only its address for clients
		o, old := &options{id: 1, address: address.Join(own, free(t))}, raft.Member{ID: 1, Address: address.Join(listen, redis)}
		if stillRuns, _ := newLoneServer(t, "").findOriginal(o, old); stillRuns {
			t.Errorf("the server that was at %s seems to run", old.Address)
		}
	}
}

func TestCheckDoesNotQuoteThePassword(t *testing.T) {
	for _, password := range []string{"sesame", strings.Repeat("sesame", 30), "sesame\n# staging"} {
		for _, passesProbe := range []bool{false, true} {
			at := startProgram(t, func(command string) (string, bool) {
				if passesProbe && strings.HasPrefix(command, "PROBE") {
					return "+1 00000000000000ab 5\r\n", true
				}
				return fmt.Sprintf("-ERR unknown command %.128q\r\n", command), true
			})
			_, err := callUnrecognized(at, access{password: password}, timeout, "INFO")
			if !isRejection(err) || strings.Contains(err.Error(), "sesame") {
				t.Errorf("got %v", err)
			}
		}
	}
}

func TestCheckKeepsARejectionIfItsSecondAttemptFails(t *testing.T) {
	for _, rejection := range []string{"WRONGPASS invalid password", "ERR AUTH is not needed"} {
		at := startProgram(t, func(command string) (string, bool) {
			switch {
			case strings.HasPrefix(command, "PROBE"):
				return "+1 00000000000000ab 5\r\n", true
			case strings.HasPrefix(command, "AUTH"):
				return "-" + rejection + "\r\n", true
			}
			return "", false
		})
		if _, err := callUnrecognized(at, access{password: "sesame"}, timeout, "INFO"); !isRejection(err) {
			t.Errorf("after %q, got %v", rejection, err)
		}
	}
}

func TestCheckAsksAgainWithoutProbeAfterALostConnection(t *testing.T) {
	var commands atomic.Int32
	at := startProgram(t, func(command string) (string, bool) {
		if commands.Add(1) == 1 || command != "INFO" {
			return "", false
		}
		return "+OK\r\n", true
	})
	if _, err := callUnrecognized(at, access{password: "sesame"}, timeout, "INFO"); err != nil {
		t.Error(err)
	}
}

func TestCheckPassesAProxyThatClosesBeforeALogin(t *testing.T) {
	var hasLogin atomic.Bool
	at := startProgram(t, func(command string) (string, bool) {
		switch {
		case strings.HasPrefix(command, "PROBE"):
			return "+1 00000000000000ab 5\r\n", true
		case strings.HasPrefix(command, "AUTH"):
			hasLogin.Store(true)
		case !hasLogin.Load():
			return "", false
		}
		return "+OK\r\n", true
	})
	if _, err := callUnrecognized(at, access{password: "sesame"}, timeout, "INFO"); err != nil {
		t.Error(err)
	}
}

func TestSendNamesProbeIfAProxyDoesNotPassItOn(t *testing.T) {
	server := alone(t, "")
	for name, f := range filters {
		f.known = []string{"GET"}
		_, err := dialWithin(probeTimeout, f.start(t, server), access{})
		if text := fmt.Sprint(err); !strings.Contains(text, "PROBE") || !strings.Contains(text, "proxy") {
			t.Errorf("the proxy %s: got %v", name, err)
		}
	}
}
