// Package trace is a compact record of what a cluster did: timers, votes,
// entries, commits, crashes, and what the network did to each message.
//
// Each component records the Events that it observes. A Pontoon node records its internal events.
// In MIT's Raft labs, the test harness records its calls into Raft and the entries that Raft
// delivers on applyCh, and the simulated network (labrpc) records the outcome of each RPC. Every
// process writes its own file, and reading a directory merges the files. labrun, Pontoon's test
// runner, explains and draws a trace.
//
// Times come from time.Now. If a test runs on a simulated clock, as under testing/synctest, the
// trace has the simulated times.
//
// If $PONTOON_TRACE names a directory, Default returns a Recorder for the file PID.trace in it.
// Otherwise Default returns nil, and recording costs nothing. On Linux and macOS the file is sparse
// and memory-mapped; elsewhere each record is written directly. Nothing needs to be flushed, so all
// records survive os.Exit, log.Fatal, a panic and SIGKILL. Recording stops at a size limit, and the
// trace is then marked as full.
//
// Read accepts any file. It reports invalid data as an error with its position, never panics, and
// uses bounded memory.
//
// # Goroutines
//
// The package starts none. A Recorder holds a mutex while it encodes an event.
//
// The API is for labrun and the labs, and can change in any release.
package trace
