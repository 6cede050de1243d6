package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/transport"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a server, and returns the function that stops it.
func start(t *testing.T, listener net.Listener, config cluster.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := serve(ctx, listener, config); err != nil {
			t.Error(err)
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

// await sends a request until a starting server has replied with the wanted text.
func await(t *testing.T, method, url, body, want string) {
	t.Helper()
	var got []byte
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		request, _ := http.NewRequest(method, "http://"+url, strings.NewReader(body))
		if reply, err := http.DefaultClient.Do(request); err == nil {
			got, _ = io.ReadAll(reply.Body)
			reply.Body.Close()
		}
		if string(got) == want+"\n" {
			return
		}
	}
	t.Fatalf("%s %s: got %q, want %q", method, url, got, want)
}

func TestClusterOnOnePortReplacesADiskAndRejectsOutsiders(t *testing.T) {
	authority, err := transport.NewAuthority("test")
	must(t, err)
	certificates := t.TempDir()
	must(t, authority.WriteHost(certificates, "127.0.0.1"))
	var listeners []net.Listener
	var peers []string
	for range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		listeners, peers = append(listeners, listener), append(peers, listener.Addr().String())
	}
	kept, err := listeners[2].(*net.TCPListener).File() // holds the port during the restart
	must(t, err)
	defer kept.Close()
	var config cluster.Config
	var stop func()
	for i, listener := range listeners {
		config = cluster.Config{Dir: t.TempDir(), TLSDir: certificates, Address: peers[i], Peers: peers}
		stop = start(t, listener, config)
	}
	await(t, "POST", peers[0]+"/cluster/init", "", "initialized")
	await(t, "GET", peers[2]+"/cluster/health", "", "ok")
	await(t, "GET", peers[1]+"/cluster/health", "", "ok")
	await(t, "PUT", peers[2]+"/note", "<script>hello</script>", "ok")
	await(t, "PUT", peers[2]+"/note", "", "the note is empty")
	reply, err := http.Get("http://" + peers[0] + "/note")
	must(t, err)
	reply.Body.Close()
	if kind := reply.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/plain") {
		t.Errorf("the note has the type %q", kind)
	}
	for _, peer := range peers {
		await(t, "POST", peer+"/cluster/snapshot", "", "ok")
	}

	stop()
	must(t, os.RemoveAll(config.Dir))
	listener, err := net.FileListener(kept)
	must(t, err)
	await(t, "POST", peers[0]+"/cluster/remove?address="+peers[2], "", "removed")
	start(t, listener, config)
	await(t, "GET", peers[2]+"/note", "", "<script>hello</script>")

	conn, err := newRaftPort(nil).DialContext(context.Background(), "tcp", peers[0])
	must(t, err)
	defer conn.Close()
	_, err = bufio.NewReader(tls.Client(conn, &tls.Config{InsecureSkipVerify: true})).ReadByte()
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("a client without a certificate got %v", err)
	}
}

func TestUpgradeRejectsAnEndlessReply(t *testing.T) {
	ours, theirs := net.Pipe()
	sent := make(chan int)
	go func() {
		http.ReadRequest(bufio.NewReader(theirs))
		count, _ := io.WriteString(theirs, "HTTP/1.1 101 Switching Protocols\r\nPadding: "+strings.Repeat("x", 1<<20))
		theirs.Close()
		sent <- count
	}()
	err := upgrade(ours, "a:1")
	ours.Close()
	if count := <-sent; err == nil || count > replyBytesMax {
		t.Errorf("upgrade has read %d bytes, and returned %v", count, err)
	}
}
