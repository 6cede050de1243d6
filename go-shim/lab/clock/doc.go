// Package clock runs one test of a lab in virtual time, inside a testing/synctest bubble.
//
// labrun compiles it into the lab's test binary. It adds an entry point that calls [Run],
// and inserts calls of the other functions into copies of the lab's files. Neither uses a
// predeclared identifier or a language feature newer than Go 1.0, so they compile whatever
// the student declares and whatever go.mod says. If the same binary runs a test directly,
// in real time, the inserted calls have no effect.
//
// With labrun's runtime patch and a seed, a run is repeatable, and [Point] varies its schedule.
//
// The package needs Go 1.25 or later and the linker flag -checklinkname=0.
package clock
