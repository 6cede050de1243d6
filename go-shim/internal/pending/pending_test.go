package pending

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
)

var errSuperseded, errFailed = errors.New("superseded"), errors.New("failed")

// Random operations, in any order of indexes, give each call the result that a map gives it.
func TestCallsAgreeWithAMap(t *testing.T) {
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var calls Calls
		model := map[uint64]*Call{}
		expect := func(ctx context.Context, index uint64, wantValue any, wantErr error) {
			t.Helper()
			call := model[index]
			delete(model, index)
			if ctx != cancelled && len(call.done) == 0 {
				t.Fatalf("seed %d: the call at %d is not settled", seed, index)
			}
			value, err := calls.Wait(ctx, call)
			if value != wantValue || err != wantErr || call.Index != index {
				t.Fatalf("seed %d: the call at %d got %v, %v at %d, want %v, %v", seed, index, value, err, call.Index, wantValue, wantErr)
			}
			if err == nil {
				calls.Recycle(call)
			}
		}
		for range 500 {
			index, term := 1+random.Uint64N(20), 1+random.Uint64N(2)
			call := model[index]
			switch choice := random.IntN(10); {
			case choice < 5 && call == nil:
				model[index] = calls.Add(index, term)
			case choice < 8:
				calls.Applied(index, term, index, errSuperseded)
				if call != nil && call.Term == term {
					expect(context.Background(), index, index, nil)
				} else if call != nil {
					expect(context.Background(), index, nil, errSuperseded)
				}
			case choice == 8 && call != nil:
				expect(cancelled, index, nil, context.Canceled)
			case choice == 9:
				calls.Fail(errFailed, func(c *Call) bool { return c.Index > index+10 })
				for at := range model {
					if at > index+10 {
						expect(context.Background(), at, nil, errFailed)
					}
				}
			}
			if calls.Len() != len(model) || calls.Resuming() != 0 {
				t.Fatalf("seed %d: %d waiting and %d resuming calls, want %d and 0", seed, calls.Len(), calls.Resuming(), len(model))
			}
		}
	}
}

func TestListDoesNotGrowWhileCallsOverlap(t *testing.T) {
	var calls Calls
	for index := uint64(1); index < 10000; index++ {
		calls.Add(index+8, 1)
		calls.Applied(index, 1, nil, errSuperseded)
	}
	if calls.Len() != 8 || cap(calls.list) > 64 {
		t.Fatalf("%d waiting calls in a list of capacity %d, want 8 in at most 64", calls.Len(), cap(calls.list))
	}
}

func TestCallCancelledBeforeItsEntryIsNotRegistered(t *testing.T) {
	var calls Calls
	call := calls.New()
	calls.Refuse(call, errFailed)
	calls.AddAll(1, 1, []*Call{call, calls.New()})
	if _, err := calls.Wait(context.Background(), call); err != errFailed || calls.Len() != 1 {
		t.Fatalf("got %v and %d waiting calls, want %v and 1", err, calls.Len(), errFailed)
	}
}
