package main

import (
	"os"
	"strings"
	"testing"
)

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

func TestKillRoundsKeepTheLogsOfAnEtcdThatDoesNotStart(t *testing.T) {
	err := run(t.Context(), mustParse(t, "kill false"))
	if err == nil || !strings.Contains(err.Error(), "exit status 1") {
		t.Fatalf("got %v", err)
	}
	_, dir, _ := strings.Cut(err.Error(), "logs and data are in ")
	if members, _ := os.ReadDir(dir); len(members) != 3 {
		t.Errorf("no directory with three members in %q", err)
	}
}
