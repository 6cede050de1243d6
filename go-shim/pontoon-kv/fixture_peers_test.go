package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	raftcluster "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// fixtureDirs returns copies of a fixture's data directories. docs/reference/formats.md describes them.
func fixtureDirs(t *testing.T, name string) (dirs []string) {
	root := unpackFixture(t, name)
	numbered, _ := fs.Glob(os.DirFS(root), "[1-9]")
	if len(numbered) == 0 {
		return []string{root}
	}
	for _, number := range numbered {
		dirs = append(dirs, filepath.Join(root, number))
	}
	return dirs
}

// routes is a dialer that leads each stored address to a port of this test, because the stored port may be in use.
type routes map[string]string

func (r routes) DialContext(ctx context.Context, network, stored string) (net.Conn, error) {
	if r[stored] == "" {
		return nil, fmt.Errorf("no server runs at %s", stored)
	}
	return new(net.Dialer).DialContext(ctx, network, r[stored])
}

// storedMember is a server in this process that runs on a directory of a fixture.
type storedMember struct {
	*raftcluster.Server
	db *database
	id uint64 // before the start
}

// storedAddress returns the address for servers that a directory belongs to.
func (c *cluster) storedAddress(dir string) string {
	info, err := datadir.Dir(dir).Inspect()
	c.must(err)
	return address.Servers(info.Address)
}

// openAt starts a server in this process, with -listen own and the routes' stored addresses as -peers.
func (c *cluster) openAt(dir, own string, dialer routes) (storedMember, error) {
	peers := strings.Join(slices.Sorted(maps.Keys(dialer)), ",")
	o, err := parseOptions([]string{"-data", dir, "-insecure", "-listen", own, "-clients", free(c.T), "-peers", peers})
	c.must(err)
	c.must(o.check())
	listener, err := net.Listen("tcp", dialer[own])
	c.must(err)
	c.Cleanup(func() { listener.Close() })
	config := o.clusterConfig()
	applyFlags := config.Configure
	config.Configure = func(node *raft.Config, network *transport.Options) {
		applyFlags(node, network)
		network.Listener, network.Dialer = listener, dialer
	}
	m := storedMember{db: newDatabase()}
	m.Server, err = raftcluster.Open(config, m.db)
	return m, err
}

// openStored starts a server on each directory, at its stored address.
func (c *cluster) openStored(dirs []string) (members []storedMember) {
	dialer := routes{}
	for _, dir := range dirs {
		dialer[c.storedAddress(dir)] = free(c.T)
	}
	for _, dir := range dirs {
		id, err := datadir.Dir(dir).ID()
		c.must(err)
		m, err := c.openAt(dir, c.storedAddress(dir), dialer)
		c.must(err)
		c.Cleanup(func() { m.Close() })
		m.id = id
		members = append(members, m)
	}
	return members
}

// awaitLeader returns a server for the member that leads, once all members have stored their new client addresses.
func (c *cluster) awaitLeader(members []storedMember) (leader *server) {
	c.until("a leader knows all client addresses", func() bool {
		for _, m := range members {
			known, _ := m.Members()
			if m.State().Role == raft.Leader && strings.Count(fmt.Sprint(known), ","+loopback()+":") == len(members) {
				leader = newServer(m.Node, m.db, access{})
				return true
			}
		}
		return false
	})
	return leader
}

func TestEveryFixtureOpensWithPeersAndTakesAWrite(t *testing.T) {
	t.Parallel()
	// The value is the number of demoted members. The unfinished move is opened at its old addresses.
	for name, demoted := range map[string]int{
		"store1": 0, "store2": 0, "f46fc80-three": 0, "9c687ee": 0, "identity-extras": 0, "d70c5664": 0,
		"315f012f-joined": 1, "315f012f-moving": 0, "315f012f-peers": 0,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &cluster{T: t}
			members := c.openStored(fixtureDirs(t, name))
			leader := c.awaitLeader(members)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, m := range members {
				c.must(m.Read(ctx))
				m.db.mu.RLock()
				checkFixtureContent(t, fmt.Sprint("server ", m.id), m.db)
				m.db.mu.RUnlock()
			}
			c.until("the cluster has an ID", leader.hasClusterID)
			_, err := leader.execute(parseLines("MSET new write"))
			c.must(err)
			for _, m := range members {
				c.must(m.Read(ctx))
				m.db.mu.RLock()
				v, _ := m.db.get([]byte("new"))
				m.db.mu.RUnlock()
				known, _ := m.Members()
				learners := strings.Count(fmt.Sprintf("%+v", known), "Learner:true")
				if string(v.data) != "write" || m.State().ID != m.id || len(known) != len(members) || learners != demoted {
					t.Errorf("server %d has the ID %d, the value %q and the members %+v", m.id, m.State().ID, v.data, known)
				}
			}
		})
	}
}

// The missing member may still run the release that wrote the fixture, which would misread today's entries.
func TestClusterWithoutAnIDTakesNoWriteUntilItsMissingMemberIsRemoved(t *testing.T) {
	t.Parallel()
	c, dirs := &cluster{T: t}, fixtureDirs(t, "f46fc80-three")
	members, at := c.openStored(dirs[:2]), -1
	c.until("a healthy leader", func() bool {
		at = slices.IndexFunc(members, func(m storedMember) bool { return m.State().Role == raft.Leader && m.Health() == nil })
		return at >= 0
	})
	// Unlike newServer, this starts no goroutine that would dial the missing member's stored client address.
	leader := members[at]
	s := &server{node: leader.Node, db: leader.db, membership: leader.Server, health: leader.Health, located: make(chan struct{})}
	s.reads.do, s.writes.do, s.progress.savedAt = s.awaitCurrent, s.write, time.Now
	close(s.located)
	health := func() *httptest.ResponseRecorder {
		got := httptest.NewRecorder()
		s.statusHandler().ServeHTTP(got, httptest.NewRequest("GET", "/health", nil))
		return got
	}

	_, writeErr := s.execute(parseLines("SET new write"))
	for _, err := range []error{writeErr, s.resetClock(t.Context())} {
		if !errors.Is(err, errNoClusterID) {
			t.Fatalf("a write returned %v", err)
		}
	}
	if replies, err := s.execute(parseLines("GET counter")); err != nil || string(replies[0].data) != "42" {
		t.Errorf("a read returned %v, %v", replies, err)
	}
	if got := health(); got.Code != http.StatusServiceUnavailable || !strings.Contains(got.Body.String(), "RAFT MEMBERS") {
		t.Errorf("/health is %d %s", got.Code, got.Body)
	}
	manual.Expect(t, health().Body, "takes no writes until it has an ID", "Remove one only if it is lost for good")

	c.must(s.change(t.Context(), parseLines("REMOVE " + c.storedAddress(dirs[2]))[0]))
	c.until("/health passes", func() bool { return health().Code == http.StatusOK })
	_, err := s.execute(parseLines("SET new write"))
	c.must(err)
}

// These directories cannot open at the addresses where their servers now are.
func TestFixtureAtAnotherAddressOpensAfterTheAdvisedRecovery(t *testing.T) {
	t.Parallel()
	for name, advice := range map[string]string{
		"315f012f-wildcard": "no server can have the stored address",
		"315f012f-moving":   "start it at its own address",
		"store1":            "start it at its own address",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dirs := fixtureDirs(t, name)
			c := newIdleCluster(t)
			for _, dir := range dirs {
				c.add(os.Args[0]).folder = dir
			}
			c.listPeers(c.all)
			for _, p := range c.all {
				c.start(p)
				c.until("the directory is rejected", p.hasExited)
				if output := c.output(p); !strings.Contains(output, advice) {
					t.Fatalf("server %d exited with: %s", p.id, output)
				}
				manual.Expect(t, c.output(p), "To move the whole cluster", "wildcard", "recover **only the directory with the latest entry**")
			}
			latest := c.withLatestEntry(c.all)
			c.must(recoverCommand([]string{latest.folder}))
			for _, p := range c.all {
				if p != latest {
					p.folder = c.path("data", p.id)
				}
			}
			c.startAll(c.all)
			c.settleAll(c.all)
			for _, p := range c.all {
				// The fixtures' other two keys expire, so their presence depends on today's date.
				c.expect(p, "EXISTS plain empty binary\xff\x00 counter padding later", ":6")
				c.expect(p, "EXISTS deleted", ":0")
				c.expect(p, "GET plain", "value+appended")
				c.expect(p, "GET counter", "42")
			}
			c.expect(latest, "MSET new write", "+OK")
		})
	}
}

// withLatestEntry compares the directories of stopped servers by the output of check, as an operator does.
func (c *cluster) withLatestEntry(servers []*process) (latest *process) {
	var latestIndex, latestTerm uint64
	for _, p := range servers {
		report, err := runCheck(p.folder)
		c.must(err)
		var index, term uint64
		_, entry, _ := strings.Cut(report, "last entry ")
		_, err = fmt.Sscanf(entry, "%d of term %d", &index, &term)
		c.must(err)
		if term > latestTerm || (term == latestTerm && index > latestIndex) {
			latest, latestIndex, latestTerm = p, index, term
		}
	}
	return latest
}
