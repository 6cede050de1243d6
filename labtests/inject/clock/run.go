package clock

import (
	"fmt"
	"maps"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/inject/clock/process"
	"pontoon.dev/inject/clock/protocol"
)

// Tests maps names to test functions.
type Tests map[string]func(*testing.T)

var registered = Tests{}

// Register makes tests known to Run. Call it from an init function.
func Register(tests Tests) { maps.Copy(registered, tests) }

// virtual is true in a process that labrun started for Run.
var virtual = os.Getenv(protocol.TestEnv) != ""

// tickEvery is how often the bubble publishes its time.
const tickEvery = 100 * time.Millisecond

// session is the one run of a test that a process has.
type session struct {
	name               string
	limit, still, wall time.Duration
	status             *os.File
	begin              time.Time // on both clocks

	elapsed atomic.Int64              // virtual time at the last tick
	test    atomic.Pointer[testing.T] // nil until the test starts
	done    chan result
}

type result struct {
	state   string
	elapsed time.Duration
}

// Run runs one test in virtual time, and writes its result to the status file that the labrun tool
// reads. The environment variable [protocol.TestEnv] names the test, which must have been passed to
// [Register]. Unlike synctest.Test, Run allows the test to leave goroutines behind.
func Run(t *testing.T) {
	s, err := newSession()
	if err != nil {
		t.Fatal(err)
	}
	if !advanceDuringWaits(!timersOutside.Load() && !goroutinesOutside()) {
		note("the runtime of %s does not have the tables that labrun changes, so the virtual clock stops while a goroutine waits for a lock", runtime.Version())
	}
	// The first Notify of a process starts a goroutine that waits in a system call. Inside
	// the bubble it would stop the clock.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGWINCH)
	never, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	s.begin = time.Now().Round(0)
	if seeded {
		s.begin = seedStart.Add(time.Millisecond)
		s.timePrints()
	}
	go synctest.Test(t, func(*testing.T) {
		r := s.runTest()
		if seeded {
			patch.freeze() // what ran until the process exits would differ between runs
		}
		s.done <- r
		_, _ = never.Read(make([]byte, 1)) // waiting for I/O stops the clock
		_ = writer.Close()                 // not reached; keeps the finalizer from closing it
	})
	r := s.watch()
	if err := s.report(r.state, r.elapsed); err != nil {
		panic(err)
	}
	if r.state == protocol.Fail {
		t.Fail()
	}
}

func newSession() (*session, error) {
	s := &session{name: os.Getenv(protocol.TestEnv), done: make(chan result, 1)}
	if registered[s.name] == nil {
		return nil, fmt.Errorf("%s=%q is not a test of this package", protocol.TestEnv, s.name)
	}
	if os.Getenv(protocol.SeedEnv) != "" && !seeded {
		return nil, fmt.Errorf("%s is set, but the runtime does not have labrun's patch", protocol.SeedEnv)
	}
	var err error
	for name, d := range map[string]*time.Duration{protocol.LimitEnv: &s.limit, protocol.StillEnv: &s.still, protocol.WallEnv: &s.wall} {
		if *d, err = time.ParseDuration(os.Getenv(name)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	s.status, err = os.OpenFile(os.Getenv(protocol.StatusEnv), os.O_WRONLY, 0)
	return s, err
}

// runTest runs inside the bubble.
func (s *session) runTest() result {
	// A bubble starts in the year 2000. Catch up with the wall clock, so that times taken
	// during package initialization lie in the past and seeds differ between runs.
	time.Sleep(time.Until(s.begin))
	s.watchLimits()
	s.tick()
	delayed.resume = make(chan struct{})
	var locks lockWatch
	time.AfterFunc(0, locks.sample)
	time.AfterFunc(s.limit, func() { stop(s.limit, "") })
	// The T that synctest provides rejects Run, Parallel and Deadline. RunTests creates an
	// ordinary one, with the test's own name.
	all := func(_, _ string) (bool, error) { return true, nil }
	ok := testing.RunTests(all, []testing.InternalTest{{Name: s.name, F: func(t *testing.T) {
		s.test.Store(t)
		watchStalls()
		process.Begin(testerDelay, t.Failed)
		registered[s.name](t)
	}}})
	r := result{protocol.Pass, time.Since(s.begin)}
	switch t := s.test.Load(); {
	case !ok || t == nil:
		r.state = protocol.Fail
		locks.print()
	case t.Skipped():
		r.state = protocol.Skip
	}
	return r
}

// tick shows the watchdog that the virtual clock advances.
func (s *session) tick() {
	ignoreSync()
	s.elapsed.Store(int64(time.Since(s.begin)))
	stalled.Store(false)
	observeSync()
	time.AfterFunc(tickEvery, s.tick)
}

// report overwrites the status file.
func (s *session) report(state string, elapsed time.Duration) error {
	_, err := s.status.WriteAt(fmt.Appendf(nil, "%-*s", protocol.StatusSize, state+" "+elapsed.String()), 0)
	return err
}

// note sends a warning to labrun.
func note(format string, args ...any) {
	fmt.Fprintln(os.Stderr, protocol.Note+fmt.Sprintf(format, args...))
}
