package testcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/gopatch"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/shell"
	"pontoon.dev/labrun/internal/virtual"
)

// Choice is the flags of labrun check that mean the same as in labrun test.
type Choice struct {
	Lab, Root, Impl, CargoFeature string
	JSON, Out                     string
	Timeout                       time.Duration
	Verbose                       bool
}

// Subject is a Raft in a checkout, found as labrun test finds it, for labrun check.
type Subject struct {
	Tree *labtree.Tree
	Impl string // the value of -impl, or its default
	Out  string // the real path of -out, or ""

	root    string
	options *options
}

// IsLibrary reports whether the Raft is a shared library, such as one in Rust or C.
func (subject *Subject) IsLibrary() bool { return subject.options.plugin != nil }

// Open finds the checkout, and makes sure that results can be written.
func Open(c Choice) (*Subject, error) {
	o := &options{
		lab: c.Lab, impl: c.Impl, cargoFeature: c.CargoFeature, json: c.JSON, out: c.Out, timeout: c.Timeout, verbose: c.Verbose,
		lib: "static", trace: traceAuto, count: 1, jobs: 1, run: ".", virtual: true,
	}
	if err := o.check(nil); err != nil {
		return nil, err
	}
	root, err := checkout.Files(c.Root)
	if err != nil {
		return nil, err
	}
	tree, err := o.open(root)
	if err == nil && !tree.OfRaft() {
		var trees []*labtree.Tree
		if trees, err = tree.For("raft"); err == nil {
			tree = trees[0]
		}
	}
	if err == nil {
		err = o.prepare(tree)
	}
	o.timers = &timerSearch{tree: tree}
	return &Subject{Tree: tree, Impl: o.impl, Out: o.out, root: root, options: o}, err
}

// Binary is a Raft, compiled with the scenarios of labrun check. See rig.ScenariosEnv.
type Binary struct {
	*virtual.Program
	Label   string // names the Raft
	Package string // its import path
	Src     string // the directory of the lab's packages
	GoRoot  string
	Seeded  bool // runs can be repeated
	Traced  bool // runs can be recorded
}

// Close removes the binary and its directory.
func (b *Binary) Close() { _ = os.RemoveAll(b.Work) }

// Compile builds the subject for virtual time. The caller must close the result.
func (subject *Subject) Compile(ctx context.Context) (b *Binary, err error) {
	work, err := workDir(subject.Tree)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(work)
		}
	}()
	s := &session{options: subject.options, work: work}
	if err := s.begin(ctx, subject.root, subject.Tree); err != nil {
		return nil, err
	}
	for _, notice := range subject.Tree.UnknownArguments() {
		fmt.Fprintf(os.Stderr, "labrun: %s, and that can cause findings\n", notice)
	}
	b = &Binary{Label: s.base.Raft.Label(), Src: s.tree.Src, Seeded: true, Traced: !s.attached}
	if _, err := gopatch.Seeds(gotool.Root(s.goPath)); err != nil {
		b.Seeded = false
		fmt.Fprintf(os.Stderr, "labrun: seeds are off, because %v\n", err)
	}
	b.Program, err = s.compileScenarios(ctx, b, subject.Tree)
	b.Package, b.GoRoot = s.pkg, cmp.Or(s.goRoot, gotool.Root(s.goPath))
	return b, err
}

// compileScenarios leaves out what does not build with the checkout, and says so.
func (s *session) compileScenarios(ctx context.Context, b *Binary, tree *labtree.Tree) (*virtual.Program, error) {
	var warnings []string
	s.oneProcess = tree.Processes()
	for {
		program, err := s.compileAttempt(ctx, b, tree.Year)
		switch {
		case err == nil:
			for _, warning := range warnings {
				fmt.Fprintln(os.Stderr, "labrun:", warning)
			}
			return program, nil
		case ctx.Err() != nil || !s.oneProcess && !b.Traced:
			return nil, err
		case s.oneProcess:
			warnings = append(warnings, "the servers share their package-level variables, unlike in the lab, which can cause findings: "+gotool.FirstError(err.Error()))
			shared := *tree
			shared.Year = 2025 // the last without processes
			s.tree, s.oneProcess = &shared, false
		default:
			warnings = append(warnings, "timeline pages are off, because tracing does not build with this checkout: "+gotool.FirstError(err.Error()))
			b.Traced = false
		}
	}
}

func (s *session) compileAttempt(ctx context.Context, b *Binary, year int) (*virtual.Program, error) {
	if err := s.loadScenarios(ctx, b, year); err != nil {
		return nil, err
	}
	return s.compile(ctx)
}

// loadScenarios plans and writes the overlay that has the scenarios.
func (s *session) loadScenarios(ctx context.Context, b *Binary, year int) (err error) {
	options := s.base
	options.Trace, options.OneProcess = b.Traced, s.oneProcess
	if options.Work, err = os.MkdirTemp(s.work, "overlay-"); err != nil {
		return err
	}
	if s.overlay, err = overlay.New(s.tree, options); err != nil {
		return err
	}
	if b.Seeded {
		err = s.patchGo()
	}
	if err == nil {
		err = s.overlay.Pace()
	}
	if err == nil {
		err = s.overlay.AddConformance(year)
	}
	if err == nil && s.oneProcess {
		err = s.overlay.JoinProcesses()
	}
	if err != nil {
		return err
	}
	return s.load(ctx)
}

// CommandLine quotes a command of labrun for a shell, with the mutant that is in effect.
func CommandLine(words []string) string {
	line := shell.Join(words[0], words[1:]...)
	if mutant := os.Getenv("PONTOON_MUTANT"); mutant != "" {
		return shell.Assignments("PONTOON_MUTANT="+mutant) + " " + line
	}
	return line
}
