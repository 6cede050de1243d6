// Package clock runs one test of a lab in virtual time: on the fake clock of package
// testing/synctest, which jumps ahead whenever all goroutines are blocked.
//
// labrun, Pontoon's test runner, compiles the package into the lab's test binary. It adds an entry
// point that calls [Run], and inserts calls of the other functions into copies of the lab's files.
// The added code uses no predeclared identifier and no language feature newer than Go 1.0, so it
// compiles whatever the student declares and whatever go.mod says. If the same binary runs a test
// directly, in real time, the inserted calls have no effect.
//
// A run can also be given a random seed, which needs labrun's patch of the Go runtime. The same
// seed repeats the same run, and different seeds give different goroutine schedules: see [Point].
//
// The package needs Go 1.25 or later and the linker flag -checklinkname=0.
package clock
