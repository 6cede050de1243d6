package forward

import (
	"context"
	"errors"
	"testing"
)

func add(tracker *Tracker, command []byte) *Call { return tracker.Add([][]byte{command}, 1<<30)[0] }

func TestEarlyResultsAreBounded(t *testing.T) {
	var tracker Tracker
	command := []byte("increment")
	kept, dropped := add(&tracker, command), add(&tracker, command)
	batch, _ := tracker.Take(Message{Term: 1})
	const last = 2 * (earlyMax + 10)
	for index := uint64(1); index < last; index += 2 {
		tracker.Applied(index, 1, true, command, index)
		tracker.Applied(index+1, 1, true, []byte("another command"), nil)
	}
	if len(batch.early) != earlyMax {
		t.Errorf("%d results are kept", len(batch.early))
	}
	tracker.Place(batch, []uint64{2*earlyMax - 1, last - 1}, nil)
	if value, err := tracker.Wait(context.Background(), kept); value != uint64(2*earlyMax-1) || err != nil {
		t.Errorf("a kept result: %v, %v", value, err)
	}
	if _, err := tracker.Wait(context.Background(), dropped); err != ErrOvertaken {
		t.Errorf("a dropped result: %v", err)
	}
}

func TestOnlyProofMakesACommandSuperseded(t *testing.T) {
	unknown := errors.New("unknown")
	laterTerm := func(t *Tracker) { t.Applied(9, 3, false, nil, nil) }
	for name, test := range map[string]struct {
		events func(*Tracker)
		want   error
	}{
		"no later term":    {func(t *Tracker) { t.Applied(8, 2, true, []byte("y"), nil) }, unknown},
		"an equal command": {func(t *Tracker) { t.Applied(8, 2, true, []byte("x"), nil); laterTerm(t) }, unknown},
		"a snapshot":       {func(t *Tracker) { t.Restored(8, 2); laterTerm(t) }, unknown},
		"other commands":   {func(t *Tracker) { t.Applied(8, 2, true, []byte("y"), nil); laterTerm(t) }, ErrSuperseded},
	} {
		var tracker Tracker
		call := add(&tracker, []byte("x"))
		batch, _ := tracker.Take(Message{Term: 2})
		test.events(&tracker)
		tracker.Abandon(batch, unknown)
		if _, err := tracker.Wait(context.Background(), call); err != test.want {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

func TestReceiptsMayArriveInAnyOrder(t *testing.T) {
	var tracker Tracker
	var calls []*Call
	var batches []*Batch
	for range Lanes {
		if _, isFull := tracker.InFlight(); isFull {
			t.Fatalf("only %d lanes", len(batches))
		}
		calls = append(calls, add(&tracker, []byte("x")))
		batch, _ := tracker.Take(Message{Term: 1})
		batches = append(batches, batch)
	}
	if _, isFull := tracker.InFlight(); !isFull {
		t.Error("a lane is left")
	}
	indexes := [Lanes]uint64{5, 2, 8, 3, 1, 7, 4, 6}
	tracker.Applied(1, 1, true, []byte("x"), uint64(1))
	for i, batch := range batches {
		tracker.Place(batch, indexes[i:i+1], nil)
	}
	for index := uint64(2); index <= Lanes; index++ {
		tracker.Applied(index, 1, true, []byte("x"), index)
	}
	for i, call := range calls {
		if value, err := tracker.Wait(context.Background(), call); value != indexes[i] {
			t.Errorf("index %d: %v, %v", indexes[i], value, err)
		}
	}
}
