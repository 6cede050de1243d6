package hook

import (
	"fmt"
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestSavesAreRecordedForTheCurrentIncarnation(t *testing.T) {
	r := record(t)
	old, current, ofPontoon, rf := new(int), new(int), new(int), &raft{}
	ends := []*client{{}, {}}
	r.make("a Raft", false, ends, 0, old, make(chan int)).Is(&raft{})
	r.make("a Raft", false, ends, 0, current, make(chan int)).Is(rf)
	r.make("Pontoon", true, []*client{{}, {}}, 1, ofPontoon, make(chan int)).Is(&raft{})
	snapshot := []byte("the state of the service")
	for _, ignored := range []any{old, ofPontoon, new(int)} {
		r.save(ignored, []byte("log"), nil, false)
	}
	r.save(current, []byte("log"), snapshot, true)
	r.save(current, []byte("log"), []byte("l"), true) // too short to recognise
	r.snapshotData(rf, snapshot)
	r.save(current, append([]byte("log"), snapshot...), nil, false)

	recorded, err := trace.Read(r.path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range recorded.Events {
		if e.Kind == trace.Save {
			got = append(got, fmt.Sprintf("%d %v %d %q", e.Last, e.Flag, e.LogTerm, e.Text))
		}
	}
	r.want(got, `3 true 24 ""`, `3 true 1 ""`, `27 false 0 "contains the snapshot"`)
}
