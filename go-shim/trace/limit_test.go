package trace

import (
	"bytes"
	"errors"
	"runtime"
	"testing"
	"time"
)

// repeated returns a file with n copies of an event.
func repeated(e Event, n int) []byte {
	one := fileOf(1e18, e)
	return append(one[:headerSize:headerSize], bytes.Repeat(one[headerSize:], n)...)
}

func TestTooLongTraceIsRejectedWithoutBeingLoaded(t *testing.T) {
	dir, half := t.TempDir(), repeated(Event{Kind: Alive, Peer: None}, maxRecords/2)
	write(t, dir, "a.trace", half)
	write(t, dir, "b.trace", half)
	if err := CheckLength(dir); err != nil {
		t.Fatalf("at the limit: %v", err)
	}
	write(t, dir, "c.trace", repeated(Event{Kind: printed, Peer: None, Text: "a"}, 1))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Read(dir)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTooLong) || allocated > 1<<20 {
		t.Errorf("one record over the limit: %v, after allocating %d bytes", err, allocated)
	}
}

func TestTooLongTraceGetsItsFailureAndIsReadInParts(t *testing.T) {
	path := write(t, t.TempDir(), "a.trace", repeated(Event{Kind: Alive, Peer: None}, maxRecords+1))
	if err := AddFailure(path, "it hangs", time.Time{}); err != nil {
		t.Fatal(err)
	}
	if first, more, err := ReadFirst(path, 10); err != nil || !more || len(first.Events) != 10 {
		t.Errorf("the beginning: more is %v, %v", more, err)
	}
	if last, err := ReadLast(path, 10); err != nil || len(last.Events) != 10 || last.Events[9].Text != "it hangs" {
		t.Errorf("the end: %+v, %v", last, err)
	}
}
