package trace

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// testdata/v4.trace was recorded from these operations and a LateReceive. Never rewrite it.
var format4 = []Operation{
	{Method: "Append", Key: "a b", Value: "x\n\"", Invoked: 0, Returned: 1},
	{Method: "Get", Key: "a b", HasOutput: true, Output: "x\n\"", OutputLen: 3, Invoked: 2, Returned: 3},
	{Method: "Get", Key: "a b", HasOutput: true, Output: "x\ny", OutputLen: 3, Invoked: 4, Returned: 5},
	{Method: "Put", Key: "k", Value: "v", Versioned: true, Version: 3, Err: "ErrMaybe", Invoked: 6, Returned: 7},
	{Method: "Get", Key: "k", Versioned: true, HasOutput: true, Output: "v", OutputLen: 1, OutputVersion: 4, Err: "OK", Invoked: 8, Returned: 9},
	{Method: "Get", Key: "k", Versioned: true, Invoked: 10, Returned: -1},
}

func encodeOperations(all []Operation) (events []Event) {
	var encoder OperationEncoder
	for _, op := range all {
		invoke := encoder.Invoke(&op)
		if events = append(events, invoke); op.Returned >= 0 {
			events = append(events, encoder.Result(invoke.Last, &op))
		}
	}
	return events
}

func TestFormat4HasOperations(t *testing.T) {
	got, err := Read("testdata/v4.trace")
	if err != nil {
		t.Fatal(err)
	}
	for _, events := range [][]Event{got.Events, encodeOperations(format4)} {
		if all := Operations(events); !reflect.DeepEqual(all, format4) {
			t.Errorf("got %+v", all)
		}
	}
	if last := got.Events[len(got.Events)-1]; last.Kind != LateReceive || last.Server != 2 || last.Index != 7 {
		t.Errorf("the last event is %+v", last)
	}
}

func TestLongValuesAreRecordedInPart(t *testing.T) {
	long := strings.Repeat("é123", 5000)
	get := Operation{Method: "Get", Key: "k", HasOutput: true, Output: long}
	path := filepath.Join(t.TempDir(), "1.trace")
	r, err := Create(path, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	r.RecordAll(encodeOperations([]Operation{{Method: "Put", Key: "k", Value: long}, get, get, get}))
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	got, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	all := Operations(got.Events)
	if !all[0].Truncated || all[1].Output != long[:maxNewText] || all[1].OutputLen != len(long) || all[2].Output != long || all[3].Output != long {
		t.Errorf("truncated: %v; outputs of %d, %d and %d bytes", all[0].Truncated, len(all[1].Output), len(all[2].Output), len(all[3].Output))
	}
	if text := got.Events[7].Text; text != "\n" {
		t.Errorf("an unchanged value takes %d bytes", len(text))
	}
}
