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
