// Package entry connects the conformance scenarios to a lab's test binary. labrun, Pontoon's test
// runner, adds a test to the student's Raft package, and that test calls [RunLab]. It also inserts a
// call of [Call] into labrpc, the lab's RPC package.
//
// The package is a part of labrun, and its API can change in any release.
package entry

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"pontoon.dev/inject/clock"
	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"
	"pontoon.dev/inject/hook"
	"pontoon.dev/inject/lines"
)

// RunLab runs the scenarios that the environment variable [rig.ScenariosEnv] lists. If it lists
// exactly one, RunLab also prints that scenario's steps, and records its failure in the trace.
//
// The argument impl names the Raft implementation in the trace. RunLab sets lab.NewProcess itself.
func RunLab(t *testing.T, impl string, lab rig.Lab) {
	if lab.Year >= 2026 {
		lab.NewProcess = simulateProcesses()
	}
	lines.BeforeDelivery = sending
	all, names := conformance.Slots, strings.Fields(os.Getenv(rig.ScenariosEnv))
	var slots []int
	for slot, scenario := range all {
		if slices.Contains(names, scenario.Name) {
			slots = append(slots, slot)
		}
	}
	file, err := os.Create(rig.JournalFile)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	run := func(scenario *conformance.Scenario, log func(rig.Record)) {
		// Each record is written immediately, because the Raft may end the process.
		journal := func(r rig.Record) {
			r.Scenario = scenario.Name
			if err := json.NewEncoder(file).Encode(r); err != nil {
				t.Error(err)
			}
			log(r)
		}
		if c := rig.New(lab, scenario.Servers, tracer{}, journal); c != nil {
			cluster.Store(c)
			c.Run(scenario.Run)
		}
	}
	if len(slots) != 1 {
		clock.RunSeries(t, slots, func(slot int) {
			defer hook.Test(impl, all[slot].Name, t)()
			run(all[slot], func(rig.Record) {})
		})
		return
	}
	clock.RunInSlot(t, slots[0], func(t *testing.T) {
		defer hook.Test(impl, names[0], t)()
		run(all[slots[0]], func(r rig.Record) { logRecord(t, r) })
	})
}

// logRecord adds a record to the log and the timeline.
func logRecord(t *testing.T, r rig.Record) {
	switch r.Kind {
	case rig.SetUp, rig.Tested:
		fmt.Println("labrun check:", r.Text)
	case rig.Violated, rig.Failed:
		fmt.Println("labrun check saw:", r.Text)
		hook.Failed("%s", []any{r.Text})
		t.Fail()
	}
}

// cluster belongs to the scenario that is running.
var cluster atomic.Pointer[rig.Cluster]

// Call diverts an RPC to the simulated network of the running scenario. The labrun tool inserts a
// call at the start of labrpc's ClientEnd.Call.
//
// The first result reports whether a reply arrived. The second reports whether clientEnd belongs to
// the scenario. If it does not, nothing is sent, and labrpc must send the RPC itself.
func Call(clientEnd any, method string, args, reply any) (ok, ours bool) {
	if c := cluster.Load(); c != nil {
		return c.Call(clientEnd, method, args, reply)
	}
	return false, false
}

// Saved lets the running scenario crash a server after a save. The labrun tool defers a call in each method
// of the lab's Persister that saves.
func Saved(persister any) {
	if c := cluster.Load(); c != nil {
		c.Saved(persister)
	}
}

// Locking lets the running scenario hold the calling goroutine. The labrun tool inserts a call before each
// statement that takes a lock of a Raft.
func Locking(raft any) {
	if c := cluster.Load(); c != nil {
		c.Locking(raft)
	}
}

// sending lets the running scenario hold a goroutine that is about to send an ApplyMsg.
func sending(channel any) {
	if c := cluster.Load(); c != nil {
		c.Sending(channel)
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
