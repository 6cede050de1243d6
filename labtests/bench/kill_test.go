package main

import "testing"

func TestLedgerNoticesLostAndRepeatedWrites(t *testing.T) {
	writes := new(ledger)
	writes.sent[1].Store(3)
	writes.acknowledged[1].Store(2)
	for version, isRight := range []bool{false, false, true, true, false} {
		if err := writes.check([]int64{0, int64(version)}); (err == nil) != isRight {
			t.Errorf("version %d: %v", version, err)
		}
	}
}
