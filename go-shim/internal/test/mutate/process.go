package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	pollInterval = 100 * time.Millisecond
	clockTick    = 10 * time.Millisecond // the unit of times in /proc
)

// A usage is what a test has consumed. It leaves out the time spent waiting for a CPU or a disk, so a
// busy machine does not make a test look hung.
type usage struct {
	cpu    time.Duration
	asleep time.Duration // while all threads slept
	memory int           // the peak, in bytes
}

type outcome string

const (
	passed  outcome = "passes"
	failed  outcome = "fails"
	spins   outcome = "exceeds its CPU time"
	blocks  outcome = "hangs"
	swollen outcome = "exceeds its memory"
)

func (u usage) check(limit usage) outcome {
	switch {
	case u.cpu > limit.cpu:
		return spins
	case u.asleep > limit.asleep:
		return blocks
	case u.memory > limit.memory:
		return swollen
	}
	return passed
}

// execute runs a test with one more environment variable, and leaves no process or temporary file behind.
func execute(ctx context.Context, t *test, variable string, limit usage) (outcome, usage, error) {
	var used usage
	tmp, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return failed, used, err
	}
	defer os.RemoveAll(tmp)
	cmd := exec.CommandContext(ctx, t.command[0], t.command[1:]...)
	cmd.Dir = t.dir
	cmd.Env = append(cmd.Environ(), variable, "TMPDIR="+tmp, "RUST_BACKTRACE=0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return failed, used, err
	}
	kill := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the group may be empty
	defer kill()
	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	for {
		select {
		case err := <-done:
			used.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			if err != nil {
				return failed, used, ctx.Err()
			}
			return passed, used, nil
		case <-time.After(pollInterval):
		}
		var now activity
		now.add(strconv.Itoa(cmd.Process.Pid))
		used.cpu = now.cpu
		used.memory = max(used.memory, now.memory)
		if !now.isBusy {
			used.asleep += pollInterval
		}
		if result := used.check(limit); result != passed {
			kill()
			<-done
			return result, used, nil
		}
	}
}

// An activity is the present state of some processes.
type activity struct {
	cpu    time.Duration
	memory int
	isBusy bool
}

// add includes a process and its descendants. Any of them may exit meanwhile, so read errors are normal.
func (a *activity) add(pid string) {
	// The fields of /proc/pid/stat, counted from the state.
	const state, userTime, systemTime, residentPages = 0, 11, 12, 21
	if stat := readStat("/proc/" + pid); len(stat) > residentPages {
		number := func(field int) int {
			n, _ := strconv.Atoi(stat[field])
			return n
		}
		a.cpu += time.Duration(number(userTime)+number(systemTime)) * clockTick
		a.memory += number(residentPages) * os.Getpagesize()
	}
	threads, _ := filepath.Glob("/proc/" + pid + "/task/*")
	for _, thread := range threads {
		if stat := readStat(thread); len(stat) > state && strings.ContainsAny(stat[state], "RD") {
			a.isBusy = true
		}
		children, _ := os.ReadFile(thread + "/children")
		for child := range strings.FieldsSeq(string(children)) {
			a.add(child)
		}
	}
}

// readStat returns the fields that follow the program's name.
func readStat(dir string) []string {
	stat, _ := os.ReadFile(dir + "/stat")
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}

// tool returns the program that make's variable GO or CARGO selects.
func tool(name string) string {
	return cmp.Or(os.Getenv(strings.ToUpper(name)), name)
}

func output(ctx context.Context, dir, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s in %s: %w", cmd, dir, err)
	}
	return string(out), nil
}
