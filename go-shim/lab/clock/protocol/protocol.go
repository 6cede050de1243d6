// Package protocol defines how labrun, Pontoon's test runner, and a test process communicate:
// environment variables, a status file, and marked lines in the output.
package protocol

import "time"

// The names of the environment variables through which the labrun tool configures a test that runs
// in virtual time. Durations are in time.ParseDuration's format.
const (
	// TestEnv names the environment variable that holds the name of the test to run.
	TestEnv = "PONTOON_VIRTUAL_TEST"
	// LimitEnv names the environment variable that holds how much virtual time the test may take.
	LimitEnv = "PONTOON_VIRTUAL_LIMIT"
	// StillEnv names the environment variable that holds how much CPU time the test may use without
	// the virtual clock advancing. After that the test is aborted.
	StillEnv = "PONTOON_VIRTUAL_STILL"
	// WallEnv names the environment variable that holds how much real time the test may take. The
	// labrun tool enforces this timeout.
	WallEnv = "PONTOON_VIRTUAL_WALL"
	// StatusEnv names the environment variable that holds the path of the status file, to which the
	// test process writes its result.
	StatusEnv = "PONTOON_VIRTUAL_VERDICT"
	// SeedEnv names the environment variable that holds the run's random seed, in decimal. The seed
	// determines the goroutine schedule, and is recorded in the trace.
	SeedEnv = "PONTOON_SEED"
	// DebugEnv names the environment variable that is set when the test runs under a debugger. It
	// turns off the watchdog that aborts a test whose virtual clock has stopped.
	DebugEnv = "PONTOON_VIRTUAL_DEBUG"
	// UnpacedEnv names the environment variable that holds a virtual time, measured from the start
	// of the test. From that time on, the labrun tool stops slowing the test with simulated CPU
	// time, extra RPC latency and scheduling delays.
	UnpacedEnv = "PONTOON_VIRTUAL_UNPACED"
)

// StatusSize is the size in bytes of the status file, in which a test process reports to the labrun
// tool. The file holds a state such as [Pass] and the elapsed virtual time, padded with spaces.
// labrun allocates it in advance, because the test may fill the disk.
const StatusSize = 64

// The states of a test, which the test process reports to the labrun tool in the status file.
const (
	Pass    = "pass"
	Skip    = "skip"
	Fail    = "fail"
	Running = "running"
	// Computing and Blocked mean that the test was aborted because its virtual clock stopped
	// advancing. Computing means that a goroutine kept running without blocking. Blocked means that
	// a goroutine waited for something that virtual time does not control, such as I/O.
	Computing = "computing"
	Blocked   = "blocked"
)

// The strings by which the labrun tool recognizes special lines in the output of a test process.
const (
	// Spins is part of the panic message of a test that was aborted because a goroutine kept
	// running and so stopped the virtual clock. Several samples of the running goroutines' stacks
	// come after the message.
	Spins = "of CPU time in which the virtual clock could not advance"
	// Waits is part of the panic message of a test that was aborted because a goroutine waited for
	// something that virtual time does not control. The stacks of the waiting goroutines come after
	// the message.
	Waits = "of waiting for I/O, or for a timer or channel that was created outside the test"
	// Locked is the heading under which a failed test prints the stacks of the goroutines that had
	// waited a long time for a lock.
	Locked = "Before the test failed, a goroutine had waited for a lock for more than a second:"
	// Note is the prefix of a warning line in a test's output. The labrun tool prints each distinct
	// warning once.
	Note = "\x16labrun: "
	// Expired is the prefix of an output line that reports an exceeded time limit. The rest of the
	// line is an [Expiry] in JSON.
	Expired = "\x16expired: "
	// Stamp is the delimiter before and after the virtual timestamp that is put in front of a
	// test's output lines in a run with a seed.
	Stamp = "\x17"
)

// Expiry reports that a test failed because it exceeded a time limit. It is printed only if that
// was the test's first failure.
type Expiry struct {
	// Start and End are the virtual times at which the period under the time limit began and ended,
	// measured from the start of the test.
	Start, End time.Duration
	// Added is how much of the time from Start to End was due to labrun's own artificial delays.
	Added time.Duration
	Kind  LimitKind
}

// LimitKind is the way in which a test exceeded a time limit.
type LimitKind string

// The ways in which a test can exceed a time limit.
const (
	// Measured means that an operation finished, but took longer than the test allows.
	Measured LimitKind = "measured"
	// Wait means that the test gave up waiting for something that had not happened in time.
	Wait LimitKind = "wait"
	// Hang means that the whole test did not end within the virtual time given in [LimitEnv].
	Hang LimitKind = "hang"
)

// ProbeEnv names the environment variable that holds the path of a report file. A test that runs in
// real time writes to this file how late its timers fire: see package probe.
const ProbeEnv = "PONTOON_PROBE"

// The settings of package probe, which measures how late timers fire. It sets a timer every
// ProbeEvery, and counts the timer as late if it fires more than LateFrom after it was due.
const (
	ProbeEvery = 10 * time.Millisecond
	LateFrom   = 50 * time.Millisecond
)
