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

// Exit replaces os.Exit. If a simulated server calls it with code 0, only that server exits. In all
// other cases the real process exits, which ends the test. (A server that exits with an error would
// fail the lab's test anyway.)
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
// operation. Stopping a goroutine at an arbitrary point would be unsafe, because it might hold a
// lock that all simulated processes share, such as a logger's.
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
// look it up. The argument is the ID that the Go runtime gave to that goroutine. Identify takes no
// lock, so use it only with labrun's patched Go runtime, while that runs one goroutine at a time.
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
