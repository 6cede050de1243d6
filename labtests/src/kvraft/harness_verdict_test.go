//go:build selftest

package kvraft

// What fails a test: each mistake is made in a process of its own.

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"6.5840/selftest"
)

// A harnessCase is one demand, met or not.
type harnessCase struct {
	name string
	make func(cfg *config)
	want string // in the output, if the test fails; "" if it must pass
}

// harnessCases runs each case in a process of its own.
func harnessCases(t *testing.T, cases []harnessCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			out, passed := selftest.Child(t, func() {
				synctest.Test(t, func(t *testing.T) {
					cfg := harnessConfig(t, 2)
					defer cfg.cleanup()
					c.make(cfg)
					fmt.Println("all demands are met")
				})
			})
			if out == "" {
				return
			}
			if passed != (c.want == "") || !strings.Contains(out, c.want) || !passed && !strings.Contains(out, "--- FAIL") {
				t.Errorf("passes: %v; the output should have %q:\n%s", passed, c.want, out)
			}
			if met := strings.Contains(out, "all demands are met"); met && c.want != "" && c.name != "late cleanup" {
				t.Errorf("the test goes on:\n%s", out)
			}
		})
	}
}

func TestHarnessFailsTheTest(t *testing.T) {
	sizes := func(max, state, snapshot int) func(cfg *config) {
		return func(cfg *config) {
			cfg.maxraftstate = max
			cfg.saved[1].Save(make([]byte, state), make([]byte, snapshot))
			cfg.checkSizes()
		}
	}
	harnessCases(t, []harnessCase{
		{"largest state", sizes(1000, 8000, 100000), ""},
		{"state too large", sizes(1000, 8001, 0), "a Raft state of 8001 bytes is too large; the limit is 8000"},
		{"no snapshots", sizes(-1, 100000, 0), ""},
		{"snapshot against orders", sizes(-1, 0, 1), "there is a snapshot of 1 bytes, but maxraftstate is -1"},
		{"end in time", func(cfg *config) { time.Sleep(120 * time.Second); cfg.end() }, ""},
		{"late end", func(cfg *config) { time.Sleep(120*time.Second + 1); cfg.end() }, "longer than 120 seconds"},
		{"late cleanup", func(cfg *config) { time.Sleep(120*time.Second + 1) }, "longer than 120 seconds"},
	})
}
