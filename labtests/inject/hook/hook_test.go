package hook

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// recorded is a cluster whose events can be read.
type recorded struct {
	*cluster
	t    *testing.T
	path string
}

func record(t *testing.T) *recorded {
	t.Helper()
	path := filepath.Join(t.TempDir(), "x"+trace.Extension)
	rec, err := trace.Create(path, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rec.Close() })
	return &recorded{newCluster(rec), t, path}
}

// events are those of some kinds, as text; none is all.
func (r *recorded) events(kinds ...trace.Kind) []string {
	r.t.Helper()
	tr, err := trace.Read(r.path)
	if err != nil {
		r.t.Fatal(err)
	}
	var all []string
	for _, e := range tr.Events {
		if len(kinds) > 0 && !slices.Contains(kinds, e.Kind) {
			continue
		}
		text := fmt.Sprint(e.Kind, " ", e.Server, " ", e.Peer, " ", e.Flag)
		if e.Kind == trace.Send {
			text += fmt.Sprint(" life ", e.Last)
		}
		if e.Text != "" {
			text += " " + e.Text
		}
		all = append(all, text)
	}
	return all
}

func (r *recorded) want(events []string, want ...string) {
	r.t.Helper()
	if !slices.Equal(events, want) {
		r.t.Errorf("recorded\n\t%s\nwant\n\t%s", strings.Join(events, "\n\t"), strings.Join(want, "\n\t"))
	}
}

type (
	raft   struct{ int }
	client struct{ int }
)

// serve makes server me of two, on a network of its own ends.
func (r *recorded) serve(net any, me, life int) (rf *raft, ends []*client, applyCh chan int) {
	for peer := range 2 {
		e := &client{peer}
		name := fmt.Sprint(me, "to", peer, "life", life)
		r.makeEnd(net, name, e)
		r.connect(net, name, peer)
		ends = append(ends, e)
	}
	rf, applyCh = &raft{me}, make(chan int)
	r.make("a Raft", false, ends, me, nil, applyCh).Is(rf)
	r.change(net, func(n *network) { n.servers[me] = rf })
	return rf, ends, applyCh
}

type applyMsg struct {
	CommandValid, SnapshotValid bool
	Command                     any
	CommandIndex, SnapshotIndex int
}

// A server that is made anew has its ways cut, and what is left of the life
// before is not taken for it.
func TestLives(t *testing.T) {
	r := record(t)
	end := r.startTest("a Raft", "TestX", t)
	rf, ends, applyCh := r.serve("net", 0, 1)
	r.serve("net", 1, 1)
	r.enable("net", "0to1life1", true)
	r.enable("net", "0to1life1", true)
	r.enable("net", "0to0life1", true)
	r.state(rf, 0, 3, true)
	r.receive(applyCh, applyMsg{CommandValid: true, CommandIndex: 1, Command: 7})

	next, nextEnds, _ := r.serve("net", 0, 2)
	r.state(rf, 0, 4, true)
	r.propose(rf, commandOf("x"), 1, 4, true)
	r.receive(applyCh, applyMsg{CommandValid: true, CommandIndex: 2, Command: 8})
	r.killRaft(rf)
	r.enable("net", "0to1life2", true)
	r.enable("net", "0to1life1", false)
	r.enable("net", "0to1life1", true) // as the tester since 2025 does
	r.send(ends[1], "Raft.Vote", 1)
	r.send(nextEnds[1], "Raft.Vote", 1)
	r.propose(next, commandOf("y"), -1, 0, false)
	r.killRaft(next)
	r.killRaft(next)
	end()
	r.want(r.events(),
		"Run -1 -1 false a Raft", "TestStart -1 -1 false TestX", "Make 0 -1 false", "Make 1 -1 false",
		"Link 0 1 true", "State 0 -1 true", "Receive 0 -1 false 7",
		"Kill 0 -1 false", "Make 0 -1 false", "Link 0 1 false", "LateReceive 0 -1 false 8",
		"Link 0 1 true", "Send 0 1 false life 1", "Send 0 1 false life 2", "Propose 0 -1 false y", "Kill 0 -1 false",
		"TestEnd -1 -1 true TestX")
}

// A call of a Raft's method begins and ends with one number, unless the server
// is no more.
func TestCalls(t *testing.T) {
	r := record(t)
	rf, _, _ := r.serve("net", 0, 1)
	command := r.start(rf, "x")
	r.enter(rf, "Snapshot", 7)
	r.propose(rf, command, 1, 1, true)
	r.state(rf, r.enter(rf, "GetState", 0), 1, true)
	r.enter(rf, "Snapshot", "no number")
	r.killRaft(rf)
	r.leave(rf, "Kill", r.enter(rf, "Kill", 0))
	call := r.enter(rf, "Kill", 0)
	next, _, _ := r.serve("net", 0, 2)
	r.leave(rf, "Kill", call)
	r.leave(next, "Kill", r.enter(rf, "Kill", 0))
	r.enter(next, "Kill", 0)
	tr, err := trace.Read(r.path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range tr.Events {
		if e.Last > 0 {
			got = append(got, fmt.Sprint(e.Kind, " ", e.Server, " ", e.Text, " ", e.Index, " number ", e.Last))
		}
	}
	r.want(got, "Enter 0 Start 0 number 1", "Enter 0 Snapshot 7 number 2", "Propose 0 x 1 number 1", "Enter 0 GetState 0 number 3", "State 0  0 number 3",
		"Enter 0 Snapshot 0 number 4", "Enter 0 Kill 0 number 5", "Leave 0 Kill 0 number 5", "Enter 0 Kill 0 number 6", "Enter 0 Kill 0 number 1")
}

// Who fails a test is told before its end, and a panic is one.
func TestFailures(t *testing.T) {
	r := record(t)
	func() {
		defer func() { recover() }()
		defer r.startTest("a Raft", "TestX", t)()
		panic("oh")
	}()
	r.startTest("a Raft", "TestY", t)
	r.exit("/lab/src/kvraft/server.go", "wrong\n") // the test is left unfinished
	r.exit("/lab/src/kvraft/config.go", strings.Repeat("x", 3*maxFailure)+" got y")
	r.want(r.events(), "Run -1 -1 false a Raft", "TestStart -1 -1 false TestX", "Failure -1 -1 false panic: oh", "TestEnd -1 -1 false TestX",
		"Run -1 -1 false a Raft", "TestStart -1 -1 false TestY", "Failure -1 -1 true wrong",
		"Failure -1 -1 false "+strings.Repeat("x", maxFailure)+"…"+strings.Repeat("x", maxFailure-6)+" got y", "TestEnd -1 -1 false TestY")
}

// Without a recorder nothing happens, and a call goes on with its own name.
func TestNothingIsRecorded(t *testing.T) {
	if global.rec != nil {
		t.Skip("a trace is recorded of this very test")
	}
	life := Make("a Raft", false, nil, 0, nil, nil)
	life.Is(&raft{})
	MakeEnd(1, 2, 3)
	Connect(1, 2, 3)
	Enable(1, 2, true)
	DeleteEnd(1, 2)
	AddServer(1, 2, 3)
	DeleteServer(1, 2)
	Reliable(1, true)
	Cleanup(1)
	Kill(1)
	State(1, Enter(1, "GetState", 0), 2, true)
	Propose(1, Start(1, 2), 3, 4, true)
	Leave(1, "Kill", Enter(1, "Kill", 0))
	Receive(1, 2)
	Failed("%d", []any{1})
	defer Test("a Raft", "TestX", t)()
	call, method := Send(1, "Raft.Vote", 2)
	if method != "Raft.Vote" || Handle(method) != nil || call != nil {
		t.Errorf("got %v, %s", call, method)
	}
	call.Reply(1)
	call.Return(false, 1)
	if len(global.ends)+len(global.nets)+len(global.rafts)+len(global.calls) > 0 {
		t.Error("something is kept")
	}
}

// A server that is a process knows its group from its arguments.
func TestGroupOfAProcess(t *testing.T) {
	r := record(t)
	for args, want := range map[string]uint16{
		"--max-raft-state=100 101 1 3 tester a b c": 101,
		"0 1 3 tester a b c":                        0, // the only group
		"101 2 3 tester a b c":                      0, // another server's
		"101 1 5 tester a b c d e":                  0,
		"-test.v":                                   0,
		"x 1 3":                                     0,
	} {
		if got := r.groupOfProcess(strings.Fields(args), 3, 1); got != want {
			t.Errorf("%s: group %d, want %d", args, got, want)
		}
	}
	tr, err := trace.Read(r.path)
	if err != nil || len(tr.Events) != 1 || tr.Events[0].Text != "101" || tr.Events[0].Index != 3 {
		t.Errorf("%+v, %v", tr, err)
	}
}

func TestTesterRecordsTheKillOfAProcess(t *testing.T) {
	r, net := record(t), new(int)
	r.apart = true
	r.change(net, func(n *network) { n.servers["server-2-1"], n.servers["tester"] = 1, 1 })
	for _, name := range []string{"server-2-1", "server-2-1", "server-2-0", "tester"} {
		r.deleteServer(net, name)
	}
	got, err := trace.Read(r.path)
	if err != nil || len(got.Events) != 1 || got.Events[0].Kind != trace.Kill || got.Events[0].Group != 2 || got.Events[0].Server != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}
