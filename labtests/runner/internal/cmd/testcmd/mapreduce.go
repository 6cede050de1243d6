package testcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/virtual"
)

// mapReduce runs the tests of the first lab. They write to where they stand, and so run in
// a copy of the tree.
func (s *session) mapReduce(ctx context.Context, root string, tree *labtree.Tree) error {
	if s.impl != replace.Own && s.impl != replace.Pontoon {
		return fmt.Errorf("-impl %s is a Raft, and the MapReduce lab has none: use own or pontoon", s.impl)
	}
	if s.virtual {
		return errors.New("-virtual: in the MapReduce lab every worker is a process of its own, and virtual time does not span processes: leave out -virtual")
	}
	s.real, s.jobs, s.trace = true, 1, traceOff
	copied, err := s.mirror(tree)
	if err != nil {
		return err
	}
	if err := s.begin(ctx, root, copied); err != nil {
		return err
	}
	if s.plain() && s.testsUsersCode(tree) && len(s.goTestTests()) == len(s.sel.Names) {
		return s.runPlain(ctx, os.Stdout) // it would follow the same tests on the same clock
	}
	if !s.plain() {
		if err := s.addFiles(false); err != nil {
			return err
		}
	}
	if err := s.load(ctx); err != nil {
		return err
	}
	s.pkg = s.names.Replace(s.pkg)
	once, done, err := s.mapReduceTests(ctx, copied)
	if err != nil {
		return err
	}
	defer done()
	return s.runJob(ctx, func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		o := once(ctx, test, settings...)
		o.Output = []byte(s.names.Replace(string(o.Output)))
		return o
	})
}

// mapReduceTests compiles the tests, and returns what runs one of them, and what is to be
// called after the last.
func (s *session) mapReduceTests(ctx context.Context, tree *labtree.Tree) (once once, done func(), err error) {
	script := &script{session: s, dir: filepath.Join(tree.Src, "main"), command: "bash ./test-mr.sh"}
	done = func() {}
	switch {
	case tree.Processes():
		err = s.buildMapReduce(ctx)
	case tree.Name() == "mapreduce":
		script.command = appScripts
	default:
		// The script would say of each program what is wrong with the package.
		if err = s.buildProgram(ctx, s.overlay.Dir, "-o", os.DevNull, "."); err == nil {
			done, err = alone(ctx, fmt.Sprintf("/var/tmp/labrun-mr-%d.lock", os.Getuid()))
		}
		return script.once, done, err
	}
	if err != nil {
		return nil, nil, err
	}
	program, err := s.compile(ctx)
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		if strings.HasPrefix(test, "Test") {
			return program.Once(ctx, test, settings...)
		}
		return script.once(ctx, test)
	}, done, err
}

// buildMapReduce builds the programs and the applications that the tests of 2026 start.
func (s *session) buildMapReduce(ctx context.Context) error {
	for pattern, mode := range map[string][2]string{"main/mr*.go": {"default", ""}, "mrapps/*.go": {"plugin", ".so"}} {
		for _, file := range dirs.Matching(s.overlay.Tree.Src, pattern) {
			dir, name := filepath.Split(file)
			program := strings.TrimSuffix(name, ".go") + mode[1]
			if err := s.buildProgram(ctx, dir, "-buildmode="+mode[0], "-o", program, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// alone waits until no other labrun of the same user runs the lab's script, whose
// coordinators have one socket for each user.
func alone(ctx context.Context, lock string) (release func(), err error) {
	file, err := os.OpenFile(lock, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	for waiting := false; ; waiting = true {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = file.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
		if !waiting {
			fmt.Fprintln(os.Stderr, "labrun: you have another MapReduce test running, and the lab has one socket for each user: waiting for that test to end.")
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
