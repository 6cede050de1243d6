package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/mirror"
	"pontoon.dev/labrun/internal/oneprocess"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/progress"
	"pontoon.dev/labrun/internal/shell"
	"pontoon.dev/labrun/internal/virtual"
)

// servers is how a session runs the servers of a lab that starts them as processes.
type servers struct {
	oneProcess bool // they are simulated in the process of the tests
	repeating  bool // the session only repeats single tests of another, which has said why
	announced  bool
	// misfit is why they are not. It is printed once they compile, because a compile error is a misfit too.
	misfit  oneprocess.Misfit
	pontoon string // the directory of the Pontoon checkout
}

// runServers runs tests whose servers are processes: in one process if it can.
func (s *session) runServers(ctx context.Context, root string, tree *labtree.Tree) error {
	for _, daemon := range tree.Daemons() {
		if _, err := os.Stat(tree.DaemonFile(daemon)); err != nil {
			return fmt.Errorf("%s does not exist: restore it, it is a part of the lab that labrun needs", tree.DaemonFile(daemon))
		}
	}
	options := *s.options
	var misfit oneprocess.Misfit
	if !s.real {
		s.oneProcess = true
		err := s.runTests(ctx, root, tree)
		if !errors.As(err, &misfit) {
			return err
		}
		if err := options.useProcesses(string(misfit)); err != nil {
			return err
		}
	}
	apart, tree, err := s.apart(options, tree)
	if err != nil {
		return err
	}
	apart.misfit = misfit
	return apart.runTests(ctx, root, tree)
}

// useProcesses switches to real time, unless a flag needs virtual time.
func (o *options) useProcesses(why string) error {
	if flag := o.needsSeeds(); flag != "" || o.virtual {
		return fmt.Errorf("%s needs virtual time, and these tests need processes and real time, because %s", cmp.Or(flag, "-virtual"), why)
	}
	o.real = true
	return nil
}

// apart returns a new session with real processes, and the mirror of the tree that their
// programs are built into.
func (s *session) apart(o options, tree *labtree.Tree) (*session, *labtree.Tree, error) {
	other := &session{options: &o, work: filepath.Join(s.work, "processes")}
	other.announced = s.announced
	tree, err := other.mirror(tree)
	return other, tree, err
}

// checkFit returns a Misfit if the source shows that the tests need real processes. Other
// errors are left to the compiler, which explains them better.
func (s *session) checkFit() error {
	planned, err := overlay.New(s.tree, s.base)
	if err == nil {
		err = planned.JoinProcesses()
	}
	if errors.As(err, new(oneprocess.Misfit)) {
		return err
	}
	return nil
}

// mirror copies the tree. Messages name the user's files instead of the copies.
func (s *session) mirror(tree *labtree.Tree) (*labtree.Tree, error) {
	copied, err := mirror.Make(tree, filepath.Join(s.work, "mirror"))
	if err == nil {
		s.names = strings.NewReplacer(copied.Src, tree.Src)
	}
	return copied, err
}

// buildDaemons compiles the servers' programs as the tests are compiled. If go
// does not, what it says is passed on.
func (s *session) buildDaemons(ctx context.Context) error {
	for _, daemon := range s.overlay.Tree.Daemons() {
		if err := s.buildProgram(ctx, filepath.Dir(s.overlay.Tree.DaemonFile(daemon)), "-o", daemon, daemon+".go"); err != nil {
			return err
		}
	}
	if s.misfit != "" {
		fmt.Fprintf(os.Stderr, "labrun: the servers run as processes, in real time, because %s.\n", s.misfit)
		s.misfit = ""
	}
	return nil
}

// buildProgram runs go build in a directory, with a file as its last argument.
func (s *session) buildProgram(ctx context.Context, dir string, args ...string) error {
	name := filepath.Join(filepath.Base(dir), args[len(args)-1])
	if s.showsBuilds() {
		args = append([]string{"-v"}, args...)
	}
	args = slices.Concat([]string{"build", "-buildvcs=false"}, s.flags, args)
	if s.verbose {
		fmt.Fprintf(os.Stderr, "labrun: in %s: %s\n", dir, shell.Join(s.goPath, args...))
	}
	cmd := gotool.Command(ctx, dir, s.env, s.goPath, args...)
	var output strings.Builder
	meter := progress.New(os.Stderr)
	defer meter.End()
	cmd.Stderr = meter.Go("labrun: building "+name, &output)
	cmd.Stdout = cmd.Stderr
	err := gotool.Run(ctx, cmd)
	return s.compileFailed(ctx, err, name, dir, output.String())
}

// inRealTime returns how a test runs that virtual time cannot run. Simulated processes need
// virtual time, so the first such test builds the real ones.
func (s *session) inRealTime(program *virtual.Program) once {
	if !s.oneProcess {
		return program.InRealTime(s.realTimeout()).Once
	}
	var build sync.Once
	var real *virtual.Program
	var err error
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		build.Do(func() { real, err = s.compileApart(ctx) })
		switch {
		case ctx.Err() != nil:
			return virtual.Outcome{Test: test, Verdict: virtual.Stopped}
		case err != nil:
			return virtual.Outcome{Test: test, Verdict: virtual.Fail, Reason: err.Error()}
		}
		return real.Once(ctx, test, settings...)
	}
}

// compileApart compiles the session's tests with real processes.
func (s *session) compileApart(ctx context.Context) (*virtual.Program, error) {
	options := *s.options
	options.real, options.seedOptions = true, seedOptions{}
	apart, tree, err := s.apart(options, s.tree)
	if err != nil {
		return nil, err
	}
	apart.repeating = true
	if err := apart.begin(ctx, s.pontoon, tree); err != nil {
		return nil, err
	}
	return apart.compileWith(ctx, instruments{trace: s.overlay.Trace, entry: true})
}
