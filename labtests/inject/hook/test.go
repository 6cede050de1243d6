package hook

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// Test records the start of the named test. impl is the name of the Raft implementation. The caller
// must defer the returned function, which records the test's end.
func Test(impl, name string, t interface{ Failed() bool }) (end func()) {
	return global.startTest(impl, name, t)
}

func (c *cluster) startTest(impl, name string, t interface{ Failed() bool }) (end func()) {
	if c.rec == nil {
		return func() {}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reset()
	c.impl, c.test = impl, name
	return func() {
		panicked := recover()
		if panicked != nil {
			c.fail(fmt.Sprintf("panic: %v", panicked), false)
		}
		c.endTest(panicked == nil && !t.Failed())
		if panicked != nil {
			panic(panicked)
		}
	}
}

func (c *cluster) endTest(passed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begin(0)
	if c.test != "" {
		c.record(trace.Event{Kind: trace.TestEnd, Server: trace.None, Peer: trace.None, Text: c.test, Flag: passed})
	}
	c.test = ""
}

func (c *cluster) fail(text string, exits bool) {
	if c.rec == nil {
		return
	}
	if text = strings.TrimSpace(text); len(text) > 2*maxFailure {
		text = strings.ToValidUTF8(text[:maxFailure]+"…"+text[len(text)-maxFailure:], "")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begin(0)
	c.record(trace.Event{Kind: trace.Failure, Server: trace.None, Peer: trace.None, Text: text, Flag: exits})
}

// maxFailure is how many bytes of each end of a failure's message are recorded.
const maxFailure = 8000

// Failed records that the test has failed, with the message fmt.Sprintf(format, args...). The
// labrun tool inserts a call at the start of each function of the test harness that reports a
// failure.
func Failed(format string, args []any) { global.fail(fmt.Sprintf(format, args...), false) }

// failer is a *testing.T, or a testing.TB.
type failer interface {
	Helper()
	Error(...any)
	Errorf(string, ...any)
	Fatal(...any)
	Fatalf(string, ...any)
}

// Judge wraps a testing.T, and records each failure in the trace before it reports it.
type Judge struct{ t failer }

// T returns a wrapper of t that also records failures in the trace. The labrun tool rewrites calls
// such as t.Fatalf(...) in a lab's tests to hook.T(t).Fatalf(...).
func T(t failer) Judge { return Judge{t} }

// Error records the failure, and calls testing.T's Error.
func (j Judge) Error(args ...any) {
	j.t.Helper()
	global.fail(fmt.Sprintln(args...), false)
	j.t.Error(args...)
}

// Errorf records the failure, and calls testing.T's Errorf.
func (j Judge) Errorf(format string, args ...any) {
	j.t.Helper()
	global.fail(fmt.Sprintf(format, args...), false)
	j.t.Errorf(format, args...)
}

// Fatal records the failure, and calls testing.T's Fatal.
func (j Judge) Fatal(args ...any) {
	j.t.Helper()
	global.fail(fmt.Sprintln(args...), false)
	j.t.Fatal(args...)
}

// Fatalf records the failure, and calls testing.T's Fatalf.
func (j Judge) Fatalf(format string, args ...any) {
	j.t.Helper()
	global.fail(fmt.Sprintf(format, args...), false)
	j.t.Fatalf(format, args...)
}

// Exit wraps log.Fatal or log.Fatalln. The returned function records its message in the trace as
// the test's failure, and then calls the wrapped function, which exits the process.
func Exit(fatal func(...any)) func(...any) {
	return func(args ...any) {
		global.exit(caller(), fmt.Sprintln(args...))
		fatal(args...)
	}
}

// Exitf wraps log.Fatalf. The returned function records its message in the trace as the test's
// failure, and then calls the wrapped function, which exits the process.
func Exitf(fatal func(string, ...any)) func(string, ...any) {
	return func(format string, args ...any) {
		global.exit(caller(), fmt.Sprintf(format, args...))
		fatal(format, args...)
	}
}

// harnessFile matches the files of the course's tests and of their helper packages.
var harnessFile = regexp.MustCompile(`(/config|[/_]test|/(raft1|rsm)/server)\.go$|/(tester1|kvtest1|labgob|sockrpc|demux|main)/[^/]+$`)

// caller returns the file that called the calling function.
func caller() string {
	_, file, _, _ := runtime.Caller(2)
	return file
}

// exit records a failure, and the end of the test if the file that exits is of the harness.
func (c *cluster) exit(file, text string) {
	ofHarness := harnessFile.MatchString(file)
	c.fail(text, !ofHarness)
	if c.rec != nil && ofHarness {
		c.endTest(false)
	}
}
