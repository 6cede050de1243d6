// The tag keeps this file out of a run in which the course's files replace the bundled ones.

//go:build selftest

package labrpc

import (
	"strings"
	"testing"

	"6.5840/selftest"
)

// Echo answers with its argument.
type Echo struct{}

func (Echo) Say(n int, reply *int) { *reply = n }

func TestSettings(t *testing.T) {
	rn := MakeNetwork()
	defer rn.Cleanup()
	if !rn.IsReliable() || rn.IsLongDelays() {
		t.Error("a new network is unreliable, or has long delays")
	}
	rn.Reliable(false)
	rn.LongDelays(true)
	if rn.IsReliable() || !rn.IsLongDelays() {
		t.Error("the settings are not what they were set to")
	}
}

func TestDeleteEnd(t *testing.T) {
	rn := MakeNetwork()
	defer rn.Cleanup()
	server := MakeServer()
	server.AddService(MakeService(Echo{}))
	rn.AddServer("server", server)
	newEnd := func() *ClientEnd {
		end := rn.MakeEnd("end")
		rn.Connect("end", "server")
		rn.Enable("end", true)
		return end
	}
	call := func(end *ClientEnd) bool {
		reply := 0
		return end.Call("Echo.Say", 7, &reply) && reply == 7
	}

	end := newEnd()
	if !call(end) {
		t.Fatal("the end carries no call")
	}
	rn.DeleteEnd("end")
	if call(end) {
		t.Error("a deleted end carries a call")
	}
	if !call(newEnd()) {
		t.Error("a new end of the old name carries no call")
	}
}

func TestDeleteEndOfNoName(t *testing.T) {
	out, passed := selftest.Child(t, func() { MakeNetwork().DeleteEnd("nobody's") })
	if out != "" && (passed || !strings.Contains(out, "no end named nobody's")) {
		t.Errorf("passes: %v\n%s", passed, out)
	}
}
