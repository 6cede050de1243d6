package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

// addFiles puts into the package what runs tests in processes of their own.
func (s *session) addFiles() error {
	if s.real {
		text, err := virtual.ProbeFile(s.overlay.Name)
		if err != nil {
			return err
		}
		return s.overlay.Add(virtual.ProbeName, text)
	}
	text, err := virtual.Entry(s.overlay.Name, s.sel.Names)
	if err != nil {
		return err
	}
	if err := s.overlay.Add(virtual.EntryName, text); err != nil {
		return err
	}
	if s.race {
		patched := map[string]string{}
		maps.Copy(patched, s.overlay.Patched)
		maps.Copy(patched, virtual.RacePatch(gotool.Root("go")))
		s.overlay.Patched = patched
	}
	return s.overlay.Pace()
}

// runPasses runs every test of every pass in a process of its own.
func (s *session) runPasses(ctx context.Context) error {
	program, err := s.compileInstrumented(ctx)
	if err != nil {
		return err
	}
	return s.runJob(ctx, program.Once)
}

// once runs a test once, with settings added to its environment.
type once = func(ctx context.Context, test string, settings ...string) virtual.Outcome

// runJob runs all passes, and tells what came of them.
func (s *session) runJob(ctx context.Context, once once) error {
	job := &passes.Job{
		Tests: s.sel.Names, Count: s.count, Jobs: s.jobs, Real: s.real, Apart: s.overlay.Tree.Processes(), InOrder: s.overlay.Tree.MapReduce(), Verbose: s.verbose,
		Pkg: s.pkg, GoRoot: gotool.Root(s.goPath), Once: once,
		Keeper: &passes.Keeper{Dir: s.out, Warn: func(reason string) { fmt.Fprintf(os.Stderr, "labrun: %s\n", reason) }},
		Out:    os.Stdout, Err: os.Stderr, Screen: passes.NewScreen(os.Stderr),
	}
	if s.json == "-" {
		job.Out = os.Stderr
	}
	if s.overlay.Trace {
		tracer, err := s.newTracer(ctx, job.Keeper)
		if err != nil {
			return fmt.Errorf("-trace: %w", err)
		}
		defer tracer.Close()
		job.Tracer = tracer
	}
	started := time.Now().UTC()
	report := passes.Do(ctx, job)
	if err := s.document(ctx, report, started); err != nil {
		return err
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case report.Failed() > 0:
		return cli.ErrFailed
	}
	return nil
}

// compile compiles the tests once for all passes.
func (s *session) compile(ctx context.Context) (*virtual.Program, error) {
	wall := s.timeout
	switch {
	case wall == 0 && s.real:
		wall = realTimeout
	case wall == 0:
		wall = virtualTimeout
	}
	var output strings.Builder
	program, err := virtual.Compile(ctx, virtual.Job{
		Go: s.goPath, Dir: s.overlay.Dir, Env: s.env, Flags: s.flags, Work: s.work,
		Real: s.real, Wall: wall, Limit: virtualLimit,
		Out: &output, Err: &output,
	})
	return program, s.compileFailed(ctx, err, "package "+s.overlay.Name, s.overlay.Dir, output.String())
}

// document writes what -json asks for.
func (s *session) document(ctx context.Context, report *passes.Report, started time.Time) error {
	if s.json == "" {
		return nil
	}
	d := report.Document(passes.Document{
		Tool: passes.Tool{Name: "labrun", Version: cli.Version(), Go: runtime.Version()},
		Lab:  passes.Lab{Dir: cmp.Or(s.overlay.Tree.Origin, s.overlay.Tree.Dir), Year: s.overlay.Tree.Year, Package: s.pkg},
		Impl: s.impl, Flags: s.args, Started: started, Interrupted: ctx.Err() != nil,
	})
	if s.json == "-" {
		return d.Write(os.Stdout)
	}
	file, err := os.Create(s.json)
	if err != nil {
		return fmt.Errorf("-json: %w", err)
	}
	return errors.Join(d.Write(file), file.Close())
}
