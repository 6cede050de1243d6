package virtual

import (
	"bytes"
	"regexp"
	"slices"

	"pontoon.dev/inject/clock/protocol"
)

var (
	// bubbleError matches how Go rejects an operation that crosses the boundary of a bubble.
	bubbleError = regexp.MustCompile(`(?m)^(?:fatal error|panic): (.*(?:from outside bubble|and outside synctest bubble|from within a synctest bubble))`)
	// needsProcesses matches how a harness in one process gives up a test that needs real ones.
	needsProcesses = regexp.MustCompile(`labrun: not in one process: (.*)`)
	// failureSign matches a data race and the tester's report of a failure.
	failureSign = regexp.MustCompile(`(?m)WARNING: DATA RACE|^` + Fatal)
	// logLine matches the output of both t.Log and t.Error.
	logLine = regexp.MustCompile(` {4}\w[\w.-]*\.go:\d+: `)
)

// obstacle returns why virtual time could not run a test, given the last state that its
// process reported. It returns "" if the test has a verdict or may have failed already.
func obstacle(state string, output []byte) string {
	switch state {
	case protocol.Computing:
		return "a long computation stops the virtual clock"
	case protocol.Blocked:
		return "the virtual clock stops while it waits for I/O, or for a timer or channel that was created outside the test"
	case protocol.Fail:
		return ""
	}
	if failureSign.Match(output) {
		return ""
	}
	if match := needsProcesses.FindSubmatch(output); match != nil {
		return string(match[1])
	}
	// Go ends the process immediately, so it cannot report whether the test had failed.
	if match := bubbleError.FindSubmatch(output); match != nil && !logLine.Match(output) {
		return "Go does not allow this in virtual time: " + string(match[1])
	}
	return ""
}

// unreadSnapshot matches a warning of package lab. It matters most if the test passes, and its output is not shown.
var unreadSnapshot = regexp.MustCompile(`\S+: the service takes snapshots only from applyCh.*`)

// notes returns the distinct warnings in a process's raw output.
func notes(output []byte) []string {
	var all []string
	for line := range bytes.Lines(output) {
		_, text, found := bytes.Cut(line, []byte(protocol.Note))
		if !found {
			text = unreadSnapshot.Find(line)
			found = text != nil
		}
		if note := string(bytes.TrimSpace(text)); found && !slices.Contains(all, note) {
			all = append(all, note)
		}
	}
	return all
}
