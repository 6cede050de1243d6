package slow

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pontoon.dev/go-shim/internal/test/simlog"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// nodes are hosts that run a raft.Node.
type nodes struct {
	*world
	network *rafttest.Network
	logs    [newcomer + 1]raft.Storage
	started [newcomer + 1]*raft.Node
	cleanUp func(func())
}

func init() { simlog.UseTinySegments() }

// newLog returns an empty log for the host that has this directory.
func (n *nodes) newLog(dir string) raft.Storage {
	disk, err := storage.Open(filepath.Join(dir, "log"))
	n.must(err)
	n.cleanUp(func() { disk.Close() }) // it fails if the directory was wiped
	return disk.Group(1)
}

func newNodes(w *world, c *rafttest.Cluster) hosts {
	n := &nodes{world: w, network: c.Network, cleanUp: c.Cleanup}
	n.network.SetLinks(rafttest.Link{Delay: time.Millisecond})
	for host := range newcomer {
		n.wipe(host + 1)
	}
	return n
}

func member(host uint64) raft.Member { return raft.Member{ID: host, Address: rafttest.Address(host)} }

func (n *nodes) wipe(host uint64) {
	n.must(os.RemoveAll(filepath.Join(n.root, rafttest.Address(host))))
	n.logs[host] = n.newLog(filepath.Join(n.root, rafttest.Address(host)))
	if host != newcomer && n.started[host] == nil {
		n.must(raft.Bootstrap(n.logs[host], member(leader), member(follower), member(bystander)))
	}
}

func (n *nodes) start(host uint64, fsm raft.Saver) *raft.Node {
	config := raft.Config{ID: host, Join: true, AcceptJoins: true, SnapshotDir: filepath.Join(n.root, rafttest.Address(host))}
	n.configure(host, &config)
	node, err := raft.New(config, fsm, newSlowLog(n.logs[host], fsm), n.network.AddressedEndpoint(host))
	n.must(err)
	n.network.Attach(host, node)
	n.started[host] = node
	return node
}

func (n *nodes) create() {
	n.must(n.until(func() bool { return n.health() == nil && n.leader().Identity().Cluster != 0 }))
	if head := n.leader(); head != n.node(leader) {
		n.must(head.TransferLeadership(n.ctx, leader))
	}
	time.Sleep(time.Second)
}

func (n *nodes) release(host uint64) {
	n.network.Attach(host, nil)
	n.must(n.started[host].Close())
}

func (n *nodes) cut(isDown func(from, to uint64) bool) {
	n.network.Filter(func(from, to uint64, _ []byte) bool { return !isDown(from, to) })
}

// clientCalls are the calls that leave the cluster as it is, on one host.
func clientCalls(role string, host uint64) []call {
	on := func(name string, run func(*world, *raft.Node) error) call {
		return call{name + " on the " + role, []uint64{host}, func(w *world) error {
			return w.retry(func() error { return run(w, w.node(host)) })
		}}
	}
	return []call{
		on("Read", func(w *world, node *raft.Node) error { return node.Read(w.ctx) }),
		on("WaitApplied", func(w *world, node *raft.Node) error {
			return node.WaitApplied(w.ctx, w.node(leader).State().CommitIndex)
		}),
		on("TakeSnapshot", func(w *world, node *raft.Node) error { _, err := node.TakeSnapshot(w.ctx); return err }),
		on("Backup", func(w *world, node *raft.Node) error { _, err := node.Backup(w.ctx, io.Discard); return err }),
	}
}

func (w *world) propose(ctx context.Context, node *raft.Node) error {
	_, err := node.Propose(ctx, command(8))
	return err
}

func (w *world) proposeAll(node *raft.Node) error {
	_, errs := node.ProposeAll(w.ctx, [][]byte{command(8), command(8)})
	return errors.Join(errs...)
}

// serve is a client that tries each new leader. It needs only a majority.
func (w *world) serve() error {
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	var tried *raft.Node
	return w.until(func() bool {
		if node := w.leader(); node != nil && node != tried {
			tried = node
			w.tasks.Go(func() {
				if w.retry(func() error { return cmp.Or(ctx.Err(), w.propose(ctx, node)) }) == nil {
					cancel()
				}
			})
		}
		return ctx.Err() != nil
	})
}

func (w *world) proposeAtLeader() error {
	return w.atLeader(func(node *raft.Node) error { return w.propose(w.ctx, node) })
}

func (w *world) proposeAtFollower() error {
	return w.retry(func() error { return w.propose(w.ctx, w.node(follower)) })
}

// catchUp waits until a new server has applied a later command too. Otherwise the order of goroutines
// would decide whether its first snapshot counts toward the time.
func (w *world) catchUp(host uint64) error {
	err := w.node(host).Read(w.ctx)
	w.write(1, 8, w.timeout()/2)
	time.Sleep(w.timeout() / 4)
	return errors.Join(err, w.node(host).Read(w.ctx))
}

// shutDown stops a server. A successor is not required of a leader whose peers are silent.
func (w *world) shutDown(host uint64, shutdown func(context.Context) error) error {
	err := shutdown(w.ctx)
	if w.kill(host); w.part == "disk" && errors.Is(err, raft.ErrNotTransferred) {
		return nil
	}
	return err
}

// change is an operation that makes one call at the leader.
func change(name string, subject uint64, needs []uint64, run func(*world, *raft.Node) error) operation {
	return single(name, newNodes, subject, needs, func(w *world) error {
		if slices.Contains(needs, newcomer) {
			w.start(newcomer)
		}
		return w.atLeader(func(node *raft.Node) error { return run(w, node) })
	})
}

func single(name string, hosts func(*world, *rafttest.Cluster) hosts, subject uint64, needs []uint64, run func(*world) error) operation {
	return operation{name: name, hosts: hosts, subject: subject, calls: []call{{name, needs, run}}}
}

// remove takes a member away, unless an attempt that has failed did that already.
func remove(node *raft.Node, id uint64, call func() error) error {
	if members, _ := node.Members(); !slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == id }) {
		return nil
	}
	return call()
}

func init() {
	atLeader, withNewcomer := []uint64{leader}, []uint64{leader, newcomer}
	operations = append(operations,
		operation{name: "Propose", hosts: newNodes, subject: follower, calls: []call{
			{"a client of any leader", nil, (*world).serve},
			{"Propose", atLeader, (*world).proposeAtLeader},
			{"ProposeAll", atLeader, func(w *world) error { return w.atLeader(w.proposeAll) }},
			{"Propose on the follower", []uint64{follower}, (*world).proposeAtFollower},
			{"SetMemberData", atLeader, func(w *world) error {
				return w.atLeader(func(node *raft.Node) error { return node.SetMemberData(w.ctx, bystander, "data") })
			}},
		}},
		operation{name: "Backup", hosts: newNodes, subject: follower, calls: append(clientCalls("leader", leader), clientCalls("follower", follower)...)},
		change("AddServer", follower, withNewcomer, func(w *world, node *raft.Node) error { return node.AddServer(w.ctx, member(newcomer)) }),
		change("AddJoiningServer", newcomer, withNewcomer, func(w *world, node *raft.Node) error { return node.AddJoiningServer(w.ctx, member(newcomer)) }),
		change("ReplaceServer", follower, withNewcomer, func(w *world, node *raft.Node) error { return node.ReplaceServer(w.ctx, follower, member(newcomer)) }),
		change("DemoteServer", follower, atLeader, func(w *world, node *raft.Node) error { return node.DemoteServer(w.ctx, follower) }),
		change("RemoveServer", follower, atLeader, func(w *world, node *raft.Node) error {
			return remove(node, follower, func() error { return node.RemoveServer(w.ctx, follower) })
		}),
		change("ForceRemoveServer", follower, atLeader, func(w *world, node *raft.Node) error {
			return remove(node, follower, func() error { return node.ForceRemoveServer(w.ctx, follower) })
		}),
		change("TransferLeadership", follower, []uint64{leader, follower}, func(w *world, node *raft.Node) error {
			if node == w.node(follower) {
				return nil
			}
			return node.TransferLeadership(w.ctx, follower)
		}),
		single("Join", newNodes, newcomer, withNewcomer, func(w *world) error {
			w.start(newcomer)
			return errors.Join(w.node(newcomer).Join(w.ctx, member(newcomer), member(bystander)), w.catchUp(newcomer))
		}),
		single("replace a disk", newNodes, follower, []uint64{leader, follower}, func(w *world) error {
			w.replaceDisk(follower)
			return errors.Join(w.catchUp(follower), w.until(func() bool { return !errors.Is(w.node(follower).Health(), raft.ErrNotAdmitted) }))
		}),
		single("restart", newNodes, follower, []uint64{leader, follower}, func(w *world) error {
			w.kill(follower)
			w.start(follower)
			return w.catchUp(follower)
		}),
		single("Shutdown", newNodes, follower, atLeader, func(w *world) error { return w.shutDown(leader, w.node(leader).Shutdown) }),
		single("Close", newNodes, follower, []uint64{follower}, func(w *world) error {
			return w.shutDown(follower, func(context.Context) error { return w.node(follower).Close() })
		}),
	)
}
