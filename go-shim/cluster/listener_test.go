package cluster_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// branch is a part of a shared port. Its Close does not end Accept, and its Addr is whatever the program says.
type branch struct {
	net.Listener
	addr net.Addr
}

func (branch) Close() error     { return nil }
func (b branch) Addr() net.Addr { return b.addr }

// warnings counts the records of a logger that contain a text.
type warnings struct {
	text  string
	count atomic.Int32
}

func (w *warnings) Write(record []byte) (int, error) {
	if strings.Contains(string(record), w.text) {
		w.count.Add(1)
	}
	return len(record), nil
}

type unreadableList struct{ durableList }

func (*unreadableList) DurableIndex() (uint64, error) { return 0, syscall.EIO }

func TestCloseAndFailedOpenReleaseTheDirectoryOnASharedPort(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.start("b")
		port, err := s.network.Listen(address("a"))
		s.must(err)
		s.Cleanup(func() { port.Close() })
		config := cluster.Config{Dir: s.dir("a"), Address: address("a"), InsecurePlainText: true}
		config.Peers = []string{address("a"), address("b")}
		config.Configure = func(node *raft.Config, options *transport.Options) {
			node.Logger = slog.New(slog.NewTextHandler(s.Output(), nil))
			options.Listener = dialer.Listener{Listener: branch{Listener: port}, Dial: port.Dial}
		}
		for _, isFirst := range []bool{true, false} {
			_, err = cluster.Open(config, &unreadableList{})
			s.is(err, syscall.EIO, "")
			s.lists["a"] = &list{}
			s.servers["a"], err = cluster.Open(config, s.lists["a"])
			s.must(err)
			if isFirst {
				s.must(s.servers["a"].Init(s.ctx()))
			}
			s.write("a")
			s.settle("ab")
			s.must(s.servers["a"].Close())
		}
	})
}

func TestHealthReportsAListenerThatHasEnded(t *testing.T) {
	run(t, "a", func(s *site) {
		var listeners []net.Listener
		s.tuneTransport(func(options *transport.Options) { listeners = append(listeners, options.Listener) })
		s.create("a")
		s.peers = "x"
		s.start("x") // it has no cluster
		for _, listener := range listeners {
			listener.Close()
		}
		time.Sleep(time.Second)
		for _, host := range hosts("ax") {
			s.is(s.servers[host].Health(), net.ErrClosed, "the listener has ended")
		}
	})
}

// startAtIP starts a host as the member at an IP address, with a listener whose Addr is given and without a dialer.
func (s *site) startAtIP(host, member string, ips map[string]string, addr net.Addr) {
	s.edit = func(c *cluster.Config) {
		c.Address, c.Peers = ips[member], []string{ips["a"], ips["b"], ips["c"]}
		configure := c.Configure
		c.Configure = func(node *raft.Config, options *transport.Options) {
			configure(node, options)
			own := options.Listener.(dialer.Listener)
			route := strings.NewReplacer(ips["a"], address("a"), ips["b"], address("b"), ips["c"], address("c"))
			options.Listener = dialer.Listener{
				Listener: withAddr{own.Listener, addr},
				Dial: func(ctx context.Context, network, to string) (net.Conn, error) {
					return own.Dial(ctx, network, route.Replace(to))
				},
			}
		}
	}
	s.start(host)
}

type withAddr struct {
	net.Listener
	addr net.Addr
}

func (l withAddr) Addr() net.Addr { return l.addr }

func TestSuppliedListenerServesAndKeepsACopySilentWhateverItsAddr(t *testing.T) {
	for subnet, addr := range map[string]net.Addr{
		"198.51.100.": &net.TCPAddr{IP: net.ParseIP("198.51.100.3"), Port: 9}, // the address of the copied member
		"203.0.113.":  nil,
		"127.0.0.":    &net.UnixAddr{Name: "mux"},
		"192.0.2.":    &net.TCPAddr{Port: 80},
	} {
		ips := map[string]string{"a": subnet + "1:9", "b": subnet + "2:9", "c": subnet + "3:9"}
		run(t, "", func(s *site) {
			for _, host := range hosts("abc") {
				s.startAtIP(host, host, ips, addr)
			}
			s.must(s.servers["a"].Init(s.ctx()))
			s.write("c")
			s.crash("abc")
			s.copyDir("c", "x")
			s.startAtIP("x", "c", ips, addr)
			s.startAtIP("b", "b", ips, addr)
			if _, err := s.servers["x"].Propose(s.ctx(), []byte("lost")); err == nil {
				s.Fatalf("with the Addr %v, the copy has acknowledged a write", addr)
			}
			s.is(s.servers["x"].Health(), raft.ErrNoLeader, "leads to this machine")
			s.is(s.servers["x"].Health(), raft.ErrNoLeader, ips["a"]+" does not reply")
			s.startAtIP("c", "c", ips, addr)
			s.write("c")
		})
	}
}

func TestRestartedVoterSendsAsSoonAsTheLeaderHasReachedIt(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("c")
		s.down.Store("ac", true) // its port is served only after Open
		s.down.Store("bc", true)
		s.start("c")
		time.Sleep(20 * time.Millisecond)
		s.down.Delete("ac")
		s.down.Delete("bc")
		time.Sleep(250 * time.Millisecond)
		began := time.Now()
		s.write("c")
		if took := time.Since(began); took > 100*time.Millisecond {
			s.Errorf("its first write took %v", took)
		}
	})
}

func TestOnlyVoterWithASuppliedListenerLooksForItsOriginal(t *testing.T) {
	run(t, "a", func(s *site) {
		unreached := &warnings{text: "was not reached at its address"}
		s.edit = func(c *cluster.Config) {
			configure := c.Configure
			c.Address = address("a")
			c.Configure = func(node *raft.Config, options *transport.Options) {
				configure(node, options)
				node.Logger = slog.New(slog.NewTextHandler(unreached, nil))
			}
		}
		s.create("a")
		s.crash("a")
		s.copyDir("a", "x")
		s.start("a")
		s.is(s.open("x"), cluster.ErrWrongAddress, "another process already replies")
		s.crash("a")
		if unreached.count.Load() != 0 {
			s.Error("a server that is reached has warned")
		}

		s.down.Store("aa", true) // NAT without hairpinning
		s.start("a")
		s.write("a")
		if unreached.count.Load() != 1 {
			s.Errorf("behind NAT there are %d warnings", unreached.count.Load())
		}
	})
}

func TestPort0NeedsAListenerWithAnAddr(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		s.crash("a")
		s.peers = ""
		s.tuneTransport(func(options *transport.Options) { options.Listener = withAddr{Listener: options.Listener} })
		tune := s.edit
		s.edit = func(c *cluster.Config) {
			tune(c)
			c.Address = "a:0"
		}
		s.is(s.open("a"), cluster.ErrWrongAddress, "keeps port 7001")
		s.wipe("a")
		s.is(s.open("a"), raft.ErrConfig, "the listener has no Addr")
	})
}
