package rafttest

import (
	"bytes"
	"fmt"
	"log"

	"6.5840/labgob"
)

// SnapShotInterval is the number of commands between two snapshots.
const SnapShotInterval = 10

// Log is the state of the service above a Raft: all commands that it has
// applied. Whatever a method finds wrong, the Raft has done what it never may,
// and the harness ends the process.
type Log struct {
	cluster     *Cluster
	server      int
	commands    map[int]interface{} // by index
	lastApplied int                 // of a service with snapshots
}

// NewLog returns the log of a new service of server i, in place of the last.
func (c *Cluster) NewLog(i int) *Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logs[i] = &Log{cluster: c, server: i, commands: map[int]interface{}{}}
	return c.logs[i]
}

// Log returns the log of server i's latest service.
func (c *Cluster) Log(i int) *Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logs[i]
}

// appliedAt returns the command at an index from each server that has applied one.
func (c *Cluster) appliedAt(index int) (commands []interface{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.logs {
		if command, ok := l.commands[index]; ok {
			commands = append(commands, command)
		}
	}
	return commands
}

// MaxIndex returns the highest index that any server has applied.
func (c *Cluster) MaxIndex() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.maxIndex
}

// Apply records a command. It returns what is wrong with it: the server has
// skipped an index, or another command was applied at this one anywhere.
func (l *Log) Apply(index int, command interface{}) string {
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	return l.apply(index, command)
}

// apply needs the cluster's lock.
func (l *Log) apply(index int, command interface{}) string {
	wrong := ""
	for _, other := range append([]*Log{l}, l.cluster.logs...) {
		// Comparing interfaces compares the types too.
		if old, ok := other.commands[index]; ok && old != command {
			wrong = fmt.Sprintf("server %d applied %v at index %d, where server %d had applied %v",
				l.server, command, index, other.server, old)
		}
	}
	if _, previous := l.commands[index-1]; index > 1 && !previous {
		wrong = fmt.Sprintf("server %d applied index %d out of order: it has not applied index %d", l.server, index, index-1)
	}
	l.commands[index] = command
	if index > l.cluster.maxIndex {
		l.cluster.maxIndex = index
	}
	return wrong
}

// ApplyNext is Apply for a service with snapshots, which must be given exactly
// the next index. It returns a snapshot if one is due.
func (l *Log) ApplyNext(index int, command interface{}) (wrong string, snapshot []byte) {
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	if index != l.lastApplied+1 {
		return fmt.Sprintf("server %d applied index %d, but %d comes next", l.server, index, l.lastApplied+1), nil
	}
	if wrong := l.apply(index, command); wrong != "" {
		return wrong, nil
	}
	l.lastApplied = index
	if (index+1)%SnapShotInterval != 0 {
		return "", nil
	}
	return "", l.snapshot()
}

// snapshot returns all commands. There is no index 0, so element 0 is nil. Needs
// the cluster's lock.
func (l *Log) snapshot() []byte {
	commands := make([]interface{}, l.lastApplied+1)
	for i := range commands {
		commands[i] = l.commands[i]
	}
	var buf bytes.Buffer
	e := labgob.NewEncoder(&buf)
	for _, part := range []interface{}{l.lastApplied, commands} {
		if err := e.Encode(part); err != nil {
			log.Fatalf("snapshot encode error: %v", err)
		}
	}
	return buf.Bytes()
}

// Install makes a snapshot's commands the whole log. It returns what is wrong
// with it: it is none, or not that of the index, of which -1 is any.
func (l *Log) Install(snapshot []byte, index int) string {
	if snapshot == nil {
		return "nil snapshot"
	}
	var last int
	var commands []interface{}
	d := labgob.NewDecoder(bytes.NewReader(snapshot))
	for _, part := range []interface{}{&last, &commands} {
		if err := d.Decode(part); err != nil {
			return fmt.Sprintf("snapshot decode error at server %d: %v", l.server, err)
		}
	}
	if index != -1 && index != last {
		return fmt.Sprintf("server %d got the snapshot of index %d as one of index %d", l.server, last, index)
	}
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	l.commands, l.lastApplied = make(map[int]interface{}, len(commands)), last
	for i, command := range commands {
		l.commands[i] = command
	}
	return ""
}

// Boot is for a service that starts again: it begins with its snapshot, if there
// is one. The log still knows what the service has applied before, to be compared
// with what it applies now.
func (l *Log) Boot(snapshot []byte) string {
	l.cluster.mu.Lock()
	l.lastApplied = 0
	l.cluster.mu.Unlock()
	if len(snapshot) == 0 {
		return ""
	}
	return l.Install(snapshot, -1)
}
