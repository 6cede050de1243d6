package goexit

import (
	"runtime"
	"testing"
)

func TestRunReportsOnlyGoexit(t *testing.T) {
	for name, test := range map[string]struct {
		task      func()
		wantExits int
		wantPanic any
	}{
		"return": {func() {}, 0, nil},
		"panic":  {func() { panic("bug") }, 0, "bug"},
		"Goexit": {runtime.Goexit, 2, nil},
	} {
		exits, recovered := 0, make(chan any)
		count := func() { exits++ }
		go func() {
			defer func() { recovered <- recover() }()
			Run(func() { Run(test.task, count) }, count)
		}()
		if got := <-recovered; got != test.wantPanic || exits != test.wantExits {
			t.Errorf("%s: %d reports, and the panic is %v", name, exits, got)
		}
	}
}
