package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

func bulkReply(text string) string { return fmt.Sprintf("$%d\r\n%s", len(text), text) }

// foreignRedis has a password of its own. It counts how often it gets PROBE, and the password "sesame".
type foreignRedis struct {
	at                string
	probes, passwords atomic.Int32
}

func startForeignRedis(t *testing.T, wrongPassword string) *foreignRedis {
	r := &foreignRedis{}
	r.at = startProgram(t, func(command string) (string, bool) {
		if command == "PROBE" {
			r.probes.Add(1)
		}
		if strings.Contains(command, "sesame") {
			r.passwords.Add(1)
		}
		if strings.HasPrefix(command, "AUTH") {
			return wrongPassword + "\r\n", true
		}
		return "-NOAUTH Authentication required.\r\n", true
	})
	return r
}

func TestBootstrapTakesNoOtherProgramForARunningCluster(t *testing.T) {
	t.Parallel()
	at := startProgram(t, replying(map[string]string{
		"":              "-ERR unknown command",
		"CLUSTER NODES": bulkReply(strings.Repeat("07c3", 10) + " 127.0.0.1:7000@17000 myself,master " + nodeName(0) + " 0 0 1 connected\n"),
		"INFO":          bulkReply("# Cluster\r\ncluster_enabled:1\r\ncluster_id:7a\r\n"),
	}))
	c := newCluster(t, 0)
	joining, listing := c.startJoining(at, ""), c.startListing(at, "")
	c.expect(listing, "CLUSTER NODES", nodeName(uint64(listing.id)))
	c.awaitWrite(joining, "")
	for _, p := range []*process{listing, joining} {
		if output := c.output(p); strings.Contains(output, "ignoring -bootstrap") {
			t.Errorf("server %d logs:\n%s", p.id, output)
		}
	}
}

func TestLeftoverJoinSendsNoPasswordToAnotherProgram(t *testing.T) {
	t.Parallel()
	redis := startForeignRedis(t, "-WRONGPASS invalid username-password pair")
	c, p := runningAlone(t, "sesame")
	killAll([]*process{p})
	p.flags = append(c.passwordFlags("sesame"), "-join", redis.at)
	c.start(p)
	c.until("the second check begins", func() bool { return redis.probes.Load() > 1 })

	log := &storage.Memory{}
	c.must(raft.Bootstrap(log, raft.Member{ID: 1, Address: "old:1,old:2"}))
	member, err := raft.New(raft.Config{ID: 1}, newDatabase(), log, new(transport.Network).Endpoint(1))
	c.must(err)
	defer member.Close()
	c.until("the member has a cluster ID", func() bool { return member.Identity().Cluster != 0 })
	s := &server{node: member, access: access{password: "sesame"}}
	if err := s.askToJoin(&options{id: 1, join: redis.at, address: "new:1,new:2"}); !strings.Contains(fmt.Sprint(err), "another program") {
		t.Errorf("a request to join gets %v", err)
	}
	if count := redis.passwords.Load(); count > 0 {
		t.Errorf("the other program got the password %d times", count)
	}
}

func TestIgnoredJoinIsReportedBehindAProxyWithoutProbe(t *testing.T) {
	t.Parallel()
	_, other := runningAlone(t, "")
	c, p := runningAlone(t, "sesame")
	killAll([]*process{p})
	p.flags = append(c.passwordFlags("sesame"), "-join", filters["rejects and closes"].start(t, other.clients))
	c.start(p)
	c.awaitOutput(p, "has not joined the other cluster")
}

func TestSearchForAnOriginalDoesNotRepeatARejectedPassword(t *testing.T) {
	t.Parallel()
	for _, rejection := range []string{"-WRONGPASS invalid username-password pair", "-ERR invalid password"} {
		for _, id := range []uint64{1, 2} {
			redis, s := startForeignRedis(t, rejection), newLoneServer(t, "sesame")
			o := &options{id: 1, members: []raft.Member{{ID: 2, Address: address.Join(free(t), free(t))}}}
			for range 3 {
				if stillRuns, _ := s.findOriginal(o, raft.Member{ID: id, Address: address.Join(free(t), redis.at)}); stillRuns {
					t.Errorf("after %q, server %d seems to run", rejection, id)
				}
			}
			if count := redis.passwords.Load(); count > 1 {
				t.Errorf("after %q, the search for server %d has sent the password %d times", rejection, id, count)
			}
		}
	}
}

// The proxy first has no server behind it. It may ask for the password, or also check it, without one.
func TestCopySeesAnOriginalThatStartsLaterBehindAProxy(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct{ asks, checks bool }{{false, false}, {true, false}, {true, true}} {
		var isUp, hasLogin atomic.Bool
		proxy := startProgram(t, func(command string) (string, bool) {
			switch {
			case command == "AUTH sesame" && (isUp.Load() || kind.checks):
				hasLogin.Store(true)
				return "+OK\r\n", true
			case command == "INFO" && (isUp.Load() || kind.asks) && !hasLogin.Swap(false):
				return "-NOAUTH Authentication required.\r\n", true
			case command == "INFO" && isUp.Load():
				return bulkReply("pontoon_id:1\r\n") + "\r\n", true
			}
			return "-ERR no backend\r\n", true
		})
		s, old := newLoneServer(t, "sesame"), raft.Member{ID: 1, Address: address.Join(free(t), proxy)}
		for _, want := range []bool{false, false, true, true} {
			isUp.Store(want)
			if _, runsTwice := s.findOriginal(&options{id: 1}, old); runsTwice != want {
				t.Errorf("proxy %+v: the original runs: %v; it is found: %v", kind, want, runsTwice)
			}
		}
	}
}
