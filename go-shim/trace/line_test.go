package trace

import (
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

// testdata/v4-lines.trace was recorded from these lines, with a Make before the second. Never rewrite it.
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
	for _, path := range []string{fresh, "testdata/v4-lines.trace"} {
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
