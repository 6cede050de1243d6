package service

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"

	"pontoon.dev/go-shim/trace"
)

// randomHistory runs clerks against a correct store, one step at a time: call, execute, return.
func randomHistory(r *rand.Rand, versioned bool, clerks, steps int) (history []*trace.Operation) {
	var value string
	var version uint64
	current, executed := make([]*trace.Operation, clerks), make([]bool, clerks)
	for at := range steps {
		switch id := r.IntN(clerks); {
		case current[id] == nil:
			op := &trace.Operation{Method: "Get", Versioned: versioned, HasOutput: true, Invoked: at + 1, Returned: -1}
			if r.IntN(2) == 0 {
				op.Method, op.Value, op.HasOutput, op.Version = "Append", fmt.Sprintf("<%d>", at), false, version
				if versioned || r.IntN(5) == 0 {
					op.Method = "Put"
				}
			}
			current[id], executed[id], history = op, false, append(history, op)
		case executed[id]:
			current[id].Returned, current[id] = at+1, nil
		default:
			op := current[id]
			switch op.Err, executed[id] = errOK, true; {
			case op.Method == "Get":
				op.Output, op.OutputLen, op.OutputVersion = value, len(value), version
			case op.Method == "Append":
				value += op.Value
			case !versioned:
				value = op.Value
			case op.Version == version:
				value, version = op.Value, version+1
			default:
				op.Err = errVersion
			}
			if versioned && op.Method == "Put" && r.IntN(4) == 0 {
				op.Err = errMaybe
			}
		}
	}
	return history
}

// linearizable is the reference: porcupine on the whole history, with a model that knows no shortcuts.
func linearizable(history []*trace.Operation) bool {
	type cell struct {
		value   string
		version uint64
	}
	var ops []porcupine.Operation
	for _, op := range history {
		if op.Returned >= 0 {
			ops = append(ops, porcupine.Operation{Input: op, Call: int64(op.Invoked), Return: int64(op.Returned)})
		} else if op.Method != "Get" {
			ops = append(ops, porcupine.Operation{Input: op, Call: int64(op.Invoked), Return: math.MaxInt64})
		}
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return cell{} },
		Step: func(before, input, _ any) (bool, any) {
			switch c, op := before.(cell), input.(*trace.Operation); {
			case op.Method == "Get":
				return c == cell{op.Output, op.OutputVersion}, c
			case op.Method == "Append":
				return true, cell{value: c.value + op.Value}
			case !op.Versioned:
				return true, cell{value: op.Value}
			case op.Version == c.version:
				return op.Returned < 0 || op.Err != errVersion, cell{op.Value, c.version + 1}
			default:
				return op.Returned < 0 || op.Err != errOK, c
			}
		},
	}, ops)
}

func TestSearchAgreesWithACheckOfTheWholeHistory(t *testing.T) {
	broken := 0
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 1))
		history := randomHistory(r, seed%2 == 0, 1+r.IntN(3), 240)
		if ops := new(search).smallest(history); ops != nil {
			t.Fatalf("seed %d: a correct history has the contradiction %v", seed, ops)
		}
		// One Get returns the result of another.
		reads := slices.DeleteFunc(slices.Clone(history), func(op *trace.Operation) bool { return !op.HasOutput || op.Returned < 0 })
		victim, other := reads[r.IntN(len(reads))], reads[r.IntN(len(reads))]
		victim.Output, victim.OutputLen, victim.OutputVersion = other.Output, other.OutputLen, other.OutputVersion
		ops := new(search).smallest(history)
		if (ops == nil) != linearizable(history) {
			t.Fatalf("seed %d: the search found %d operations, and the reference disagrees", seed, len(ops))
		}
		if ops != nil {
			if broken++; !slices.Contains(ops, victim) || len(ops) > 4 {
				t.Errorf("seed %d: %d operations; with the changed Get: %v", seed, len(ops), slices.Contains(ops, victim))
			}
		}
	}
	if broken < 300 {
		t.Errorf("only %d histories were broken", broken)
	}
}

func TestOneLostAppendAmongManyIsFound(t *testing.T) {
	var history []*trace.Operation
	get := &trace.Operation{Method: "Get", HasOutput: true, Invoked: 3000, Returned: 3001}
	for i := range 1000 {
		history = append(history, &trace.Operation{Method: "Append", Value: fmt.Sprintf("<%d>", i), Invoked: 2*i + 1, Returned: 2*i + 2})
		if i != 700 {
			get.Output += history[i].Value
		}
	}
	get.OutputLen = len(get.Output)
	if ops := new(search).smallest(append(history, get)); !slices.Equal(ops, []*trace.Operation{history[700], get}) {
		t.Errorf("got %d operations", len(ops))
	}
}
