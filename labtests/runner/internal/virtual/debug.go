package virtual

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/clock/protocol"
)

// rehearse runs the test without Delve, and reports whether that is a first attempt that labrun
// repeats. Delve then gets the second attempt, which is the reported one.
func (p *Program) rehearse(ctx context.Context, test string, settings []string) (first Outcome, overran bool) {
	if slices.ContainsFunc(settings, func(s string) bool { return strings.HasPrefix(s, protocol.UnpacedEnv) }) {
		return first, false
	}
	plain := *p
	plain.Debugger = nil
	first = plain.Once(ctx, test, append(slices.Clone(settings), trace.DirEnv+"=")...)
	return first, first.Overrun != nil
}

// debug runs the test under Delve or gdb, on labrun's terminal and without time limits.
func (p *Program) debug(test string, env []string, status string) Outcome {
	name, testFlags := "Delve", []string{"-test.run=^" + entryTest + "$", "-test.v", seededParallel}
	cmd := exec.Command(p.Debugger[0], slices.Concat([]string{"exec", p.binary, "--wd", p.Dir}, p.Debugger[1:], []string{"--"}, testFlags)...)
	if strings.HasSuffix(p.Debugger[0], "gdb") {
		// The library is loaded only when the test runs, and Go preempts goroutines with SIGURG.
		own := []string{"-quiet", "-iex", "set breakpoint pending on", "-iex", "set print thread-events off", "-iex", "handle SIGURG nostop noprint", "-ex", "set cwd " + p.Dir}
		name, cmd = "gdb", exec.Command(p.Debugger[0], slices.Concat(own, p.Debugger[1:], []string{"--args", p.binary}, testFlags)...)
	}
	cmd.Env = append(env, protocol.DebugEnv+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	// In a debugger, Ctrl-C pauses the test. It must not end labrun, however often it comes.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)
	begin := time.Now()
	err := cmd.Run()
	o := Outcome{Test: test, Verdict: Stopped, Wall: time.Since(begin)}
	text, _ := os.ReadFile(status)
	if state, clock, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" ")); len(state) > 0 {
		o.Verdict, o.Ended = string(state), true
		o.Clock, _ = time.ParseDuration(string(clock))
		if o.Verdict == Fail {
			o.Reason = "the test failed under " + name + "; its output is above"
		}
	} else if err != nil {
		o.Verdict, o.Reason = Fail, name+" ended with "+err.Error()
	}
	return o
}

var stamp = regexp.MustCompile(protocol.Stamp + `[ 0-9.]*` + protocol.Stamp)

// splitStamps returns output without the virtual times of its lines, and with them. The
// second result is nil if there are none.
func splitStamps(output []byte) (plain, timed []byte) {
	if !bytes.Contains(output, []byte(protocol.Stamp)) {
		return output, nil
	}
	return stamp.ReplaceAll(output, nil), bytes.ReplaceAll(output, []byte(protocol.Stamp), nil)
}
