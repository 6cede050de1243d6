package script

import (
	"runtime"
	"testing"
	"time"
)

func TestLongStringIsNotCopiedForANumber(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, err := run(t, NewMachine(), `return tonumber(string.rep('\255', 2^24), 16)`, time.Hour)
	runtime.ReadMemStats(&after)
	if got != "$-1\r\n" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 3<<24 {
		t.Errorf("a string of 16 MiB took %d MiB", allocated>>20)
	}
}
