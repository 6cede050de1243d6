package testcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/shell"
	"pontoon.dev/labrun/internal/virtual"
)

// script is a shell command that runs several tests. It is started once for all tests of a
// pass, which are asked for in the script's order. The course's runs all of its tests,
// and the embedded tree's those that TESTS names.
type script struct {
	*session
	dir, command string
	tests        chan virtual.Outcome // of this pass; nil: it has not begun
	stop         func()
}

// appScripts runs those of 2017 and 2018, and prints the lines that the later one prints.
const appScripts = `for app in wc ii; do
  echo "*** Starting $app test."
  said=$(bash ./test-$app.sh 2>&1)
  echo "$said"
  case "$said" in
  *"Passed test"*) echo "--- $app test: PASS" ;;
  *) echo "--- $app test: FAIL" ;;
  esac
done`

// The script's own lines are that which begins a test, its verdict, and before that the reason.
var (
	startLine   = regexp.MustCompile(`(?m)^\*\*\* Starting (.+) test`)
	verdictLine = regexp.MustCompile(`^--- .+ test: (PASS|FAIL)\s*$`)
	ownLine     = regexp.MustCompile(`^(\*\*\*|---) `)
)

// once returns what came of a test when the next one begins.
func (r *script) once(ctx context.Context, test string, _ ...string) virtual.Outcome {
	if r.tests == nil {
		if err := r.start(ctx); err != nil {
			return virtual.Outcome{Test: test, Verdict: virtual.Fail, Reason: err.Error()}
		}
	}
	o := virtual.Outcome{Verdict: virtual.Fail, Reason: "the lab's script ended before this test began"}
	for next := range r.tests {
		if next.Test == test {
			o = next
			break
		}
	}
	o.Test = test
	if test == r.sel.Names[len(r.sel.Names)-1] {
		r.stop()
		r.tests = nil
	}
	if ctx.Err() != nil {
		o.Verdict = virtual.Stopped
	}
	return o
}

func (r *script) start(ctx context.Context) error {
	path, err := foreground(filepath.Join(r.work, "bin"))
	if err != nil {
		return err
	}
	flags, err := r.goFlags()
	if err != nil {
		return err
	}
	timed, stop := context.WithTimeout(ctx, cmp.Or(r.timeout, longLimit))
	cmd := gotool.Command(timed, r.dir, append(r.env, path, flags, "TESTS="+strings.Join(r.sel.Names, " ")), "bash", "-c", r.command)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // bash ignores milder ones
	out, in := io.Pipe()
	cmd.Stdout, cmd.Stderr = in, in
	ended := make(chan bool)
	go func() {
		defer close(ended)
		_ = gotool.Run(timed, cmd) // its tests tell
		_ = in.Close()
	}()
	r.tests = make(chan virtual.Outcome, len(r.overlay.Tree.Tests))
	go r.read(out, cmd, r.tests)
	r.stop = func() {
		stop()
		<-ended
	}
	return nil
}

// read takes the script's output apart.
func (r *script) read(out io.Reader, cmd *exec.Cmd, tests chan<- virtual.Outcome) {
	defer close(tests)
	var said strings.Builder
	begun, used := time.Now(), time.Duration(0)
	end := func(cpu time.Duration) {
		if o := judge(said.String(), r.verbose); o.Test != "" {
			o.Wall, o.CPU = time.Since(begun), cpu-used
			o.Clock = o.Wall
			tests <- o
		}
		begun, used = time.Now(), cpu
		said.Reset()
	}
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		if startLine.MatchString(line) {
			end(childrenCPU(cmd.Process.Pid))
		}
		said.WriteString(line)
		if err != nil { // the script has ended
			end(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime())
			return
		}
	}
}

// judge tells from what the script printed during a test what came of it. The last verdict
// counts. What processes print is left out if the test passes, unless all is asked for.
func judge(said string, all bool) virtual.Outcome {
	o := virtual.Outcome{Verdict: virtual.Fail, Reason: "the lab's script ended in the middle of this test"}
	if start := startLine.FindStringSubmatch(said); start != nil {
		o.Test = labtree.ScriptsTest(start[1])
	}
	own, reason := "", ""
	for line := range strings.Lines(said) {
		if !ownLine.MatchString(line) {
			continue
		}
		own += line
		if verdict := verdictLine.FindStringSubmatch(line); verdict != nil {
			o.Verdict, o.Reason, o.Ended = strings.ToLower(verdict[1]), reason, true
		} else {
			reason = strings.Trim(line, "-* \n")
		}
	}
	o.Output = []byte(said)
	if o.Verdict == virtual.Pass {
		o.Reason = ""
		if !all {
			o.Output = []byte(own)
		}
	}
	return o
}

// childrenCPU is how long the ended children of a process have computed, and theirs; 0 where
// the system does not tell.
func childrenCPU(pid int) time.Duration {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(text), ") ") // the program's name comes before
	var ticks, sum int64
	for i, field := range strings.Fields(rest) {
		if i == 13 || i == 14 { // cutime, cstime
			_, _ = fmt.Sscan(field, &ticks)
			sum += ticks
		}
	}
	return time.Duration(sum) * 10 * time.Millisecond
}

// foreground returns a PATH on which timeout, with which the script starts its processes,
// leaves them in the script's process group: else they would outlive an interrupted run.
func foreground(dir string) (string, error) {
	for _, name := range []string{"timeout", "gtimeout"} {
		program, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		text := fmt.Sprintf("#!/bin/sh\nexec %s --foreground \"$@\"\n", shell.Quote(program))
		if err := errors.Join(os.MkdirAll(dir, 0o777), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o777)); err != nil {
			return "", err
		}
	}
	return "PATH=" + gotool.PathPreferring(dir), nil
}

// goFlags gives every go that a script starts the flags that the tests are compiled with.
// Without debugging information programs are linked much faster.
func (s *session) goFlags() (string, error) {
	flags, err := gotool.JoinFlags(append([]string{"-vet=off", "-buildvcs=false", "-ldflags=-w"}, s.flags...)...)
	return "GOFLAGS=" + flags, err
}
