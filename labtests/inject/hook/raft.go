package hook

import (
	"reflect"
	"unicode/utf8"

	"pontoon.dev/go-shim/trace"
)

// maxText is how much of a command or a struct a trace has, in bytes.
const maxText = 200

// Command holds the text and the hash of a command that was passed to a Raft's Start method. They
// are computed before the Raft gets the command, because the command may be modified afterwards.
type Command struct {
	text   string
	digest uint64
	call   uint64
}

// Start records that a Raft's Start method is called with a command. The labrun tool inserts a call
// at the beginning of that method. Pass the result to [Propose] when the method returns.
func Start(raft, command any) Command { return global.start(raft, command) }

func (c *cluster) start(raft, command any) Command {
	if c.rec == nil {
		return Command{}
	}
	what := commandOf(command)
	what.call = c.enter(raft, "Start", 0)
	return what
}

// commandOf has the digest of what gob carries of a command.
func commandOf(command any) Command {
	return Command{text: commandText(command), digest: max(digest(reflect.ValueOf(command), 0), 1)}
}

// shorten cuts a text, between two characters.
func shorten(text string) string {
	if len(text) <= maxText {
		return text
	}
	cut := maxText
	for cut > 0 && !utf8.RuneStart(text[cut]) {
		cut--
	}
	return text[:cut] + "…"
}

// Propose records that a Raft's Start method, which submits a command, has returned. Pass the
// Command that this package's [Start] returned, followed by the method's three results: the
// command's log index, its term, and whether the server is the leader and accepted it.
func Propose(raft any, command Command, index, term int, taken bool) {
	global.propose(raft, command, index, term, taken)
}

func (c *cluster) propose(raft any, command Command, index, term int, taken bool) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.lifeOf(raft); life != nil {
		e := trace.Event{Kind: trace.Propose, Server: life.server, Peer: trace.None, Group: life.group, Flag: taken, Text: command.text, Last: command.call}
		if taken {
			e.Index, e.Term = uint64(index), uint64(term)
		}
		c.record(e)
	}
}

// State records that a Raft's GetState method has returned. Pass the call number that [Enter]
// returned, followed by the method's two results: the term, and whether the server is the leader.
func State(raft any, call uint64, term int, leader bool) { global.state(raft, call, term, leader) }

func (c *cluster) state(raft any, call uint64, term int, leader bool) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.lifeOf(raft); life != nil {
		c.record(trace.Event{Kind: trace.State, Server: life.server, Peer: trace.None, Group: life.group, Term: uint64(term), Flag: leader, Last: call})
	}
}

// Enter records the start of a call of a Raft's method, so that the trace shows calls that never
// return. index is the snapshot's last index if the method takes one. Enter returns a number that
// identifies the call.
func Enter(raft any, method string, index any) (call uint64) {
	return global.enter(raft, method, index)
}

func (c *cluster) enter(raft any, method string, index any) (call uint64) {
	if c.rec == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	life := c.lifeOf(raft)
	if life == nil {
		return 0
	}
	life.entered++
	life.lines.Runs()
	e := trace.Event{Kind: trace.Enter, Server: life.server, Peer: trace.None, Group: life.group, Text: method, Last: life.entered}
	if n, ok := index.(int); ok {
		e.Index = uint64(n)
	}
	c.record(e)
	return life.entered
}

// Leave records that a method of a Raft has returned. Pass the call number that [Enter] returned
// when the method began.
func Leave(raft any, method string, call uint64) { global.leave(raft, method, call) }

func (c *cluster) leave(raft any, method string, call uint64) {
	if c.rec == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.lifeOf(raft); life != nil && call > 0 {
		c.record(trace.Event{Kind: trace.Leave, Server: life.server, Peer: trace.None, Group: life.group, Text: method, Last: call})
	}
}
