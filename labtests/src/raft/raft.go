// This file is the drop-in: it puts Pontoon behind the lab's interface. Run make build in the
// repository's root, and then go test here. labrun generates the same code for other checkouts.
//
// To write your own Raft, start from the skeleton: cp raft.go.skeleton raft.go
// Do that first in a copy of these labs, where go does not find Pontoon.

//go:build go1.18

// The line above lifts the language level of this file in checkouts whose
// go.mod names an older Go.

// Package raft replaces the student's. It connects the lab's harness to package lab.
package raft

import (
	"io"

	"6.5840/labgob"
	"6.5840/labrpc"

	"pontoon.dev/go-shim/lab"
)

// ApplyMsg is what the harness reads from applyCh.
type ApplyMsg struct {
	CommandValid  bool
	Command       interface{}
	CommandIndex  int
	SnapshotValid bool
	Snapshot      []byte
	SnapshotTerm  int
	SnapshotIndex int
}

// Raft has the name that labrpc gives the service: Raft.Step. The harness may
// call its methods on nil, so all of them go through node.
type Raft struct {
	peer *lab.Raft
	me   int
}

func (rf *Raft) node() *lab.Raft {
	if rf == nil {
		return nil
	}
	return rf.peer
}

// Step is the one RPC.
func (rf *Raft) Step(args []byte, reply *[]byte) { rf.node().Step(args, reply) }

// Start proposes command.
func (rf *Raft) Start(command interface{}) (int, int, bool) { return rf.node().Start(command) }

// GetState returns the term and whether this peer leads it.
func (rf *Raft) GetState() (int, bool) { return rf.node().GetState() }

// Snapshot hands over the service's snapshot of everything up to index.
func (rf *Raft) Snapshot(index int, snapshot []byte) { rf.node().Snapshot(index, snapshot) }

// Kill stops the peer.
func (rf *Raft) Kill() { rf.node().Kill() }

// Make starts the peer peers[me].
func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {
	return &Raft{me: me, peer: lab.Make(lab.Options{
		Servers:   len(peers),
		Me:        me,
		Persister: persister,
		Call: func(server int, method string, args []byte, reply *[]byte) bool {
			return peers[server].Call(method, args, reply)
		},
		Deliver: func(m lab.ApplyMsg, done <-chan struct{}) bool {
			applied := ApplyMsg{
				CommandValid:  m.CommandValid,
				Command:       m.Command,
				CommandIndex:  m.CommandIndex,
				SnapshotValid: m.SnapshotValid,
				Snapshot:      m.Snapshot,
				SnapshotTerm:  m.SnapshotTerm,
				SnapshotIndex: m.SnapshotIndex,
			}
			select { // a send to a service that waits is cheaper than a select of two channels
			case applyCh <- applied:
				return true
			default:
			}
			select {
			case applyCh <- applied:
				return true
			case <-done:
				return false
			}
		},
		NewEncoder: func(w io.Writer) lab.Encoder { return labgob.NewEncoder(w) },
		NewDecoder: func(r io.Reader) lab.Decoder { return labgob.NewDecoder(r) },
		OneProcess: true,
	})}
}
