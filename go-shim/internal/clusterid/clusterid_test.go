package clusterid

import (
	"math/rand/v2"
	"testing"
)

func TestStoredIDKeepsItsMark(t *testing.T) {
	const stored = 0xb3d6ca123456789a
	if !IsRecovered(stored) {
		t.Errorf("%#x is not marked", uint64(stored))
	}
	for bit := range 64 {
		if IsRecovered(stored ^ 1<<bit) {
			t.Errorf("the ID is still marked after a change of bit %d", bit)
		}
	}
}

func TestOnlyNewRecoveredMarksAnID(t *testing.T) {
	if IsRecovered(0) {
		t.Error("a missing ID is marked")
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		if id := NewRecovered(); !IsRecovered(id) {
			t.Fatalf("%#x is not marked", id)
		}
		if id := random.Uint64(); IsRecovered(id) {
			t.Fatalf("%#x is marked", id)
		}
	}
}
