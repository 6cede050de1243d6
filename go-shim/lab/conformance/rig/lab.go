package rig

import (
	"fmt"
	"reflect"
)

// Lab describes the Raft implementation to test and the lab that it was written for. This package
// calls the Raft by reflection, so it works with every year's types and imports none of the
// student's code.
type Lab struct {
	Make any // the Raft's constructor
	Year int // the year of the lab, whose test harness the cluster imitates
	// CondInstall is true if the service calls CondInstallSnapshot, as in 2021 and 2022.
	CondInstall bool
	// NewProcess creates a simulated process for one server. Set it for labs whose servers are
	// separate processes, as in 2026. If it is nil, a server is crashed by calling its Raft's Kill
	// method.
	NewProcess func() Process
}

// Process is a simulated process: the set of goroutines of one server, which all stop when the
// server crashes.
type Process struct {
	// Enter adds the calling goroutine to the process, and with it every goroutine that it starts.
	Enter func()
	// Kill stops all goroutines of the process.
	Kill func()
}

// raft is the part of the interface that all years have.
type raft interface {
	GetState() (int, bool)
	Start(command any) (int, int, bool)
}

type snapshotter interface{ Snapshot(index int, data []byte) }

type condInstaller interface {
	CondInstallSnapshot(term, index int, data []byte) bool
}

// constructor is Make with the types of its parameters.
type constructor struct {
	make                      reflect.Value
	peers, persister, message reflect.Type
}

func newConstructor(function any) (*constructor, error) {
	t := reflect.TypeOf(function)
	pointsToStruct := func(t reflect.Type) bool { return t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct }
	if t.Kind() != reflect.Func || t.NumIn() != 4 || t.NumOut() != 1 ||
		t.In(0).Kind() != reflect.Slice || !pointsToStruct(t.In(0).Elem()) || t.In(0).Elem().Elem().Name() != "ClientEnd" ||
		t.In(1).Kind() != reflect.Int || !pointsToStruct(t.In(2)) ||
		t.In(3).Kind() != reflect.Chan || t.In(3).Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("Make must take the lab's peers, me, persister and applyCh, but it is a %v", t)
	}
	if !t.Out(0).Implements(reflect.TypeFor[raft]()) {
		return nil, fmt.Errorf("Make returns a %v, which does not have the lab's methods GetState and Start", t.Out(0))
	}
	m := &constructor{reflect.ValueOf(function), t.In(0), t.In(2), t.In(3).Elem()}
	if empty := m.newPersister(); !empty.copier().IsValid() || !m.persister.Implements(reflect.TypeFor[stateReader]()) {
		return nil, fmt.Errorf("%v does not have the lab's methods ReadRaftState and Copy", m.persister)
	}
	if message := reflect.Zero(m.message); field(message, "Command").Kind() != reflect.Interface || !field(message, "CommandIndex", "Index").CanInt() {
		return nil, fmt.Errorf("%v does not have the lab's fields Command and CommandIndex", m.message)
	}
	return m, nil
}

// newEnds returns the peers of a server. They belong to no labrpc network: their calls reach
// [Cluster.Call].
func (m *constructor) newEnds(n int) (slice reflect.Value, ends []any) {
	slice = reflect.MakeSlice(m.peers, n, n)
	for i := range n {
		slice.Index(i).Set(reflect.New(m.peers.Elem().Elem()))
		ends = append(ends, slice.Index(i).Interface())
	}
	return slice, ends
}

func (m *constructor) newApplyCh() reflect.Value {
	return reflect.MakeChan(reflect.ChanOf(reflect.BothDir, m.message), 0)
}

func (m *constructor) newPersister() persister { return persister{reflect.New(m.persister.Elem())} }

func (m *constructor) call(ends reflect.Value, me int, p persister, applyCh reflect.Value) raft {
	id := reflect.ValueOf(me).Convert(m.make.Type().In(1))
	return m.make.Call([]reflect.Value{ends, id, p.value, applyCh})[0].Interface().(raft)
}

// persister is the lab's *Persister.
type persister struct{ value reflect.Value }

type stateReader interface{ ReadRaftState() []byte }

func (p persister) copier() reflect.Value {
	if method := p.value.MethodByName("Copy"); method.IsValid() {
		return method
	}
	return p.value.MethodByName("Checkpoint") // its name in 2026
}

func (p persister) copy() persister { return persister{p.copier().Call(nil)[0]} }

func (p persister) state() []byte { return p.value.Interface().(stateReader).ReadRaftState() }

func (p persister) snapshot() []byte {
	if reader, ok := p.value.Interface().(interface{ ReadSnapshot() []byte }); ok {
		return reader.ReadSnapshot()
	}
	return nil
}

// applyMsg is the ApplyMsg of any year.
type applyMsg struct {
	isCommand, isSnapshot bool
	index, term           int
	command               any
	data                  []byte
}

func readApplyMsg(message reflect.Value, year int) applyMsg {
	flag := func(name string) bool { f := field(message, name); return f.Kind() == reflect.Bool && f.Bool() }
	number := func(names ...string) int {
		if f := field(message, names...); f.CanInt() {
			return int(f.Int())
		}
		return 0
	}
	if year >= 2021 && flag("SnapshotValid") {
		m := applyMsg{isSnapshot: true, index: number("SnapshotIndex"), term: number("SnapshotTerm")}
		if data := field(message, "Snapshot"); data.Kind() == reflect.Slice {
			m.data = data.Bytes()
		}
		return m
	}
	m := applyMsg{isCommand: flag("CommandValid"), index: number("CommandIndex", "Index"), command: field(message, "Command").Interface()}
	if year == 2017 && field(message, "Index").IsValid() || !field(message, "CommandValid").IsValid() {
		m.isCommand, m.index = !flag("UseSnapshot"), number("Index", "CommandIndex")
	}
	return m
}

// field returns the first of the named fields that a struct has, or the zero Value.
func field(v reflect.Value, names ...string) reflect.Value {
	for _, name := range names {
		if f := v.FieldByName(name); f.IsValid() {
			return f
		}
	}
	return reflect.Value{}
}
