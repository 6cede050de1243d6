// Package clock runs a lab's test on a virtual clock, so that sleeps and timeouts take no real
// time. This is the fake clock of package testing/synctest: it jumps ahead when all goroutines are
// blocked, and does not advance otherwise.
//
// labrun, Pontoon's test runner, compiles the package into the lab's test binary. It adds an entry
// point that calls [Run], and inserts calls of the other functions into copies of the lab's files.
// The inserted calls have no effect in a test that runs in real time. They must compile in any
// student's package, so they use only the syntax of Go 1.0, and no built-in name that a student
// could have redefined.
//
// labrun can also make the goroutine schedule depend on a random seed, by patching the Go runtime.
// The same seed then repeats the same run, and different seeds try different schedules: see
// [Point].
//
// A test in which no call into the code under test returns any more is stopped early: see [Enter].
//
// The package needs the linker flag -checklinkname=0.
//
// The API is for labrun and the labs, and can change in any release.
package clock
