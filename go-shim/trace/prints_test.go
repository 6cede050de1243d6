package trace

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func recordSeeded(t *testing.T, limit int64, seed uint64, more func(*Recorder)) string {
	path := filepath.Join(t.TempDir(), "seeded.trace")
	synctest.Test(t, func(t *testing.T) {
		r, err := createSeeded(path, limit, seed, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		r.Print("before\n")
		time.Sleep(time.Second)
		r.Record(&Event{Kind: Make, Peer: None})
		time.Sleep(time.Second)
		r.Print("between\n")
		more(r)
		r.Record(&Event{Kind: Kill, Peer: None})
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	})
	return path
}

// testdata/v2.trace was written by recordSeeded. Never rewrite it.
func TestFormat2HasSeedAndPrints(t *testing.T) {
	want := &Trace{
		Events: []Event{{Kind: Make, Peer: None}, {At: time.Second, Kind: Kill, Peer: None}},
		Begin:  time.Date(2000, 1, 1, 0, 0, 1, 0, time.UTC),
		Seed:   MaxSeed, Prints: []Print{{0, 0, "before\n"}, {time.Second, 1, "between\n"}},
	}
	for _, path := range []string{recordSeeded(t, 0, MaxSeed, func(*Recorder) {}), "testdata/v2.trace"} {
		if got, err := Read(path); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", path, got, err)
		}
	}
	if got, err := Read(recordSeeded(t, 0, 0, func(*Recorder) {})); err != nil || got.Seed != 0 || got.Prints != nil {
		t.Errorf("without a seed: got %+v, %v", got, err)
	}
}

func TestPrintsLeaveRoomForEvents(t *testing.T) {
	got, err := Read(recordSeeded(t, 8<<10, 1, func(r *Recorder) {
		for range 10_000 {
			r.Print("x")
		}
	}))
	if err != nil || got.Full || len(got.Events) != 2 || !strings.Contains(got.Prints[len(got.Prints)-1].Text, "no room for later prints") {
		t.Errorf("got %+v, %v", got, err)
	}
}
