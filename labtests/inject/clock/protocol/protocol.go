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
	// StillEnv names the environment variable that holds a limit on CPU time, for detecting a stuck
	// test. The test is aborted if it uses this much CPU time while its virtual clock does not
	// advance.
	StillEnv = "PONTOON_VIRTUAL_STILL"
	// WallEnv names the environment variable that holds how much real time the test may take. The
	// labrun tool enforces this timeout.
	WallEnv = "PONTOON_VIRTUAL_WALL"
	// CPUEnv names the environment variable that holds how much CPU time the test may use. If it is
	// not set, there is no such limit.
	CPUEnv = "PONTOON_VIRTUAL_CPU"
	// StatusEnv names the environment variable that holds the path of the status file, to which the
	// test process writes its result.
	StatusEnv = "PONTOON_VIRTUAL_VERDICT"
	// SeedEnv names the environment variable that holds the run's random seed, in decimal. The seed
	// determines the goroutine schedule, and is recorded in the trace.
	SeedEnv = "PONTOON_SEED"
	// DebugEnv names the environment variable that is set when the test runs under a debugger. It
	// turns off the watchdog that aborts a test whose virtual clock has stopped.
	DebugEnv = "PONTOON_VIRTUAL_DEBUG"
	// UnpacedEnv names the environment variable that turns off the artificial delays that the labrun
	// tool adds to a test, such as extra RPC latency. Its value is a duration: the delays stop when
	// that much time has passed on the test's virtual clock.
	UnpacedEnv = "PONTOON_VIRTUAL_UNPACED"
	// DelaysEnv names the environment variable that lists the IDs of the only scheduling points at which
	// a seeded test delays goroutines, separated by spaces. If it is set but empty, there are no such delays.
	DelaysEnv = "PONTOON_VIRTUAL_DELAYS"
)

// StatusSize is the size in bytes of the status file, in which a test process reports its result to
// the labrun tool. The file holds a state such as [Pass] and the test's duration on the virtual
// clock, padded with spaces. labrun creates the file at full size in advance, so that the result
// can be written even if the test fills the disk.
const StatusSize = 64

// The states of a test, which the test process reports to the labrun tool in the status file.
const (
	Pass    = "pass"
	Skip    = "skip"
	Fail    = "fail"
	Running = "running"
	// Computing and Blocked are the states of a test that was aborted because its virtual clock could
	// not advance. In the state Computing, the cause was a goroutine that never blocked. In the state
	// Blocked, it was a goroutine that waited for something outside the test, such as I/O.
	Computing = "computing"
	Blocked   = "blocked"
)

// The strings by which the labrun tool recognizes special lines in the output of a test process.
const (
	// Spins is part of the panic message of a test that was aborted because a goroutine never
	// blocked, which kept the virtual clock from advancing. The message is followed by several
	// samples of the running goroutines' stacks.
	Spins = "of CPU time in which the virtual clock could not advance"
	// Waits is part of the panic message of a test that was aborted because a goroutine waited for
	// something outside the test, which kept the virtual clock from advancing. The message is
	// followed by the stacks of the waiting goroutines.
	Waits = "of waiting for I/O, or for a timer or channel that was created outside the test"
	// Costly is part of the panic message of a test that was aborted because it exceeded [CPUEnv].
	Costly = "of CPU time: look for a loop or a retry that does not wait"
	// Locked is the heading under which a failed test prints the stacks of the goroutines that had
	// waited a long time for a lock.
	Locked = "Before the test failed, a goroutine had waited for a lock for more than a second:"
	// Note is the prefix of a warning line in a test's output. The labrun tool prints each distinct
	// warning once.
	Note = "\x16labrun: "
	// Expired is the prefix of an output line that reports an exceeded time limit. The rest of the
	// line is an [Expiry] in JSON.
	Expired = "\x16expired: "
	// Stamp is printed before and after the timestamp at the start of a line of test output. The
	// timestamp comes from the virtual clock. Lines have one only if the environment variable
	// [SeedEnv] is set.
	Stamp = "\x17"
)

// Expiry describes a time limit that a test has exceeded. The test process prints it as JSON after
// the prefix [Expired], unless the test had already failed.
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
