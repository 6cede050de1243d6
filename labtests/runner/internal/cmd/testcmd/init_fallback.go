package testcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/seeds"
	"pontoon.dev/labrun/internal/virtual"
)

// initFallback runs each test with or without the student's init functions.
//
// The helpers that stay in a replaced package may need them. But they can also enable a logger that only
// the student's Make sets up, and the source does not show which is the case. So a test runs without
// them, and gets them only if an experiment shows that it fails for that reason.
type initFallback struct {
	session *session
	program *virtual.Program // without the init functions
	goRoot  string

	build                sync.Once
	with, withInRealTime once // nil if they do not compile

	experiments sync.Map    // by symptomOfTest, a *sync.Once
	needed      sync.Map    // by test that needs the init functions, its symptom without them
	hasRealBug  atomic.Bool // a test fails with and without them
}

type symptomOfTest struct{ test, message, position string }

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
	f := &initFallback{session: s, program: program, goRoot: cmp.Or(s.goRoot, gotool.Root(s.goPath))}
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

// symptomWithout reports whether a test is known to need the init functions, and how it fails without them.
func (f *initFallback) symptomWithout(test string) (without symptom, isNeeded bool) {
	stored, isNeeded := f.needed.Load(test)
	without, _ = stored.(symptom)
	return without, isNeeded
}

// areNeeded reports whether any test has needed the init functions.
func (f *initFallback) areNeeded() bool {
	if f == nil {
		return false
	}
	for range f.needed.Range {
		return true
	}
	return false
}

// wrap runs a test by without, unless it needs the init functions. The first experiment sets *with.
func (f *initFallback) wrap(without once, with *once) once {
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		if _, isNeeded := f.symptomWithout(test); isNeeded {
			return (*with)(ctx, test, settings...)
		}
		outcome := without(ctx, test, settings...)
		if !mayLackInit(outcome, f.hasRealBug.Load()) {
			return outcome
		}
		var notes []string
		seen := symptomOf(outcome, f.goRoot)
		experiment, _ := f.experiments.LoadOrStore(symptomOfTest{test, withoutNumbers(seen.message), seen.position}, new(sync.Once))
		experiment.(*sync.Once).Do(func() {
			notes = f.experiment(ctx, outcome, slices.ContainsFunc(settings, virtual.IsSeed), without, with)
		})
		if explained, isNeeded := f.symptomWithout(test); isNeeded && seen.hasMessageOf(explained) {
			removeTraces(seeds.TraceDir(settings))
			outcome = (*with)(ctx, test, settings...)
		}
		outcome.Notes = append(notes, outcome.Notes...)
		return outcome
	}
}

// experiment decides whether a failed test needs the init functions. It returns a note if they have run.
// They run last, because they can leave files behind that change the result without them.
func (f *initFallback) experiment(ctx context.Context, failure virtual.Outcome, hasSeed bool, without once, with *once) []string {
	test, seen := failure.Test, symptomOf(failure, f.goRoot)
	if !f.alwaysFails(ctx, test, seen, hasSeed, without) {
		return nil
	}
	f.build.Do(func() { f.compile(ctx) })
	if *with == nil {
		return nil
	}
	outcome := (*with)(ctx, test, attemptSettings(hasSeed, 1)...)
	if outcome.Obstacle != "" && !f.session.virtual {
		outcome = f.withInRealTime(ctx, test, trace.DirEnv+"=")
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case stageReached(outcome) <= stageReached(failure):
		f.hasRealBug.Store(true)
		return []string{test + " ran once more with your init functions, which did not help"}
	}
	f.needed.Store(test, seen)
	return []string{fmt.Sprintf("%s needs your init functions: without them it fails with %q", test, seen.message)}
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
