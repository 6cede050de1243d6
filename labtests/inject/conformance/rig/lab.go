package rig

import (
	"fmt"
	"reflect"
	"slices"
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
	// ReadsEarly is true if the harness lets Make send on applyCh. Before 2022 that is assumed.
	ReadsEarly bool
	// Arguments lists what the lab's harness passes to Make. If it is empty, the types of Make's
	// parameters must show what they are.
	Arguments []Argument
}

// Argument is an argument of the Raft's constructor.
type Argument struct {
	// Role is "peers", "me", "persister" or "applyCh". Any other value means an additional argument.
	Role string
	// New returns an additional argument for the server with the given index, or an empty persister.
	// If it is nil, the argument is a zero value, or for a persister a pointer to one.
	New func(me int) any
}

// The roles of the arguments that the cluster provides.
const (
	peersRole     = "peers"
	meRole        = "me"
	persisterRole = "persister"
	applyChRole   = "applyCh"
)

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
	make           reflect.Value
	arguments      []Argument
	peers, message reflect.Type
	persister      reflect.Type  // nil if the lab has none
	makePersister  func(int) any // may be nil
}

func newConstructor(lab Lab) (*constructor, error) {
	t := reflect.TypeOf(lab.Make)
	m := &constructor{make: reflect.ValueOf(lab.Make), arguments: lab.Arguments}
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
	if len(m.arguments) == 0 {
		m.arguments = argumentsByType(function)
	}
	hasTooMany := len(m.arguments) > function.NumIn() && !function.IsVariadic()
	if hasTooMany || len(m.arguments) < requiredParameters(function) {
		return false
	}
	hasIndex := false
	for i, argument := range m.arguments {
		switch t := parameter(function, i); {
		case argument.Role == peersRole && t.Kind() == reflect.Slice && pointsToStruct(t.Elem()):
			m.peers = t
		case argument.Role == meRole && isInteger(t):
			hasIndex = true
		case argument.Role == persisterRole && (argument.New != nil || pointsToStruct(t)):
			m.persister, m.makePersister = t, argument.New
		case argument.Role == persisterRole:
			return false
		case argument.Role == applyChRole && t.Kind() == reflect.Chan && t.Elem().Kind() == reflect.Struct:
			m.message = t.Elem()
		}
	}
	return m.peers != nil && hasIndex && m.message != nil
}

func pointsToStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct
}

// argumentsByType infers the arguments from Make's parameter types. It is for a lab without [Lab.Arguments].
func argumentsByType(function reflect.Type) (arguments []Argument) {
	roles := map[reflect.Kind]string{reflect.Slice: peersRole, reflect.Pointer: persisterRole, reflect.Chan: applyChRole}
	for i := range requiredParameters(function) {
		argument := Argument{Role: roles[function.In(i).Kind()]}
		if isInteger(function.In(i)) {
			argument.Role = meRole
		}
		if argument.Role == "" || slices.ContainsFunc(arguments, func(a Argument) bool { return a.Role == argument.Role }) {
			return nil
		}
		arguments = append(arguments, argument)
	}
	return arguments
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
	if m.makePersister != nil {
		return persister{reflect.ValueOf(m.makePersister(0))}
	}
	return persister{reflect.New(m.persister.Elem())}
}

func (m *constructor) call(ends reflect.Value, me int, p persister, applyCh reflect.Value) (*raft, error) {
	args := make([]reflect.Value, len(m.arguments))
	for i, argument := range m.arguments {
		var value reflect.Value
		switch argument.Role {
		case peersRole:
			value = ends
		case meRole:
			value = reflect.ValueOf(me)
		case persisterRole:
			value = p.value
		case applyChRole:
			value = applyCh
		default:
			if argument.New != nil {
				value = reflect.ValueOf(argument.New(me))
			}
		}
		if t := parameter(m.make.Type(), i); value.IsValid() {
			args[i] = value.Convert(t)
		} else {
			args[i] = reflect.Zero(t)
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
