package raft_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// large is a state machine whose state has so many MiB, and is nowhere in memory.
type large struct {
	mib      int
	restored chan error
}

func (l *large) Apply(raft.Entry) any { return nil }

// fill makes a MiB of the state, from its number.
func fill(mib []byte, number int) {
	for i := 0; i < len(mib); i += 8 {
		binary.LittleEndian.PutUint64(mib[i:], uint64(number)*uint64(i+1))
	}
}

func (l *large) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) (err error) {
		mib := make([]byte, 1<<20)
		for i := 0; i < l.mib && err == nil; i++ {
			fill(mib, i)
			_, err = w.Write(mib)
		}
		return err
	}, nil
}

func (l *large) Restore(snapshot raft.Snapshot) error {
	got, want := make([]byte, 1<<20), make([]byte, 1<<20)
	var err error
	for i := 0; i < l.mib && err == nil; i++ {
		fill(want, i)
		if _, err = io.ReadFull(snapshot.State, got); err == nil && string(got) != string(want) {
			err = fmt.Errorf("MiB %d is another one", i)
		}
	}
	l.restored <- err
	return err
}

// memory is how much of this process is resident, and how much was at most since the
// last forgetPeak, in MiB. Only Linux tells: it is 0 elsewhere.
func memory() (now, peak int) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, 0
	}
	of := func(name string) int {
		_, rest, _ := strings.Cut(string(status), name)
		kib, _ := strconv.Atoi(strings.Fields(rest)[0])
		return kib >> 10
	}
	return of("VmRSS:"), of("VmHWM:")
}

func forgetPeak() { os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) }

// TestStateLargerThanMemory brings a large state to a server that joins two others: none of them takes
// memory for it, and the leader leads on. PONTOON_STATE_MIB=4096 makes it larger than 256 MiB.
func TestStateLargerThanMemory(t *testing.T) {
	const mostExtra = 64
	mib := 256
	fmt.Sscan(os.Getenv("PONTOON_STATE_MIB"), &mib)
	var tcps []*transport.TCP
	var members []raft.Member
	for id := uint64(1); id <= 3; id++ {
		tcp, err := transport.Listen(transport.Options{ID: id, Address: "127.0.0.1:0", InsecurePlainText: true})
		if err != nil {
			t.Fatal(err)
		}
		defer tcp.Close()
		tcps, members = append(tcps, tcp), append(members, raft.Member{ID: id, Address: tcp.Address()})
	}
	before, _ := memory()
	forgetPeak()
	start := func(id uint64, fsm raft.FSM) *raft.Node {
		link, store := tcps[id-1].Group(1), &storage.Memory{}
		if id < 3 {
			if err := raft.Bootstrap(store, members[:2]...); err != nil {
				t.Fatal(err)
			}
		}
		node, err := raft.New(raft.Config{ID: id, Join: id == 3, SnapshotDir: t.TempDir(), SnapshotBytes: 100_000}, fsm, store, link)
		if err != nil {
			t.Fatal(err)
		}
		link.Serve(node)
		return node
	}
	leader, other := start(1, &large{mib: mib}), start(2, &large{mib: mib})
	defer leader.Close()
	defer other.Close()
	for leader.State().Role != raft.Leader {
		if other.State().Role == raft.Leader {
			leader, other = other, leader
		}
		time.Sleep(time.Millisecond)
	}
	for range 150 { // more than SnapshotBytes
		if _, err := leader.Propose(context.Background(), make([]byte, 1000)); err != nil {
			t.Fatal(err)
		}
	}
	for leader.State().SnapshotIndex == 0 {
		time.Sleep(time.Millisecond)
	}
	term := leader.State().Term
	fresh := &large{mib, make(chan error, 1)}
	joins := start(3, fresh)
	defer joins.Close()
	if err := leader.AddServer(context.Background(), members[2]); err != nil {
		t.Fatal(err)
	}
	if err := <-fresh.restored; err != nil {
		t.Error(err)
	}
	if now := leader.State(); now.Term != term || now.Role != raft.Leader {
		t.Errorf("the leader of term %d is now %v in term %d", term, now.Role, now.Term)
	}
	if _, peak := memory(); peak-before > mostExtra {
		t.Errorf("a state of %d MiB takes %d MiB of memory", mib, peak-before)
	} else {
		t.Logf("a state of %d MiB takes %d MiB of memory", mib, peak-before)
	}
}
