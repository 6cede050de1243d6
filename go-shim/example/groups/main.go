// Groups runs a thousand Rafts in each of three processes. They share the syncs of one
// disk and the connections of one transport, so that a group costs little:
//
//	go run pontoon.dev/go-shim/example/groups -id 1 -bootstrap    once, and the same with 2 and 3
//	go run pontoon.dev/go-shim/example/groups -id 1               and the same with 2 and 3
//
// Each process prints every 5 s what its leaders have committed, and what it has used of a
// processor. With -every 1s each leader writes once a second.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// counter is a state machine that all groups share.
type counter struct{ applied atomic.Int64 }

func (c *counter) Apply(raft.Entry) any        { return c.applied.Add(1) }
func (c *counter) Restore(raft.Snapshot) error { return nil }

func main() {
	id := flag.Uint64("id", 1, "server ID: 1, 2 or 3")
	groups := flag.Uint64("groups", 1000, "number of Raft groups")
	every := flag.Duration("every", 0, "how often each leader writes a command; 0: never")
	bootstrap := flag.Bool("bootstrap", false, "prepare this server for new groups and exit; never use it after a lost disk")
	flag.Parse()
	slog.SetLogLoggerLevel(slog.LevelWarn) // every group logs its elections at level Info
	disk, err := storage.Open(fmt.Sprint("groups-", *id))
	check(err)
	founders := []raft.Member{{ID: 1, Address: "localhost:7101"}, {ID: 2, Address: "localhost:7102"}, {ID: 3, Address: "localhost:7103"}}
	if *bootstrap {
		for group := uint64(1); group <= *groups; group++ {
			check(raft.Bootstrap(disk.Group(group), founders...))
		}
		check(disk.Close())
		return
	}
	tcp, err := transport.Listen(transport.Options{ID: *id, Address: fmt.Sprint("localhost:", 7100+*id), InsecurePlainText: true})
	check(err)
	c := &counter{}
	for group := uint64(1); group <= *groups; group++ {
		link := tcp.Group(group)
		// Seldom heartbeats: of a thousand leaders somebody always speaks.
		node, err := raft.New(raft.Config{
			ID: *id, HeartbeatInterval: time.Second, ElectionTimeoutMin: 4 * time.Second, ElectionTimeoutMax: 8 * time.Second,
		}, c, disk.Group(group), link)
		check(err)
		link.Serve(node)
		if *every > 0 {
			go write(node, *every)
		}
	}
	for {
		before, used := c.applied.Load(), processor()
		time.Sleep(5 * time.Second)
		fmt.Printf("%d commands/s, %.1f %% of a CPU\n", (c.applied.Load()-before)/5, (processor()-used).Seconds()/5*100)
	}
}

func write(node *raft.Node, every time.Duration) {
	for {
		time.Sleep(every)
		node.Propose(context.Background(), make([]byte, 128)) // refused where it does not lead
	}
}

func processor() time.Duration {
	var used syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
