package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/progress"
	"pontoon.dev/labrun/internal/seeds"
	"pontoon.dev/labrun/internal/virtual"
)

// addFiles adds to the package what runs each test in a process of its own.
func (s *session) addFiles(seeded bool) error {
	if s.real {
		text, err := virtual.ProbeFile(s.overlay.Name)
		if err != nil {
			return err
		}
		return s.overlay.Add(virtual.ProbeName, text)
	}
	if err := s.overlay.AddEntry(s.sel.Names); err != nil {
		return err
	}
	if seeded {
		if err := s.patchGo(); err != nil {
			return err
		}
	}
	return s.overlay.Pace()
}

// runPasses runs every test of every pass in a process of its own.
func (s *session) runPasses(ctx context.Context) (err error) {
	if err := s.planSeeds(); err != nil {
		return err
	}
	program, err := s.compileInstrumented(ctx)
	if err != nil {
		return err
	}
	if s.cpuProfile != "" {
		program.Profiles = filepath.Join(s.work, "profiles")
		if err := os.Mkdir(program.Profiles, 0o777); err != nil {
			return fmt.Errorf("-cpuprofile: %w", err)
		}
		defer func() { err = cmp.Or(s.mergeProfiles(program.Profiles), err) }()
	}
	once := s.addInitFallback(program)
	if !s.real && !s.virtual {
		s.fallback = s.inits.wrapRealTime(s.inRealTime(program))
	}
	switch {
	case s.verify && !s.overlay.Trace:
		return errors.New("-verify compares traces, and tracing is off")
	case s.strict && !s.overlay.Trace:
		return errors.New("-strict checks traces, and tracing is off")
	case s.verify:
		return s.runJob(ctx, seeds.Twice(once, s.work))
	case s.debug:
		if s.gdb {
			fmt.Fprintln(os.Stderr, "labrun: starting gdb. Set breakpoints, as in: break src/lib.rs:80, and then type: run")
		} else {
			fmt.Fprintln(os.Stderr, "labrun: starting Delve. Set breakpoints, as in: break raft.(*Raft).Start, and then continue.")
		}
		ctx = context.WithoutCancel(ctx) // Ctrl-C belongs to the debugger
	}
	return s.runJob(ctx, once)
}

// once runs a test once, with settings added to its environment.
type once = func(ctx context.Context, test string, settings ...string) virtual.Outcome

// runJob runs all passes, and tells what came of them.
func (s *session) runJob(ctx context.Context, once once) error {
	job := &passes.Job{
		Tests: s.sel.Names, Count: s.count, Jobs: s.jobs, Real: s.real, Apart: s.overlay.Tree.MapReduce() || s.overlay.Tree.Processes() && !s.given["real"], InOrder: s.overlay.Tree.MapReduce(), Verbose: s.verbose, Strict: s.strict, FailFast: s.failFast, Library: s.plugin != nil,
		Pkg: s.pkg, GoRoot: cmp.Or(s.goRoot, gotool.Root(s.goPath)), Seeds: s.seeds, Verify: s.verify, Once: once, Fallback: s.fallback,
		Keeper: s.newKeeper(), GoTest: s.goTest(),
		Out: s.results(), Err: os.Stderr, Screen: passes.NewScreen(os.Stderr), Checker: s.checker(ctx),
	}
	if s.debug {
		job.Screen = nil
	}
	if s.overlay.Trace {
		tracer, err := s.newTracer(ctx, job.Keeper, once)
		if err != nil {
			return fmt.Errorf("-trace: %w", err)
		}
		defer tracer.Close()
		job.Tracer, job.Once, job.Examine = tracer, tracer.Replaying(once), tracer.Examine
	}
	started := time.Now().UTC()
	report := passes.Do(ctx, job)
	s.batch.CheckTimeouts += report.CheckTimeouts()
	s.batch.Violations += report.Violations()
	s.saveFailed(report)
	document := s.document(ctx, s.overlay.Tree, report, started)
	if job.GoTest == passes.GoTestFollows && ctx.Err() == nil && !report.Unsuccessful() {
		s.planConfirmation(report, document)
		return nil
	}
	if err := s.writeDocument(document); err != nil {
		return err
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case report.Unsuccessful():
		return cli.ErrFailed
	}
	return nil
}

// results returns where the results go. With -json -, standard output has only the document.
func (o *options) results() io.Writer {
	if o.json == "-" {
		return os.Stderr
	}
	return os.Stdout
}

func (o *options) newKeeper() *passes.Keeper {
	return &passes.Keeper{Dir: o.out, Warn: func(reason string) { fmt.Fprintf(os.Stderr, "labrun: %s\n", reason) }}
}

// compile compiles the tests once for all passes.
func (s *session) compile(ctx context.Context) (*virtual.Program, error) {
	wall := cmp.Or(s.timeout, virtualTimeout)
	if s.real {
		wall = s.realTimeout()
	}
	meter := progress.New(os.Stderr)
	defer meter.End()
	s.announceBuild(ctx, meter)
	var output strings.Builder
	program, err := virtual.Compile(ctx, virtual.Job{
		Go: s.goPath, Dir: s.overlay.Dir, Env: s.env, Flags: s.flags, Work: s.work,
		Real: s.real, Wall: wall, Limit: virtualLimit, Debugger: s.debugger,
		Out: &output, Err: &output,
	})
	return program, s.compileFailed(ctx, err, "package "+s.overlay.Name, s.overlay.Dir, output.String())
}

// documentNoRuns writes the document of a session that a signal stopped before its first run.
func (s *session) documentNoRuns(ctx context.Context, tree *labtree.Tree) error {
	sel := s.sel
	if sel.Names == nil {
		sel, _ = s.selectTests(tree) // after an error the document lists no tests
	}
	job := &passes.Job{Tests: sel.Names, Count: s.count, Jobs: s.jobs, Real: s.real, Seeds: s.seeds}
	return s.writeDocument(s.document(ctx, tree, passes.NotStarted(job), time.Now().UTC()))
}

// document returns what -json asks for, or nil without that flag.
func (s *session) document(ctx context.Context, tree *labtree.Tree, report *passes.Report, started time.Time) *passes.Document {
	if *s.documented = true; s.json == "" {
		return nil
	}
	return report.Document(passes.Document{
		Tool: passes.Tool{Name: "labrun", Version: cli.Version(), Go: runtime.Version()},
		Lab:  passes.Lab{Dir: cmp.Or(tree.Origin, tree.Dir), Year: tree.Year, Package: s.pkg},
		Impl: s.impl, Flags: s.args, Started: started, Interrupted: ctx.Err() != nil, OldTimers: s.timers.found,
	})
}

func (o *options) writeDocument(d *passes.Document) error {
	switch o.json {
	case "":
		return nil
	case "-":
		return d.Write(os.Stdout)
	}
	file, err := os.Create(o.json)
	if err != nil {
		return fmt.Errorf("-json: %w", err)
	}
	return errors.Join(d.Write(file), file.Close())
}
