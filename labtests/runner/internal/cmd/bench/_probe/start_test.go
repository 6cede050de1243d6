package raft

// How the probe starts a Raft. The file that labrun generates beside this one has
// the checkout's shape: probeApplyMsg, probeRead and probeArguments.

import (
	"reflect"

	labrpc "6.5840/labrpc"
)

// probeArgument is an argument of Make: see labtree.Argument.
type probeArgument struct {
	Role string
	New  func(me int) interface{}
}

type probeNet struct {
	net     *labrpc.Network
	servers int
}

func newProbeNet(servers int) *probeNet {
	return &probeNet{net: labrpc.MakeNetwork(), servers: servers}
}

// start makes server me with connected ends to all servers, and returns what Make returns.
func (p *probeNet) start(me int, applyCh chan probeApplyMsg) interface{} {
	ends := make([]*labrpc.ClientEnd, p.servers)
	for j := range ends {
		name := [2]int{me, j}
		ends[j] = p.net.MakeEnd(name)
		p.net.Connect(name, j)
		p.net.Enable(name, true)
	}
	given := map[string]interface{}{"peers": ends, "me": me, "applyCh": applyCh}
	var arguments []interface{}
	for i, argument := range probeArguments {
		value := given[argument.Role]
		if argument.New != nil {
			value = argument.New(me)
		} else if argument.Role == "persister" {
			value = reflect.New(reflect.TypeOf(Make).In(i).Elem()).Interface()
		}
		arguments = append(arguments, value)
	}
	rf := probeCall(reflect.ValueOf(Make), arguments...)[0].Interface()
	server := labrpc.MakeServer()
	server.AddService(labrpc.MakeService(rf))
	p.net.AddServer(me, server)
	return rf
}

// received returns the number of RPCs that a server has received.
func (p *probeNet) received(server int) int { return p.net.GetCount(server) }

// rpcs adds up the servers' counts, because the network of 2017 has no total.
func (p *probeNet) rpcs() int64 {
	total := 0
	for server := 0; server < p.servers; server++ {
		total += p.received(server)
	}
	return int64(total)
}

func (p *probeNet) cleanup() {
	if net, ok := interface{}(p.net).(interface{ Cleanup() }); ok { // since 2018
		net.Cleanup()
	}
}

// probeCall converts the arguments to the types of a function's parameters, and calls it. Nil is a zero value.
func probeCall(function reflect.Value, arguments ...interface{}) []reflect.Value {
	signature := function.Type()
	var values []reflect.Value
	for i, argument := range arguments {
		var parameter reflect.Type
		if last := signature.NumIn() - 1; signature.IsVariadic() && i >= last {
			parameter = signature.In(last).Elem()
		} else {
			parameter = signature.In(i)
		}
		if argument == nil {
			values = append(values, reflect.Zero(parameter))
		} else {
			values = append(values, reflect.ValueOf(argument).Convert(parameter))
		}
	}
	return function.Call(values)
}

// probeMethod returns a method of a Raft, or the zero Value.
func probeMethod(rf interface{}, name string) reflect.Value {
	return reflect.ValueOf(rf).MethodByName(name)
}

func probeInt(v reflect.Value) int { return int(v.Convert(reflect.TypeOf(0)).Int()) }

// probeRaft is what the Rafts of all years have. Snapshot came in 2021, and Kill went in 2026.
type probeRaft interface {
	Start(command interface{}) (int, int, bool)
	GetState() (int, bool)
}

// probeBind keeps reflection out of the measurement of a Raft that has the lab's signatures.
func probeBind(rf interface{}) probeRaft {
	if usual, ok := rf.(probeRaft); ok {
		return usual
	}
	return probeReflected{probeMethod(rf, "Start"), probeMethod(rf, "GetState")}
}

// probeReflected is a Raft whose methods have other integer types, further results or optional parameters.
type probeReflected struct{ start, getState reflect.Value }

func (rf probeReflected) Start(command interface{}) (int, int, bool) {
	results := probeCall(rf.start, command)
	return probeInt(results[0]), probeInt(results[1]), results[2].Bool()
}

func (rf probeReflected) GetState() (int, bool) {
	results := probeCall(rf.getState)
	if results[1].Kind() != reflect.Bool { // in some courses the server's ID comes first
		results = results[1:]
	}
	return probeInt(results[0]), results[1].Bool()
}

// probeReadSnapshot reads a message that is not a command. A Raft may lack the fields that its harness does not read.
func probeReadSnapshot(message interface{}) (m probeMsg) {
	field := reflect.ValueOf(message).FieldByName
	if valid := field("SnapshotValid"); !valid.IsValid() || !valid.Bool() {
		return m
	}
	m = probeMsg{SnapshotValid: true, Snapshot: field("Snapshot").Bytes(), SnapshotIndex: probeInt(field("SnapshotIndex"))}
	if term := field("SnapshotTerm"); term.IsValid() {
		m.SnapshotTerm = probeInt(term)
	}
	return m
}

// probeInstall asks a Raft of 2021 or 2022 whether its snapshot still counts.
func probeInstall(rf interface{}, m probeMsg) bool {
	if !probeCondInstall {
		return true
	}
	return probeCall(probeMethod(rf, "CondInstallSnapshot"), m.SnapshotTerm, m.SnapshotIndex, m.Snapshot)[0].Bool()
}
