package rig

import (
	"fmt"
	"reflect"
)

// The lab's tests accept more than one signature for each method: they ignore results that they do not need,
// and pass no optional arguments. Some courses also have other integer types.

// raft is what Make has returned, with its methods in the lab's form.
type raft struct {
	value    any
	getState func() (term int, leads bool)
	start    func(command any) (index, term int, accepted bool)

	// These are nil if the Raft has no such method that can be called.
	kill        func()
	snapshot    func(index int, data []byte)
	condInstall func(term, index int, data []byte) bool
}

// bindRaft returns an error if GetState or Start cannot be called.
func bindRaft(value any, me int) (*raft, error) {
	r := &raft{value: value}
	bind(value, "Kill", &r.kill)
	bind(value, "Snapshot", &r.snapshot)
	bind(value, "CondInstallSnapshot", &r.condInstall)
	if !bind(value, "Start", &r.start) {
		return nil, r.cannotCall("Start")
	}
	if !bind(value, "GetState", &r.getState) && !r.bindStateWithID(me) {
		return nil, r.cannotCall("GetState")
	}
	r.preferDirectCalls()
	return r, nil
}

// bindStateWithID binds a GetState that returns the server's ID before the lab's results.
func (r *raft) bindStateWithID(me int) bool {
	var getState func() (id, term int, leads bool)
	if !bind(r.value, "GetState", &getState) {
		return false
	}
	r.getState = func() (int, bool) {
		_, term, leads := getState()
		return term, leads
	}
	id, _, _ := getState()
	return id == me
}

// preferDirectCalls keeps reflection out of the usual Raft's stacks, and out of its CPU time.
func (r *raft) preferDirectCalls() {
	if v, ok := r.value.(interface{ GetState() (int, bool) }); ok {
		r.getState = v.GetState
	}
	if v, ok := r.value.(interface{ Start(any) (int, int, bool) }); ok {
		r.start = v.Start
	}
	if v, ok := r.value.(interface{ Kill() }); ok {
		r.kill = v.Kill
	}
	if v, ok := r.value.(interface{ Snapshot(int, []byte) }); ok {
		r.snapshot = v.Snapshot
	}
	if v, ok := r.value.(interface{ CondInstallSnapshot(int, int, []byte) bool }); ok {
		r.condInstall = v.CondInstallSnapshot
	}
}

func (r *raft) cannotCall(name string) error {
	if method := methodOf(r.value, name); method.IsValid() {
		return fmt.Errorf("labrun cannot call %s, which is a %v", name, method.Type())
	}
	return fmt.Errorf("the Raft has no method %s", name)
}

// RequireKill ends the scenario as [Cluster.AppliesIf] does, unless Kill can be called on a running server.
func (c *Cluster) RequireKill(s *Server) {
	r := s.current.raft
	c.AppliesIf(r.kill != nil, r.cannotCall("Kill").Error())
}

// RequireSnapshots is [Cluster.RequireKill] for the methods with which the lab takes and installs snapshots.
func (c *Cluster) RequireSnapshots(s *Server) {
	r := s.current.raft
	c.AppliesIf(r.snapshot != nil, r.cannotCall("Snapshot").Error())
	c.AppliesIf(r.condInstall != nil || !c.Lab.CondInstall, r.cannotCall("CondInstallSnapshot").Error())
}

// methodOf returns a method, a field that holds a function, or the zero Value.
func methodOf(value any, name string) reflect.Value {
	if value == nil {
		return reflect.Value{}
	}
	if method := reflect.ValueOf(value).MethodByName(name); method.IsValid() {
		return method
	}
	if f := messageField(value, name); f.Kind() == reflect.Func {
		return f
	}
	return reflect.Value{}
}

// bind sets a function variable to a call of the named method, and reports whether the method fits its type.
func bind[F any](value any, name string, target *F) bool {
	method, form := methodOf(value, name), reflect.TypeFor[F]()
	if !method.IsValid() || !fits(method.Type(), form) {
		return false
	}
	*target = reflect.MakeFunc(form, func(args []reflect.Value) []reflect.Value {
		for i, arg := range args {
			args[i] = arg.Convert(parameter(method.Type(), i))
		}
		results := method.Call(args)[:form.NumOut()]
		for i, result := range results {
			results[i] = result.Convert(form.Out(i))
		}
		return results
	}).Interface().(F)
	return true
}

// fits reports whether a method accepts the arguments of form, and begins its results with the results of form.
func fits(method, form reflect.Type) bool {
	hasTooMany := form.NumIn() > method.NumIn() && !method.IsVariadic()
	if hasTooMany || form.NumIn() < requiredParameters(method) || form.NumOut() > method.NumOut() {
		return false
	}
	for i := range form.NumIn() {
		if !converts(form.In(i), parameter(method, i)) {
			return false
		}
	}
	for i := range form.NumOut() {
		if !converts(method.Out(i), form.Out(i)) {
			return false
		}
	}
	return true
}

func requiredParameters(function reflect.Type) int {
	if function.IsVariadic() {
		return function.NumIn() - 1
	}
	return function.NumIn()
}

// parameter returns the type of the argument at a position.
func parameter(function reflect.Type, i int) reflect.Type {
	if required := requiredParameters(function); i >= required {
		return function.In(required).Elem()
	}
	return function.In(i)
}

// converts reports whether a conversion keeps the meaning of a value.
func converts(from, to reflect.Type) bool {
	if from.Kind() == to.Kind() {
		return from.ConvertibleTo(to)
	}
	return from.AssignableTo(to) || (isInteger(from) && isInteger(to))
}

func isInteger(t reflect.Type) bool { return reflect.Zero(t).CanInt() || reflect.Zero(t).CanUint() }
