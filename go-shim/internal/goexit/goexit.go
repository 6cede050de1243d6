// Package goexit notices when code of the user ends one of Pontoon's goroutines with runtime.Goexit, as t.Fatal does.
package goexit

import "runtime"

// Run calls task. If that calls runtime.Goexit, Run calls onExit before the goroutine ends. It does not do so during
// a panic, whose goroutine may hold a lock, and which must end the process with its own message.
func Run(task, onExit func()) {
	hasReturned := false
	defer func() {
		if hasReturned {
			return
		}
		if pc, _, _, _ := runtime.Caller(1); runtime.FuncForPC(pc).Name() == "runtime.Goexit" {
			onExit()
		}
	}()
	task()
	hasReturned = true
}
