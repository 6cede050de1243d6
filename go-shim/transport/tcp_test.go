package transport_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/transport"
)

// logBuffer collects the output of concurrent loggers.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// mirror answers a request with itself, and has one snapshot.
type mirror struct{ snapshot []byte }

func (e mirror) Handle(request []byte) ([]byte, error) {
	if len(request) == 0 {
		return nil, errors.New("empty")
	}
	return request, nil
}

func (e mirror) OpenSnapshot(name string, offset int64) (io.ReadCloser, error) {
	if name != "known" {
		return nil, errors.New("unknown")
	}
	return io.NopCloser(bytes.NewReader(e.snapshot[offset:])), nil
}

// An authority that was read from its folder signs for the same cluster.
func TestAuthorityIsKept(t *testing.T) {
	folder := t.TempDir()
	var servers []end
	for id := uint64(1); id <= 2; id++ {
		authority, err := transport.OpenAuthority(folder, "ours")
		if err != nil {
			t.Fatal(err)
		}
		own := filepath.Join(folder, fmt.Sprint(id))
		if err := authority.WriteServer(own, id); err != nil {
			t.Fatal(err)
		}
		config, err := transport.LoadTLS(own)
		if err != nil {
			t.Fatal(err)
		}
		servers = append(servers, listen(t, id, config, io.Discard))
	}
	servers[1].Serve(mirror{})
	servers[0].SetAddress(2, servers[1].Address())
	if _, err := request(servers[0], 2, []byte("x")); err != nil {
		t.Error(err)
	}
	key := filepath.Join(folder, "authority.key")
	if info, err := os.Stat(key); err != nil || info.Mode() != 0o600 {
		t.Errorf("the key: %v, %v", info, err)
	}
	os.Remove(key)
	if _, err := transport.OpenAuthority(folder, "ours"); err == nil {
		t.Error("an authority without its key is opened, or replaced")
	}
}

// certificates has the files of servers 1 to 3 of one cluster, and of server 1 of another.
func certificates(t *testing.T) func(name string) *tls.Config {
	folder := t.TempDir()
	for _, cluster := range []string{"ours", "theirs"} {
		authority, err := transport.NewAuthority(cluster)
		if err != nil {
			t.Fatal(err)
		}
		for id := uint64(1); id <= 3; id++ {
			if err := authority.WriteServer(filepath.Join(folder, fmt.Sprint(cluster, id)), id); err != nil {
				t.Fatal(err)
			}
		}
	}
	return func(name string) *tls.Config {
		config, err := transport.LoadTLS(filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
		return config
	}
}

// end is a server of group 1.
type end struct {
	*transport.TCP
	*transport.Group
}

func listen(t *testing.T, id uint64, config *tls.Config, logs io.Writer) end {
	server, err := transport.Listen(transport.Options{ID: id, Address: "127.0.0.1:0", PeerTLS: config, InsecurePlainText: config == nil, Logger: slog.New(slog.NewTextHandler(logs, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return end{server, server.Group(1)}
}

// ask sends a request and waits for the reply.
func request(from end, to uint64, body []byte) ([]byte, error) {
	type answer struct {
		reply []byte
		err   error
	}
	got := make(chan answer, 1)
	from.Send(to, body, func(reply []byte, err error) { got <- answer{reply, err} })
	a := <-got
	return a.reply, a.err
}

func TestRequestsAndSnapshotsTravel(t *testing.T) {
	config := certificates(t)
	for _, secure := range []bool{true, false} {
		of := func(id uint64) *tls.Config {
			if secure {
				return config(fmt.Sprint("ours", id))
			}
			return nil
		}
		one, two := listen(t, 1, of(1), io.Discard), listen(t, 2, of(2), io.Discard)
		snapshot := bytes.Repeat([]byte("0123456789abcdef"), 100_000)
		two.Serve(mirror{snapshot})
		if _, err := request(one, 2, []byte("x")); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("without an address: %v", err)
		}
		one.SetAddress(2, two.Address())
		var all sync.WaitGroup
		for i := range 300 {
			all.Go(func() {
				body := bytes.Repeat([]byte{byte(i), 1}, 1+i*i)
				if reply, err := request(one, 2, body); err != nil || !bytes.Equal(reply, body) {
					t.Errorf("request %d: %d bytes come back, %v", i, len(reply), err)
				}
			})
		}
		all.Wait()
		if _, err := request(one, 2, nil); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("a request that is refused: %v", err)
		}
		source, err := one.FetchSnapshot(context.Background(), 2, "known", 7)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(source); err != nil || !bytes.Equal(got, snapshot[7:]) {
			t.Errorf("%d of %d bytes of the snapshot, %v", len(got), len(snapshot)-7, err)
		}
		source.Close()
		if _, err := one.FetchSnapshot(context.Background(), 2, "other", 0); !errors.Is(err, transport.ErrNoSnapshot) {
			t.Errorf("a snapshot that is not there: %v", err)
		}
	}
}

func TestServersComeBackAndMove(t *testing.T) {
	one := listen(t, 1, nil, io.Discard)
	until := func(what string, condition func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("still not: %s", what)
			}
		}
	}
	reaches := func() bool { _, err := request(one, 2, []byte("x")); return err == nil }
	for range 3 {
		two := listen(t, 2, nil, io.Discard)
		two.Serve(mirror{})
		one.SetAddress(2, two.Address())
		until("reached", reaches)
		two.Close()
		until("unreachable", func() bool { return !reaches() })
	}
}

// named answers with its name.
type named string

func (n named) Handle([]byte) ([]byte, error) { return []byte(n), nil }

func (n named) OpenSnapshot(string, int64) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(n))), nil
}

// hung answers when its disk works again.
type hung struct {
	named
	works chan struct{}
}

func (h hung) Handle([]byte) ([]byte, error) {
	<-h.works
	return nil, nil
}

// A node whose disk hangs keeps no other node of its process from working.
func TestANodeHangsAlone(t *testing.T) {
	one, two := listen(t, 1, nil, io.Discard), listen(t, 2, nil, io.Discard)
	works := make(chan struct{})
	defer close(works)
	two.Serve(hung{"", works})
	other := two.TCP.Group(2)
	other.Serve(named("other"))
	one.SetAddress(2, two.Address())
	for range 500 {
		one.Send(2, []byte("x"), func([]byte, error) { <-works })
	}
	to := end{one.TCP, one.TCP.Group(2)}
	to.SetAddress(2, two.Address())
	to.Send(2, []byte("y"), func([]byte, error) { <-works })
	if reply, err := request(to, 2, []byte("z")); string(reply) != "other" {
		t.Errorf("%q, %v", reply, err)
	}
	lost := make(chan error, 1)
	one.Send(2, []byte("x"), func(_ []byte, err error) { lost <- err })
	go two.Close()
	select {
	case err := <-lost:
		if !errors.Is(err, transport.ErrUnreachable) {
			t.Error(err)
		}
	case <-time.After(5 * time.Second):
		t.Error("a connection breaks, and a node does not hear that its request is lost")
	}
}

// stuck is a server whose snapshot does not go on after this many bytes, until the test ends.
type stuck struct {
	named
	bytes int
	asked func()
	ends  chan struct{}
}

func (s stuck) OpenSnapshot(string, int64) (io.ReadCloser, error) {
	s.asked()
	return io.NopCloser(io.MultiReader(bytes.NewReader(make([]byte, s.bytes)), s)), nil
}

func (s stuck) Read([]byte) (int, error) {
	<-s.ends
	return 0, io.EOF
}

// A snapshot that does not go on keeps nobody who gives it up, or closes the transport.
func TestFetchingEnds(t *testing.T) {
	ends := make(chan struct{})
	one, two := listen(t, 1, nil, io.Discard), listen(t, 2, nil, io.Discard)
	defer close(ends)
	one.SetAddress(2, two.Address())
	ctx, cancel := context.WithCancel(context.Background())
	two.Serve(stuck{asked: cancel, ends: ends})
	if _, err := one.FetchSnapshot(ctx, 2, "any", 0); !errors.Is(err, net.ErrClosed) {
		t.Errorf("given up: %v", err)
	}
	two.Serve(stuck{bytes: 256 << 10, asked: func() {}, ends: ends})
	source, err := one.FetchSnapshot(context.Background(), 2, "any", 0)
	if err != nil {
		t.Fatal(err)
	}
	one.TCP.Close()
	if _, err := io.Copy(io.Discard, source); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	source.Close()
	if _, err := one.FetchSnapshot(context.Background(), 2, "any", 0); err == nil {
		t.Error("a snapshot is fetched after Close")
	}
}

// Nodes of several clusters share the connections of their processes.
func TestGroupsAreKeptApart(t *testing.T) {
	one, two := listen(t, 1, nil, io.Discard), listen(t, 2, nil, io.Discard)
	for group := uint64(1); group <= 3; group++ {
		at := one.TCP.Group(group)
		at.SetAddress(2, two.Address())
		name := fmt.Sprint("group ", group)
		if _, err := request(end{one.TCP, at}, 2, nil); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("%s answers before it is served: %v", name, err)
		}
		if _, err := at.FetchSnapshot(context.Background(), 2, "any", 0); !errors.Is(err, transport.ErrNoSnapshot) {
			t.Errorf("%s has a snapshot before it is served: %v", name, err)
		}
		two.TCP.Group(group).Serve(named(name))
		if reply, err := request(end{one.TCP, at}, 2, nil); err != nil || string(reply) != name {
			t.Errorf("%s answers %q, %v", name, reply, err)
		}
		source, err := at.FetchSnapshot(context.Background(), 2, "any", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(source); err != nil || string(got) != name {
			t.Errorf("%s has the snapshot %q, %v", name, got, err)
		}
		source.Close()
		if group > 1 { // the others still have the address
			at.SetAddress(2, "")
			if _, err := request(end{one.TCP, at}, 2, nil); !errors.Is(err, transport.ErrUnreachable) {
				t.Errorf("%s reaches a server without an address: %v", name, err)
			}
		}
	}
	two.TCP.Group(1).Serve(named("still there"))
	at := one.TCP.Group(1)
	at.SetAddress(2, two.Address())
	if reply, err := request(end{one.TCP, at}, 2, nil); err != nil || string(reply) != "still there" {
		t.Errorf("group 1 answers %q, %v", reply, err)
	}
}

// Whoever is not of the cluster reaches no peer.
func TestStrangersAreRefused(t *testing.T) {
	config := certificates(t)
	var logs logBuffer
	server := listen(t, 1, config("ours1"), &logs)
	server.Serve(mirror{})
	liar := config("ours2") // to itself, and the server sees another certificate
	liar.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &config("ours3").Certificates[0], nil
	}
	for name, stranger := range map[string]end{
		"another authority":        listen(t, 2, config("theirs2"), io.Discard),
		"plain text":               listen(t, 2, nil, io.Discard),
		"another server's name":    listen(t, 2, liar, io.Discard),
		"a server of another port": listen(t, 2, config("ours2"), io.Discard),
	} {
		to := uint64(1)
		if name == "a server of another port" {
			to = 3
		}
		stranger.SetAddress(to, server.Address())
		if reply, err := request(stranger, to, []byte("x")); err == nil {
			t.Errorf("%s gets %q", name, reply)
		}
	}
	conn, err := net.Dial("tcp", server.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write([]byte(strings.Repeat("GET / HTTP/1.1\r\n", 10)))
	if answer, _ := io.ReadAll(conn); bytes.Contains(answer, []byte("GET")) {
		t.Errorf("a browser gets %q", answer)
	}
	if !strings.Contains(logs.String(), "refused") {
		t.Errorf("the log says %q", logs.String())
	}
}

// Both ends of a refused connection say why.
func TestCertificatesThatDoNotFit(t *testing.T) {
	config := certificates(t)
	if _, err := transport.Listen(transport.Options{ID: 1, Address: "127.0.0.1:0", PeerTLS: config("ours2")}); !errors.Is(err, transport.ErrOptions) {
		t.Errorf("another server's certificate: %v", err)
	}
	var logs logBuffer
	one, two := listen(t, 1, config("ours1"), &logs), listen(t, 2, config("theirs2"), io.Discard)
	one.SetAddress(2, two.Address())
	if _, err := request(one, 2, []byte("x")); err == nil {
		t.Error("a server of another authority answers")
	}
	if !strings.Contains(logs.String(), "unknown authority") {
		t.Errorf("the log says %q", logs.String())
	}
}

func TestListenExplains(t *testing.T) {
	for _, options := range []transport.Options{{}, {PeerTLS: &tls.Config{}}, {PeerTLS: &tls.Config{}, InsecurePlainText: true},
		{TLSDir: "any", InsecurePlainText: true}, {TLSDir: "any", PeerTLS: &tls.Config{}}, {InsecurePlainText: true, ExpiryWarning: -1}} {
		if _, err := transport.Listen(options); !errors.Is(err, transport.ErrOptions) {
			t.Errorf("%+v: %v", options, err)
		}
	}
}
