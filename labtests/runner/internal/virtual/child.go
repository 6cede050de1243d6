package virtual

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/labrun/internal/gotool"
)

// RaiseTimeout ends the Reason of a run that reached its wall-clock timeout.
const RaiseTimeout = ": if the test only needs longer, raise -timeout or use -real"

// Once runs one test once, in a process of its own, with settings added to its
// environment.
func (p *Program) Once(ctx context.Context, test string, settings ...string) Outcome {
	o := Outcome{Test: test}
	said, err := os.CreateTemp(p.Work, "verdict-")
	if err != nil {
		o.judge("", err, p.Wall)
		return o
	}
	// The test may fill the disk: its verdict has its place already.
	_, _ = said.Write(bytes.Repeat([]byte(" "), protocol.StatusSize))
	_ = said.Close()
	defer os.Remove(said.Name())

	timed, cancel := context.WithTimeout(ctx, p.Wall)
	defer cancel()
	env := append(append([]string{}, p.Env...), settings...)
	run := test
	if p.Real {
		env = append(env, protocol.ProbeEnv+"="+said.Name())
	} else {
		run = entryTest
		env = append(env,
			protocol.TestEnv+"="+test,
			protocol.LimitEnv+"="+p.Limit.String(),
			protocol.StillEnv+"="+cmp.Or(p.Still, 10*time.Second).String(),
			protocol.WallEnv+"="+p.Wall.String(),
			protocol.StatusEnv+"="+said.Name())
	}
	if p.Debugger != nil {
		if first, overran := p.rehearse(ctx, test, settings); overran {
			return first
		}
		return p.debug(test, env, said.Name())
	}
	// -test.v, because a test's log would not be printed before its end, which
	// may never come. p.Wall ends the test, or if labrun was killed, -test.timeout.
	cmd := gotool.Command(timed, p.Dir, env, p.binary, "-test.run=^"+run+"$", "-test.v=test2json", "-test.timeout="+(p.Wall+time.Minute).String())
	if slices.Contains(settings, oneThread) {
		cmd.Args = append(cmd.Args, seededParallel)
	}
	if p.Profiles != "" {
		cmd.Args = append(cmd.Args, "-test.cpuprofile="+filepath.Join(p.Profiles, filepath.Base(said.Name())))
	}
	var output Limited
	cmd.Stdout, cmd.Stderr = &output, &output
	end := cmd.Cancel
	cmd.Cancel = func() error {
		if !errors.Is(context.Cause(timed), context.DeadlineExceeded) {
			cmd.WaitDelay = stopGrace
		}
		return end()
	}

	begin := time.Now()
	err = gotool.Run(timed, cmd)
	o.Wall = time.Since(begin)
	if state := cmd.ProcessState; state != nil {
		o.CPU = state.UserTime() + state.SystemTime()
	}
	text, _ := os.ReadFile(said.Name())
	o.read(&output, string(text), err, p)
	return o
}

const (
	oneThread = "GOMAXPROCS=1"
	// seededParallel keeps parallel subtests concurrent on the one thread.
	seededParallel = "-test.parallel=4"
)

// Seed returns the settings for a run with a seed. The program needs gopatch.Seeds.
func Seed(seed uint64) []string { return []string{fmt.Sprint(protocol.SeedEnv, "=", seed), oneThread} }

// IsSeed reports whether a setting is the one that selects a seed.
func IsSeed(setting string) bool { return strings.HasPrefix(setting, protocol.SeedEnv+"=") }

// stopGrace is how long a test's process may take to end when the whole run is
// stopped. At the limit of its own time it may take longer, to print its stacks.
const stopGrace = time.Second

// panicked is the exit code with which a Go program ends for a panic.
const panicked = 2

// read completes the outcome from the process's output, status file and exit status.
func (o *Outcome) read(output *Limited, status string, err error, p *Program) {
	all := symbolize(output.Bytes())
	o.Output, o.Timed = splitStamps(filter(all))
	o.Dropped = output.dropped
	if p.Real {
		o.readReal(all, status, err, p.Wall)
		return
	}
	state, clock, _ := strings.Cut(strings.TrimSpace(status), " ")
	o.Clock, _ = time.ParseDuration(clock)
	o.Notes = notes(all)
	if state == Pass || state == Skip || state == Fail {
		o.judge(state, err, p.Wall)
	} else {
		o.judge("", err, p.Wall)
	}
	if o.Verdict == Fail {
		o.Overrun = overrun(all)
	}
	if o.Late {
		o.Reason += fmt.Sprintf(", and reached %v of virtual time", o.Clock.Round(time.Second/10)) + RaiseTimeout
	} else if o.Verdict == Fail {
		if o.Obstacle = obstacle(state, o.Output); o.Obstacle != "" {
			o.Reason = "it cannot run in virtual time (use -real): " + o.Obstacle
		}
	}
}

func (o *Outcome) readReal(output []byte, probe string, err error, wall time.Duration) {
	how, clock := verdict(output, o.Test)
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == panicked {
		how = "" // the testing package calls this a failed test, too
	}
	o.Clock, o.Probe = cmp.Or(clock, o.Wall), parseProbe(probe)
	o.judge(how, err, wall)
}

// What is kept of a test that prints without end, in bytes: its beginning, and
// its end, which tells why it failed.
const (
	headLimit = 1 << 20
	tailLimit = 15 << 20
)

// Limited keeps both ends of what is written to it.
type Limited struct {
	head, tail []byte // tail is a ring once it is full
	next       int    // the oldest byte of a full ring
	dropped    int
}

func (l *Limited) Write(p []byte) (int, error) {
	n := len(p)
	room := min(n, headLimit-len(l.head))
	l.head = append(l.head, p[:room]...)
	p = p[room:]
	room = min(len(p), tailLimit-len(l.tail))
	l.tail = append(l.tail, p[:room]...)
	p = p[room:]
	l.dropped += len(p)
	if over := len(p) - tailLimit; over > 0 {
		p = p[over:]
	}
	for len(p) > 0 {
		moved := copy(l.tail[l.next:], p)
		l.next = (l.next + moved) % tailLimit
		p = p[moved:]
	}
	return n, nil
}

// Bytes returns what is kept, with a line in place of the dropped middle.
func (l *Limited) Bytes() []byte {
	all := append([]byte{}, l.head...)
	if l.dropped > 0 {
		all = fmt.Appendf(all, "\nlabrun: %d bytes of output are dropped here\n", l.dropped)
	}
	all = append(all, l.tail[l.next:]...)
	return append(all, l.tail[:l.next]...)
}
