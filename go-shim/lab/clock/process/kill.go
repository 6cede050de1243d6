//go:build go1.25

package process

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"os"
	"runtime/pprof"
	"slices"
)

// Kill ends the process, as SIGKILL does.
func (p *Process) Kill() error {
	err := p.exit(errors.New("signal: killed"))
	Check() // a process may kill itself
	return err
}

// Exit replaces os.Exit. A server that fails ends the test, as does a panic or log.Fatal: the
// lab's tester fails every test in which a server has died.
func Exit(code int) {
	Check()
	p := server()
	if p == nil || code != 0 {
		os.Exit(code)
	}
	_ = p.exit(nil) // Check has shown that it runs
	park()
}

func (p *Process) exit(status error) error {
	if p.dead.Swap(true) {
		return os.ErrProcessDone
	}
	system.mu.Lock()
	open := slices.SortedFunc(maps.Keys(p.resources), func(a, b io.Closer) int { return cmp.Compare(p.resources[a], p.resources[b]) })
	clear(p.services)
	system.mu.Unlock()
	for _, resource := range open {
		_ = resource.Close() // it may have been closed meanwhile
	}
	p.status = status
	close(p.exited)
	return nil
}

// hold makes the process close a resource when it exits. The caller holds system.mu.
func (p *Process) hold(resource io.Closer) {
	system.opened++
	p.resources[resource] = system.opened
}

// Check blocks forever if the caller's simulated process has been killed. labrun inserts it after
// every blocking operation, so a goroutine never stops inside a critical section that does not
// block, such as a logger's.
func Check() {
	if p := current().process; p != nil && p.dead.Load() {
		park()
	}
}

// park blocks forever. Unlike runtime.Goexit it runs no deferred call, and neither does SIGKILL.
//
//go:noinline
func park() { select {} }

// Owned wraps the function of time.AfterFunc, so that it runs in the caller's process.
func Owned(f func()) func() {
	r := current()
	return func() {
		pprof.SetGoroutineLabels(r.label)
		Check()
		f()
	}
}

// owners has the Pid of recent goroutines, at their IDs modulo its length.
var owners [1 << 20]uint32

// Identify records the ID of the calling goroutine for [Stopped]. Goroutine IDs are available only
// in a seeded run, where one goroutine runs at a time.
func Identify(goroutine uint64) {
	if p := current().process; p != nil {
		owners[goroutine%uint64(len(owners))] = uint32(p.Pid)
	}
}

// Stopped reports whether an identified goroutine belongs to a process that has been killed.
//
//go:norace
func Stopped(goroutine uint64) bool {
	pid := owners[goroutine%uint64(len(owners))]
	if pid == 0 {
		return false
	}
	system.mu.Lock()
	defer system.mu.Unlock()
	return system.processes[pid].dead.Load()
}
