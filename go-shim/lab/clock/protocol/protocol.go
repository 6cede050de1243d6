// Package protocol defines how labrun and a test process communicate: environment
// variables, a status file, and marked lines in the output.
package protocol

import "time"

// Environment variables of a test in virtual time. Durations are in time.ParseDuration's format.
const (
	TestEnv   = "PONTOON_VIRTUAL_TEST"    // name of the test
	LimitEnv  = "PONTOON_VIRTUAL_LIMIT"   // limit in virtual time
	StillEnv  = "PONTOON_VIRTUAL_STILL"   // limit of CPU time while the virtual clock is stopped
	WallEnv   = "PONTOON_VIRTUAL_WALL"    // wall-clock timeout, which labrun enforces
	StatusEnv = "PONTOON_VIRTUAL_VERDICT" // path of the status file
	SeedEnv   = "PONTOON_SEED"            // seed, in decimal; the patched runtime and the trace read it
	DebugEnv  = "PONTOON_VIRTUAL_DEBUG"   // if set, a debugger may stop the process: no watchdog
	// UnpacedEnv is the virtual time after which labrun stops adding simulated CPU time, RPC latency
	// and scheduling delays.
	UnpacedEnv = "PONTOON_VIRTUAL_UNPACED"
)

// StatusSize is the size of the status file. It holds a state and the elapsed virtual time,
// padded with spaces. labrun allocates it in advance, because the test may fill the disk.
const StatusSize = 64

// States in the status file.
const (
	Pass    = "pass"
	Skip    = "skip"
	Fail    = "fail"
	Running = "running"
	// Computing and Blocked mean that the virtual clock stopped before the test had failed:
	// a goroutine kept running, or waited for something outside the bubble.
	Computing = "computing"
	Blocked   = "blocked"
)

// Marks in the output.
const (
	// Spins is part of the line that precedes several samples of the running goroutines.
	Spins = "of CPU time in which the virtual clock could not advance"
	// Waits is part of the line that precedes the goroutines that wait outside the bubble.
	Waits = "of waiting for I/O, or for a timer or channel that was created outside the test"
	// Locked precedes the waiting goroutines of a failed test.
	Locked = "Before the test failed, a goroutine had waited for a lock for more than a second:"
	// Note starts a warning, which ends at the next newline. labrun prints each one once.
	Note = "\x16labrun: "
	// Expired starts a line with an Expiry in JSON.
	Expired = "\x16expired: "
	// Stamp encloses the virtual time at the start of a line that a seeded test prints.
	Stamp = "\x17"
)

// Expiry describes a time limit that caused a test's first failure.
type Expiry struct {
	Start, End time.Duration // when the limited time began and ended, since the start of the test
	Added      time.Duration // how much of that time labrun spent delaying goroutines
	Kind       LimitKind
}

// LimitKind is the way in which a test exceeded a time limit.
type LimitKind string

// Kinds of time limits.
const (
	Measured LimitKind = "measured" // the work finished, and took too long
	Wait     LimitKind = "wait"     // the test gave up waiting
	Hang     LimitKind = "hang"     // the test itself did not end within LimitEnv
)

// ProbeEnv is the path of the file to which a test in real time reports timer delays.
const ProbeEnv = "PONTOON_PROBE"

// The probe sets a timer every ProbeEvery. A delay above LateFrom counts as late.
const (
	ProbeEvery = 10 * time.Millisecond
	LateFrom   = 50 * time.Millisecond
)
