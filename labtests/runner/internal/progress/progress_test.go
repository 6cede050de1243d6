package progress

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCargoIsAnnouncedOnlyWhenItWorksOrWaits(t *testing.T) {
	const compiles, waits = "   Compiling serde v1\n", "    Blocking waiting for file lock on build directory\n"
	const pause = '…'
	for output, want := range map[string]string{
		waits + "    Finished `release` profile\n…": "",
		"\x1b[1m   Compiling\x1b[0m rand\n":         "building\n",
		waits + "…" + compiles + compiles:           Waiting + "\nbuilding\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			meter := New(&out)
			stderr := meter.Cargo("building")
			for _, letter := range output {
				if letter == pause {
					time.Sleep(time.Minute)
				} else {
					fmt.Fprintf(stderr, "%c", letter)
				}
			}
			meter.End()
			if out.String() != want {
				t.Errorf("%q: got %q, want %q", output, &out, want)
			}
		})
	}
}

func TestTerminalShowsTheElapsedTimeAndErrorsAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const diagnostics = "# 6.5840/raft\n./raft.go:1:2: undefined: x\n"
		var out, rest strings.Builder
		meter := &Meter{out: &out, isTerminal: true}
		fmt.Fprint(meter.Go("building", &rest), "sync\n6.5840/raft\n"+diagnostics)
		time.Sleep(2500 * time.Millisecond)
		meter.End()
		if out.String() != "building\n  1 s\r  2 s\r\x1b[K" || rest.String() != diagnostics {
			t.Errorf("got %q and %q", &out, &rest)
		}
	})
}
