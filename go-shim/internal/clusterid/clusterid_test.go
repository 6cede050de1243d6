package clusterid

import (
	"math/rand/v2"
	"testing"
)

func TestStoredIDKeepsItsMark(t *testing.T) {
	const stored = 0xb3d6ca123456789a
	if !IsMarked(stored) {
		t.Errorf("%#x is not marked", uint64(stored))
	}
	for bit := range 64 {
		if IsMarked(stored ^ 1<<bit) {
			t.Errorf("the ID is still marked after a change of bit %d", bit)
		}
	}
}

func TestOnlyNewRecoveredMarksAnID(t *testing.T) {
	if IsMarked(0) {
		t.Error("a missing ID is marked")
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		if id := NewRecovered(); !IsMarked(id) {
			t.Fatalf("%#x is not marked", id)
		}
		if id := random.Uint64(); IsMarked(id) {
			t.Fatalf("%#x is marked", id)
		}
	}
}
