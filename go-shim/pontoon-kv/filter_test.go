package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

// filter is a proxy that knows only some commands.
type filter struct {
	known  []string
	reply  string // to any other command
	closes bool   // after that reply
}

var knownCommands = []string{"AUTH", "CLUSTER", "INFO"}

var filters = map[string]filter{
	"rejects":            {knownCommands, "-ERR not allowed here\r\n", false},
	"rejects and closes": {knownCommands, "-ERR not allowed here\r\n", true},
	"closes":             {knownCommands, "", true},
	"ignores":            {knownCommands, "", false},
}

// start returns the address of the filter in front of a server.
func (f filter) start(t *testing.T, server string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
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

func TestClusterFormsBehindProxiesWithoutProbe(t *testing.T) {
	t.Parallel()
	c := newIdleCluster(t)
	c.listPeers([]*process{c.add(os.Args[0]), c.add(os.Args[0]), c.add(os.Args[0])})
	var public []string
	for _, p := range c.all {
		public = append(public, filters["rejects and closes"].start(t, p.clients))
		c.start(p, "-address", address.Join(p.proxy.address, public[p.id-1]))
	}
	c.initialize(c.all[0])
	c.settleAll(c.all)
	c.expect(c.all[0], "CLUSTER NODES", public...)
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
