package trace

import (
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

// testdata/v4-lines.trace was recorded from these lines, with a Make before the second. Commit
// d70c5664 recorded them again in testdata/d70c5664.trace. Never rewrite these files.
var format4Lines = []Line{
	{Kind: LineWrite, Field: StateMatch, Group: 2, Server: 1, Peer: 2, Call: 9, Value: -1, Name: "match[2]", Text: "-1", Stack: "a.go:1 f < a.go:9 g"},
	{At: 3 * time.Second, Before: 1, Kind: LineHold, Server: None, Peer: None, Value: 4, Age: time.Second, Name: "a.go:1 f < a.go:9 g", Text: "chan send", Stack: "b.go:2 h"},
}

func recordLines(t *testing.T, limit int64, record func(r *Recorder, now time.Time)) string {
	path := filepath.Join(t.TempDir(), "1.trace")
	r, err := createSeeded(path, limit, 7, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	record(r, time.Now())
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFormat4HasLines(t *testing.T) {
	fresh := recordLines(t, 1<<20, func(r *Recorder, now time.Time) {
		r.Line(now, &format4Lines[0])
		r.RecordAt(now, []Event{{Kind: Make, Peer: None}})
		r.Line(now.Add(3*time.Second), &format4Lines[1])
		r.RecordAt(now.Add(2500*time.Millisecond), []Event{{Kind: Kill, Peer: None}}) // an event that was held back
	})
	for _, path := range []string{fresh, "testdata/v4-lines.trace", "testdata/d70c5664.trace"} {
		got, err := Read(path)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got.Lines, format4Lines) || len(got.Events) != 2 || got.Events[1].At != 2500*time.Millisecond {
			t.Errorf("%s: lines %+v, events %+v", path, got.Lines, got.Events)
		}
	}
}

func TestLinesLeaveRoomForEvents(t *testing.T) {
	got, err := Read(recordLines(t, 1<<20, func(r *Recorder, now time.Time) {
		for range 100_000 {
			r.Line(now, &format4Lines[0])
		}
		r.Record(&Event{Kind: Make, Peer: None})
	}))
	if err != nil {
		t.Fatal(err)
	}
	if got.Full || len(got.Events) != 1 || got.Lines[len(got.Lines)-1].Kind != LinesFull {
		t.Errorf("full: %v, %d events, and the last of %d lines is %+v", got.Full, len(got.Events), len(got.Lines), got.Lines[len(got.Lines)-1])
	}
}

// testdata/v5.trace was recorded from one line of each kind that version 5 added. Never rewrite it.
func TestFormat5HasTheLinesOfServices(t *testing.T) {
	var want []Line
	for kind := LinePending; kind <= LineDelay; kind++ {
		want = append(want, Line{Kind: kind, Field: StateMatch, Group: 1, Server: 2, Peer: None, Value: int64(kind), Age: time.Second, Name: "data[k]", Text: "1\n2", Stack: "kv/a.go:1 f"})
	}
	fresh := recordLines(t, 1<<20, func(r *Recorder, now time.Time) {
		for i := range want {
			r.Line(now, &want[i])
		}
		r.RecordAt(now, []Event{{Kind: Failure}})
	})
	for _, path := range []string{fresh, "testdata/v5.trace"} {
		if got, err := Read(path); err != nil || !reflect.DeepEqual(got.Lines, want) {
			t.Errorf("%s: %+v, %v", path, got, err)
		}
	}
}

func TestReadLastOutlinesTheBeginning(t *testing.T) {
	events := []Event{{Kind: Make}, {Kind: State}, {Kind: Propose}, {Kind: Propose, Flag: true}, {Kind: Receive}, {Kind: State, Term: 9}, {Kind: Failure}}
	got, err := ReadLast(recordLines(t, 1<<20, func(r *Recorder, now time.Time) { r.RecordAt(now, events) }), 2)
	if want := append(events[:1:1], events[3:]...); err != nil || !reflect.DeepEqual(got.Events, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
