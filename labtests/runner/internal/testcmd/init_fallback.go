package testcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/seeds"
	"pontoon.dev/labrun/internal/virtual"
)

// The student's helpers that stay in a replaced package may need their init functions. But those can also
// enable a logger that only the student's Make sets up, and the source does not show which is the case.
// So a test runs without them, and gets them only if an experiment shows that it fails for that reason.

// confirmations is how often a failure must recur without the init functions. A bug that fails some runs
// could otherwise pass with them by chance.
const confirmations = 5

// initFallback runs each test with or without the student's init functions.
type initFallback struct {
	session *session
	program *virtual.Program // without them

	build                sync.Once
	with, withInRealTime once // nil if they do not compile

	trials sync.Map // by test, the *sync.Once of its experiment
	needed sync.Map // has the tests that need them
}

// hasInitFlag is false for labrun check, which has no -keep-init and does not run the checkout's tests.
func (s *session) hasInitFlag() bool { return s.given != nil }

func (s *session) mayNeedInits() bool {
	return !s.debug && len(s.overlay.Inits().Skipped) > 0
}

// addInitFallback returns the function that runs a test of the session's program.
func (s *session) addInitFallback(program *virtual.Program) once {
	if !s.mayNeedInits() {
		return program.Once
	}
	f := &initFallback{session: s, program: program}
	s.inits = f
	return f.wrap(program.Once, &f.with)
}

// wrapRealTime adds the fallback, if there is one, for the tests that virtual time cannot run.
func (f *initFallback) wrapRealTime(without once) once {
	if f == nil {
		return without
	}
	return f.wrap(without, &f.withInRealTime)
}

func (f *initFallback) isNeededBy(test string) bool {
	_, isNeeded := f.needed.Load(test)
	return isNeeded
}

// wrap runs a test by without, unless it needs the init functions. The first experiment sets *with.
func (f *initFallback) wrap(without once, with *once) once {
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		if f.isNeededBy(test) {
			return (*with)(ctx, test, settings...)
		}
		outcome := without(ctx, test, settings...)
		if !mayLackInit(outcome) {
			return outcome
		}
		var notes []string
		trial, _ := f.trials.LoadOrStore(test, new(sync.Once))
		trial.(*sync.Once).Do(func() {
			f.build.Do(func() { f.compile(ctx) })
			if *with != nil && needsInits(ctx, outcome, attempts(without, settings), attempts(*with, settings)) {
				f.needed.Store(test, true)
				notes = []string{test + " runs with your init functions, because it fails without them"}
			}
		})
		if !f.isNeededBy(test) {
			return outcome
		}
		removeTraces(seeds.TraceDir(settings))
		outcome = (*with)(ctx, test, settings...)
		outcome.Notes = append(notes, outcome.Notes...)
		return outcome
	}
}

// compile builds the session's program again, with the init functions.
func (f *initFallback) compile(ctx context.Context) {
	o := *f.session.options
	o.keepInit = true
	other, program, err := f.session.compileVariant(ctx, o, f.session.instruments, f.session.oneProcess)
	if err != nil {
		return // the first failure stands
	}
	program.Profiles = f.program.Profiles
	f.with, f.withInRealTime = program.Once, other.inRealTime(program)
}

// attempt runs a test for an experiment. Attempts with different numbers have different schedules.
type attempt func(ctx context.Context, test string, number uint64) virtual.Outcome

// attempts returns attempts that record no trace. They have seeds if the failed run with these settings had one.
func attempts(run once, settings []string) attempt {
	hasSeed := slices.ContainsFunc(settings, virtual.IsSeed)
	return func(ctx context.Context, test string, number uint64) virtual.Outcome {
		own := []string{trace.DirEnv + "="}
		if hasSeed {
			own = append(own, virtual.Seed(number)...)
		}
		return run(ctx, test, own...)
	}
}

// mayLackInit reports whether an outcome deserves an experiment.
func mayLackInit(o virtual.Outcome) bool {
	switch {
	case o.Obstacle != "", o.Overrun != nil:
		return false // labrun may be the cause, and repeats the run itself
	case o.Late:
		return false // each attempt could take the whole timeout
	}
	return o.Verdict == virtual.Fail
}

// needsInits decides whether a failure comes from leaving out the init functions.
func needsInits(ctx context.Context, failure virtual.Outcome, without, with attempt) bool {
	if progress(with(ctx, failure.Test, 1)) <= progress(failure) {
		return false
	}
	for number := range uint64(confirmations) {
		if progress(without(ctx, failure.Test, 1+number)) > progress(failure) {
			return false
		}
	}
	return ctx.Err() == nil
}

// progress orders outcomes: a crash or a hang, a failed check of the test, and no failure.
func progress(o virtual.Outcome) int {
	switch {
	case o.Verdict == virtual.Pass, o.Verdict == virtual.Skip, o.Obstacle != "":
		return 2
	case o.Ended:
		return 1
	}
	return 0
}

// removeTraces deletes what an abandoned run has recorded in dir, which may be "".
func removeTraces(dir string) {
	entries, _ := os.ReadDir(dir) // without a directory there is no trace
	for _, entry := range entries {
		_ = os.RemoveAll(filepath.Join(dir, entry.Name())) // the tracer removes the directory later
	}
}

// compileVariant compiles the session's tests with other options, silently and in a directory of their own.
func (s *session) compileVariant(ctx context.Context, o options, i instruments, oneProcess bool) (*session, *virtual.Program, error) {
	work, err := os.MkdirTemp(s.work, "variant-")
	if err != nil {
		return nil, nil, err
	}
	o.verbose = false
	other := &session{options: &o, work: work, library: s.library}
	other.servers = servers{oneProcess: oneProcess, repeating: true, announced: true, pontoon: filepath.Dir(s.base.Shim)}
	tree := s.tree
	if tree.Processes() && !oneProcess {
		if tree, err = other.mirror(tree); err != nil {
			return nil, nil, err
		}
	}
	if err := other.begin(ctx, other.pontoon, tree); err != nil {
		return nil, nil, err
	}
	program, err := other.compileWith(ctx, i)
	return other, program, err
}

// runPlainWithInitFallback runs the lab's own go test, and runs it again if a test needs the init functions.
func (s *session) runPlainWithInitFallback(ctx context.Context, root string) error {
	err := s.runPlain(ctx)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || ctx.Err() != nil || !s.mayNeedInits() {
		return err
	}
	test := s.findTestThatNeedsInits(ctx)
	if test == "" {
		return err
	}
	fmt.Fprintf(os.Stderr, "labrun: go test now runs with your init functions, because %s fails without them.\n", test)
	s.keepInit = true
	if err := s.begin(ctx, root, s.tree); err != nil {
		return err
	}
	return s.runPlain(ctx)
}

// findTestThatNeedsInits runs the tests in virtual time up to the first failure. It returns that test if
// it needs the init functions, and otherwise "".
func (s *session) findTestThatNeedsInits(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, referenceTimeout)
	defer cancel()
	o := *s.options
	o.race = false
	other, program, err := s.compileVariant(ctx, o, instruments{virtual: true, entry: true}, s.tree.Processes())
	if err != nil {
		return ""
	}
	run := other.addInitFallback(program)
	for _, test := range s.sel.Names {
		outcome := run(ctx, test)
		if other.inits.isNeededBy(test) {
			return test
		}
		if mayLackInit(outcome) || ctx.Err() != nil {
			break
		}
	}
	return ""
}
