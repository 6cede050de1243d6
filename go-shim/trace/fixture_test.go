package trace

import (
	"encoding/json"
	"os"
	"reflect"
	"testing"
)

// testdata/v1.trace was recorded by commit f46fc80. It has every kind of event and the extreme
// values of every field. testdata/v1.json lists its events. Never rewrite these files.
func TestFormat1IsReadCompletely(t *testing.T) {
	listed, err := os.ReadFile("testdata/v1.json")
	if err != nil {
		t.Fatal(err)
	}
	var want Trace
	if err := json.Unmarshal(listed, &want); err != nil {
		t.Fatal(err)
	}
	got, err := Read("testdata/v1.trace")
	if err != nil {
		t.Fatal(err)
	}
	if !got.Begin.Equal(want.Begin) || got.Full || len(got.Events) != len(want.Events) {
		t.Fatalf("%d events from %v (full: %v), want %d from %v", len(got.Events), got.Begin, got.Full, len(want.Events), want.Begin)
	}
	for i, event := range got.Events {
		if !reflect.DeepEqual(event, want.Events[i]) {
			t.Errorf("event %d is %+v, want %+v", i, event, want.Events[i])
		}
	}
}

// testdata/v3.trace was recorded from these events. Commit 9c687ee recorded them again in
// testdata/9c687ee.trace, with a seed and a print. Never rewrite these files.
func TestFormat3HasSaves(t *testing.T) {
	want := []Event{
		{Kind: Save, Server: 1, Peer: None, Last: 300},
		{Kind: Save, Server: 2, Peer: None, Group: 1, Flag: true, Last: 2000, LogTerm: 1500, Text: HasSnapshot},
	}
	for _, path := range []string{"testdata/v3.trace", "testdata/9c687ee.trace"} {
		got, err := Read(path)
		if err != nil {
			t.Fatal(err)
		}
		for i := range got.Events {
			got.Events[i].At = 0
		}
		if !reflect.DeepEqual(got.Events, want) {
			t.Errorf("%s: got %+v, want %+v", path, got.Events, want)
		}
		if path == "testdata/9c687ee.trace" && (got.Seed != 77 || len(got.Prints) != 1 || got.Prints[0].Text != "between\n") {
			t.Errorf("%s: seed %d, prints %+v", path, got.Seed, got.Prints)
		}
	}
}
