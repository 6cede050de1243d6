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

// constructor is Make with the types of its parameters, which may have any order.
type constructor struct {
	make               reflect.Value
	peers, me, message reflect.Type
	persister          reflect.Type // nil if the lab has none
}

func newConstructor(function any) (*constructor, error) {
	t := reflect.TypeOf(function)
	m := &constructor{make: reflect.ValueOf(function)}
	if t.Kind() != reflect.Func || t.NumOut() == 0 || !m.readParameters(t) {
		return nil, fmt.Errorf("Make must take the lab's peers, me, persister (if the lab has one) and applyCh, but it is a %v", t)
	}
	if m.persister != nil && (!m.newPersister().copier().IsValid() || !m.persister.Implements(reflect.TypeFor[stateReader]())) {
		return nil, fmt.Errorf("%v does not have the lab's methods ReadRaftState and Copy", m.persister)
	}
	message := reflect.Zero(m.message)
	index := field(message, "CommandIndex", "Index")
	hasIndex := index.CanInt() || index.CanUint()
	if !hasIndex || field(message, "Command").Kind() != reflect.Interface {
		return nil, fmt.Errorf("%v does not have the lab's fields Command and CommandIndex", m.message)
	}
	return m, nil
}

// readParameters reports whether the cluster has a value for each parameter that Make requires.
func (m *constructor) readParameters(function reflect.Type) bool {
	pointsToStruct := func(t reflect.Type) bool { return t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct }
	for i := range requiredParameters(function) {
		switch t := function.In(i); {
		case m.peers == nil && t.Kind() == reflect.Slice && pointsToStruct(t.Elem()) && t.Elem().Elem().Name() == "ClientEnd":
			m.peers = t
		case m.me == nil && isInteger(t):
			m.me = t
		case m.persister == nil && pointsToStruct(t):
			m.persister = t
		case m.message == nil && t.Kind() == reflect.Chan && t.Elem().Kind() == reflect.Struct:
			m.message = t.Elem()
		default:
			return false
		}
	}
	return m.peers != nil && m.me != nil && m.message != nil
}

// RequirePersister ends the scenario as [Cluster.AppliesIf] does if Make takes no persister.
func (c *Cluster) RequirePersister() {
	c.AppliesIf(c.constructor.persister != nil, "this lab has no persister, so the crashes are left out")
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

func (m *constructor) newPersister() persister {
	if m.persister == nil {
		return persister{reflect.ValueOf(noPersister{})}
	}
	return persister{reflect.New(m.persister.Elem())}
}

func (m *constructor) call(ends reflect.Value, me int, p persister, applyCh reflect.Value) (*raft, error) {
	args := make([]reflect.Value, requiredParameters(m.make.Type()))
	for i := range args {
		switch m.make.Type().In(i) {
		case m.peers:
			args[i] = ends
		case m.me:
			args[i] = reflect.ValueOf(me).Convert(m.me)
		case m.persister:
			args[i] = p.value
		default:
			args[i] = applyCh
		}
	}
	return bindRaft(m.make.Call(args)[0].Interface(), me)
}

// noPersister is the always empty persister of a lab that has none.
type noPersister struct{}

func (p noPersister) Copy() noPersister   { return p }
func (noPersister) ReadRaftState() []byte { return nil }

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
		} else if f.CanUint() {
			return int(f.Uint())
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
