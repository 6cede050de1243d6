//go:build go1.25

// Package entry connects the conformance scenarios to a lab's test binary. labrun adds a call
// of [Register] to the checkout's Raft package, and one of [Call] to its labrpc.
//
// The package is a part of labrun, and its API can change in any release.
package entry

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"pontoon.dev/go-shim/lab/clock"
	"pontoon.dev/go-shim/lab/conformance"
	"pontoon.dev/go-shim/lab/conformance/rig"
	"pontoon.dev/go-shim/trace/hook"
)

// Register makes each scenario a test that package clock can run. impl names the Raft in
// traces; the other parameters are those of [rig.Lab].
func Register(impl string, constructor any, year int, condInstall bool) {
	lab := rig.Lab{Make: constructor, Year: year, CondInstall: condInstall}
	tests := clock.Tests{}
	for _, scenario := range slices.Concat(conformance.Probes, conformance.Scenarios) {
		tests[scenario.Name] = func(t *testing.T) {
			defer hook.Test(impl, scenario.Name, t)()
			run(t, lab, scenario)
		}
	}
	clock.Register(tests)
}

// cluster is that of the one scenario that a process runs.
var cluster atomic.Pointer[rig.Cluster]

// Call begins labrpc's ClientEnd.Call, which returns ok if ours is true.
func Call(clientEnd any, method string, args, reply any) (ok, ours bool) {
	if c := cluster.Load(); c != nil {
		return c.Call(clientEnd, method, args, reply)
	}
	return false, false
}

func run(t *testing.T, lab rig.Lab, scenario *conformance.Scenario) {
	file, err := os.Create(rig.JournalFile)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	// Each record is written at once, because the Raft may end the process.
	journal := func(r rig.Record) {
		if err := json.NewEncoder(file).Encode(r); err != nil {
			t.Error(err)
		}
		switch r.Kind {
		case rig.SetUp, rig.Tested:
			fmt.Println("labrun check:", r.Text) // for the log and the timeline
		case rig.Violated, rig.Failed:
			fmt.Println("labrun check saw:", r.Text)
			hook.Failed("%s", []any{r.Text})
			t.Fail()
		}
	}
	if c := rig.New(lab, scenario.Servers, tracer{}, journal); c != nil {
		cluster.Store(c)
		c.Run(scenario.Run)
	}
}

// tracer presents the rig's network to package hook as a labrpc network. Each end is its own name.
type tracer struct{}

func (net tracer) Booting(server int, ends []any) {
	hook.AddServer(net, server, new(int)) // the address identifies the incarnation
	for peer, end := range ends {
		hook.MakeEnd(net, end, end)
		hook.Connect(net, end, peer)
	}
}

func (net tracer) Crashed(server int, raft any) {
	hook.Kill(raft)
	hook.DeleteServer(net, server)
}

func (net tracer) Link(end any, open bool) { hook.Enable(net, end, open) }

func (tracer) Handle(method string) func(reply any) { return hook.Handle(method).Reply }

func (tracer) Repeat(end any, method string, args any) (string, func()) {
	call, name := hook.Send(end, method, args)
	return name, func() { call.Return(false, nil) }
}

func (tracer) Receive(applyCh, message any) { hook.Receive(applyCh, message) }
