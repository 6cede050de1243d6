package hook

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
)

// exchange records a clerk's request whose handler calls Start.
func (r *recorded) exchange(now time.Time, id uint64, reply string, accepted bool) {
	for _, e := range []trace.Event{
		{Kind: trace.Send, Server: trace.None, Message: &trace.Message{ID: id, Method: "KV.Get", Text: "Key:k"}},
		{Kind: trace.Handle, Server: trace.None, Message: &trace.Message{ID: id}},
		{Kind: trace.Enter, Peer: trace.None, Text: "Start", Last: id},
		{Kind: trace.Propose, Peer: trace.None, Flag: accepted, Last: id},
		{Kind: trace.Reply, Server: trace.None, Message: &trace.Message{ID: id, Text: reply}},
		{Kind: trace.Return, Server: trace.None, Flag: true, Message: &trace.Message{ID: id}},
	} {
		r.retries.recordAt(r.rec, heldEvent{Event: e, at: now})
	}
}

func TestIdenticalRetriesAreCounted(t *testing.T) {
	r, now := record(t), time.Now()
	for id := range uint64(1000) {
		if id == 500 {
			now = now.Add(repeatInterval)
		}
		r.exchange(now, id+1, "Err:ErrWrongLeader", false)
	}
	r.exchange(now, 1001, "Err:ErrWrongLeader", true) // the same reply, but the command is in the log
	r.exchange(now, 1002, "Err:OK", false)
	got, err := trace.Read(r.path)
	if err != nil {
		t.Fatal(err)
	}
	var sent [][2]uint64
	count := map[trace.Kind]int{}
	for _, e := range got.Events {
		if count[e.Kind]++; e.Kind == trace.Send {
			sent = append(sent, [2]uint64{e.Message.ID, e.Index})
		}
	}
	if want := map[trace.Kind]int{trace.Send: 6, trace.Handle: 6, trace.Enter: 5, trace.Propose: 5, trace.Reply: 6, trace.Return: 6}; !maps.Equal(count, want) {
		t.Errorf("recorded %v, want %v", count, want)
	}
	if want := [][2]uint64{{1, 0}, {2, 0}, {3, 0}, {501, 497}, {1001, 499}, {1002, 0}}; !slices.Equal(sent, want) {
		t.Errorf("recorded calls and their counts are %v, want %v", sent, want)
	}
}

func TestClerkOperationsAreRecorded(t *testing.T) {
	type version uint64
	type status string
	r := record(t)
	r.invoke("Put", true, []any{"k", "v", version(3)}).Return(status("ErrMaybe"))
	r.invoke("Get", true, []any{"k"}).Return("v", version(4), status("OK"))
	r.invoke("Append", false, []any{"k", "w"}).Return()
	got, err := trace.Read(r.path)
	if err != nil {
		t.Fatal(err)
	}
	want := []trace.Operation{
		{Method: "Put", Key: "k", Value: "v", Versioned: true, Version: 3, Err: "ErrMaybe", Returned: 1},
		{Method: "Get", Key: "k", Versioned: true, HasOutput: true, Output: "v", OutputLen: 1, OutputVersion: 4, Err: "OK", Invoked: 2, Returned: 3},
		{Method: "Append", Key: "k", Value: "w", Invoked: 4, Returned: 5},
	}
	if all := trace.Operations(got.Events); !slices.Equal(all, want) {
		t.Errorf("got %+v", all)
	}
}
