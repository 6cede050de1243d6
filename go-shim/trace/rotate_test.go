package trace

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// A recording that rotates has its latest events in two files at most, and each file says
// whom its numbers stand for.
func TestRotate(t *testing.T) {
	const limit = 4000
	r, path := create(t, limit)
	r.Rotate()
	own := r.Number(1 << 60)
	for i := uint64(1); i <= 5000; i++ {
		r.Record(&Event{Kind: Commit, Server: own, Peer: None, Index: i})
		files, err := os.ReadDir(filepath.Dir(path))
		if err != nil || len(files) > 2 {
			t.Fatalf("%d files: %v", len(files), err)
		}
	}
	if r.Turn() < 10 {
		t.Errorf("%d files were full", r.Turn())
	}
	events := mustRead(t, filepath.Dir(path)).Events
	names, first := 0, uint64(0)
	for _, e := range events {
		if e.Kind == Name {
			names++
		} else if first == 0 {
			first = e.Index
		}
	}
	last := events[len(events)-1].Index
	if names != 2 || last != 5000 || len(events)-names != int(last-first+1) || !slices.ContainsFunc(events, func(e Event) bool { return e.Digest == 1<<60 }) {
		t.Errorf("%d events from %d to %d, %d names", len(events), first, last, names)
	}
	var none *Recorder
	none.Rotate()
	if none.Turn() != 0 {
		t.Error("without a recording there is a file")
	}
}

// Events keep their order and their intervals across files, however late they are recorded, and
// also if they have the same time.
func TestRotationKeepsTimes(t *testing.T) {
	r, path := create(t, 1000)
	r.Rotate()
	at, times := time.Now().Add(-time.Hour), []time.Time{}
	for batch := range 200 {
		at = at.Add(time.Duration(batch%7) * time.Millisecond)
		events := make([]Event, 1+batch%5)
		for i := range events {
			events[i] = Event{Kind: Commit, Peer: None, Index: uint64(len(times))}
			times = append(times, at)
		}
		r.RecordAt(at, events)

		trace, err := Read(filepath.Dir(path))
		if err != nil {
			t.Fatal(err)
		}
		first := len(times) - len(trace.Events)
		for i, e := range trace.Events {
			want := times[first+i].Sub(times[first])
			if e.Index != uint64(first+i) || e.At.Round(time.Microsecond) != want {
				t.Fatalf("after %d rotations, got event %d at %v, want event %d at %v", r.Turn(), e.Index, e.At, first+i, want)
			}
		}
	}
	if r.Turn() < 4 { // by then, a newer file has had the name that sorts first
		t.Errorf("only %d rotations", r.Turn())
	}
}
