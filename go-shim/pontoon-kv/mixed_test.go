package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// durableDatabase claims to be on disk, which holds as long as its node is not restarted.
type durableDatabase struct {
	*database
	index uint64
}

func (d *durableDatabase) DurableIndex() (uint64, error) { return d.index, nil }
func (d *durableDatabase) Sync(index uint64) error       { d.index = index; return nil }

// Two servers run a release, and the third is a node of this build that uses every newer feature.
func TestNewFeaturesBesideARelease(t *testing.T) {
	release := os.Getenv("PONTOON_RELEASE")
	if release == "" {
		t.Skip("set PONTOON_RELEASE, as .ci/test-upgrade does")
	} else if release != "f46fc80" && release != "9c687ee" {
		t.Skip("this release has all of these features")
	}
	c := newClusterOf(t, 3, buildRelease(t, release))
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	retry := func(f func() error) { // through starts and elections
		t.Helper()
		err := f()
		for ; err != nil && ctx.Err() == nil; err = f() {
			time.Sleep(redirectPause)
		}
		must(err)
	}
	send := func(p *process, args ...string) {
		t.Helper()
		retry(func() error { _, err := ask(p.clients, access{}, args...); return err })
	}
	isUnsupported := func(err error) error {
		if !errors.Is(err, raft.ErrUnsupported) || !strings.Contains(err.Error(), "upgrade server") {
			return fmt.Errorf("got %v, want ErrUnsupported", err)
		}
		return nil
	}
	old, third := c.all[0], c.all[2]
	send(old, "SET", "before", "1")
	third.kill() // the node below takes its place, with an empty storage
	tcp, err := transport.Listen(transport.Options{ID: 3, Address: third.listen, TLSDir: c.path("tls", 3)})
	must(err)
	defer tcp.Close()
	link := &network{Group: tcp.Group(1)}
	config := raft.Config{ID: 3, Join: true, ForwardProposals: true, SnapshotDir: t.TempDir(), SnapshotBytes: 500}
	node, err := raft.New(config, &durableDatabase{database: newDatabase()}, &storage.Memory{}, link)
	must(err)
	defer node.Close()
	link.Serve(node)

	self := raft.Member{ID: 3, Address: third.address()}
	must(isUnsupported(node.Join(ctx, self, raft.Member{ID: 1, Address: old.address()})))
	command := appendCommands([]byte{1}, [][][]byte{{[]byte("INCR"), []byte("count")}}) // version 1, at 1 ms
	retry(func() error {
		if node.State().Role == raft.Leader {
			node.TransferLeadership(ctx, 1)
		}
		_, err := node.Propose(ctx, command)
		if hint := new(raft.NotLeaderError); !errors.As(err, &hint) || !hint.Known {
			return fmt.Errorf("got %v, want the leader's ID", err)
		}
		return isUnsupported(err)
	})

	asLeader := func(f func() error) {
		t.Helper()
		retry(func() error {
			if node.State().Role != raft.Leader {
				ask(old.clients, access{}, "RAFT", "LEADER", "3")
			}
			return f()
		})
	}
	asLeader(func() error { return isUnsupported(node.SetMemberData(ctx, 3, "data")) })

	// Members that are down are not checked, so they must skip the data in the log and in a snapshot.
	asLeader(func() error { return node.DemoteServer(ctx, 1) })
	asLeader(func() error { return node.DemoteServer(ctx, 2) })
	killAll(c.all[:2])
	must(node.SetMemberData(ctx, 3, "in the snapshot"))
	for before := node.State().LastIndex; node.State().SnapshotIndex < before+50; {
		_, err := node.Propose(ctx, command)
		must(err)
	}
	index, err := node.TakeSnapshot(ctx)
	must(err)
	must(node.SetMemberData(ctx, 3, "in the log"))
	c.start(c.all[0])
	must(node.AddServer(ctx, raft.Member{ID: 1, Address: old.address()}))

	// The second one is announced a checkpoint first.
	for node.State().SnapshotIndex == index {
		_, err := node.Propose(ctx, command)
		must(err)
		time.Sleep(redirectPause)
	}
	c.start(c.all[1])
	retry(func() error { return node.AddServer(ctx, raft.Member{ID: 2, Address: c.all[1].address()}) })
	retry(func() error {
		if node.State().Role != raft.Leader {
			return nil
		}
		return node.TransferLeadership(ctx, 2)
	})
	send(c.all[1], "INCR", "before")
	must(node.Read(ctx))
	if members, _ := node.Members(); members[2] != (raft.Member{ID: 3, Address: self.Address, Data: "in the log"}) {
		t.Errorf("the members are %v", members)
	}
	if count, err := ask(c.all[1].clients, access{}, "GET", "count"); err != nil || len(count) < 2 {
		t.Errorf("the old server has counted %q: %v", count, err)
	}
}
