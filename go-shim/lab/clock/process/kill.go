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

// Exit replaces os.Exit. If a simulated server calls it with code 0, only that server exits. Any
// other call exits the real process and so ends the test, because the lab's tester fails every test
// in which a server has died.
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

// Check blocks forever if the caller's simulated process has been killed. This is how the
// goroutines of a killed process stop. The labrun tool inserts a call after every blocking
// operation, so a goroutine does not stop in the middle of non-blocking code that holds a shared
// lock, such as a logger's.
func Check() {
	if p := current().process; p != nil && p.dead.Load() {
		park()
	}
}

// park blocks forever. Unlike runtime.Goexit it runs no deferred call, and neither does SIGKILL.
//
//go:noinline
func park() { select {} }

// Owned returns a function that runs f as part of the caller's simulated process. The labrun tool
// wraps the callback of time.AfterFunc in it, because a timer's goroutine would otherwise belong to
// no process.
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

// Identify records which simulated process the calling goroutine belongs to, so that [Stopped] can
// look it up. goroutine is the caller's goroutine ID. These IDs are available only in a run with a
// seed, where one goroutine runs at a time.
func Identify(goroutine uint64) {
	if p := current().process; p != nil {
		owners[goroutine%uint64(len(owners))] = uint32(p.Pid)
	}
}

// Stopped reports whether the goroutine with this ID belongs to a simulated process that has been
// killed. It returns false if the goroutine has not called [Identify].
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
