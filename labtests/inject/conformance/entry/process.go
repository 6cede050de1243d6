package entry

import (
	"pontoon.dev/inject/clock/process"
	"pontoon.dev/inject/conformance/rig"
)

// simulateProcesses returns the function for [rig.Lab.NewProcess]. The rig boots one server at a time.
func simulateProcesses() func() rig.Process {
	const program = "labrun-check"
	var started chan func()
	process.Register(program, func() {
		started <- process.Owned(func() {}) // moves its caller into this process
		select {}
	})
	return func() rig.Process {
		started = make(chan func())
		cmd := process.Command(program)
		_ = cmd.Start() // the program is registered
		return rig.Process{Enter: <-started, Kill: func() { _ = cmd.Process.Kill() }}
	}
}
