// Package testcmd is the command labrun test.
package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/rustlib"
)

// session is one run of labrun test.
type session struct {
	*options
	servers
	tree     *labtree.Tree
	base     overlay.Options // without instrumentation
	goPath   string
	library  *rustlib.Library // nil if the run does not link it
	overlay  *overlay.Overlay
	sel      labtree.Selection
	env      []string // of go
	flags    []string // of go
	pkg      string   // import path of the package to test
	work     string
	goRoot   string            // GOROOT of a build with a patched standard library, or ""
	seeds    *passes.Seeds     // nil if the runs have none
	fallback once              // runs a test in real time; nil with -virtual
	debugger []string          // the command of -debug
	names    *strings.Replacer // of files in a copy of the tree: the user's; nil if there is none

	vetReport   string        // why vet has stopped plain go test, or ""
	instruments instruments   // of the last compilation
	inits       *initFallback // nil if no test can fall back to the student's init functions
}

// Batch has what remains of the passes of labrun test.
type Batch struct {
	CheckTimeouts int // runs that passed only because their linearizability check timed out
	Violations    int // runs that passed although they broke a rule of Raft
	Confirmations []*Confirmation
	OldTimers     []*passes.OldTimers // for PrintTimerNotices, of the packages that have a verdict

	results io.Writer
}

// Command runs the passes of labrun test, without the scenarios of labrun check. The caller runs the confirmations.
func (b *Batch) Command(ctx context.Context, args []string) error { return command(ctx, args, nil, b) }

// CommandWith returns labrun test with the scenarios. They are a parameter because their package imports this one.
func CommandWith(scenarios Scenarios) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		batch := &Batch{}
		err := command(ctx, args, scenarios, batch)
		if err == nil {
			err = batch.confirmAll(ctx)
		}
		if isVerdict(ctx, err) {
			PrintTimerNotices(batch.results, batch.OldTimers...)
		}
		return err
	}
}

// isVerdict reports whether the result of some tests says that they have passed or failed.
func isVerdict(ctx context.Context, err error) bool {
	return ctx.Err() == nil && (err == nil || errors.Is(err, cli.ErrFailed) || errors.As(err, new(*exec.ExitError)))
}

func command(ctx context.Context, args []string, scenarios Scenarios, batch *Batch) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	o.scenarios = scenarios
	o.batch, batch.results = batch, o.results()
	root, err := checkout.Files(o.root)
	if err != nil {
		return err
	}
	tree, err := o.open(root)
	if err != nil {
		return err
	}
	trees, err := o.packages(tree)
	if err != nil {
		return err
	}
	var failed error
	withoutSeeds := 0
	for _, tree := range trees {
		err := o.runPackage(ctx, root, tree)
		if errors.Is(err, errNoFailedSeeds) {
			if withoutSeeds++; withoutSeeds < len(trees) {
				continue // another package of the part may have some
			}
		}
		if !isVerdict(ctx, err) {
			return err
		}
		if failed = cmp.Or(failed, err); failed != nil && o.failFast {
			break
		}
	}
	return failed
}

// runPackage runs the tests of one package.
func (o *options) runPackage(ctx context.Context, root string, tree *labtree.Tree) error {
	if slices.ContainsFunc(o.kept(), tree.Named) && tree.LooksLikeServiceSkeleton() {
		fmt.Fprintf(os.Stderr, "labrun: %s looks like the course's skeleton. If you have not written it yet, its tests will fail: "+
			"leave out -keep (make: KEEP=) to test Pontoon's.\n", displayPath(tree.UserDir()))
	}
	own := *o // a fallback in one package does not apply to the next
	if tree.Processes() && tree.MapReduce() {
		if err := own.useProcesses("the tests of package " + tree.Package + " start processes"); err != nil {
			return err
		}
	}
	o = &own
	o.documented = new(bool)
	o.timers = &timerSearch{tree: tree}
	if err := o.prepare(tree); err != nil {
		return err
	}
	o.confirmation = &Confirmation{options: *o, root: root, tree: tree}
	work, err := workDir(tree)
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	s := &session{options: o, work: work}
	s.pontoon = root
	switch {
	case tree.MapReduce():
		err = s.mapReduce(ctx, root, tree)
	case tree.Processes():
		err = s.runServers(ctx, root, tree)
	default:
		err = s.runTests(ctx, root, tree)
	}
	if isVerdict(ctx, err) {
		o.batch.OldTimers = append(o.batch.OldTimers, o.timers.found)
	}
	if ctx.Err() != nil && !*s.documented {
		if err := s.documentNoRuns(ctx, tree); err != nil {
			fmt.Fprintln(os.Stderr, "labrun:", err)
		}
	}
	return err
}

// runTests runs the tests of a package other than MapReduce.
func (s *session) runTests(ctx context.Context, root string, tree *labtree.Tree) error {
	if err := s.begin(ctx, root, tree); err != nil {
		return err
	}
	if s.plain() {
		return s.runPlainWithInitFallback(ctx, root)
	}
	return s.runPasses(ctx)
}

// workDir returns the real path of a new directory outside of the tree.
func workDir(tree *labtree.Tree) (string, error) {
	temp, err := cli.TempDir()
	if err != nil {
		return "", err
	}
	if inside(tree, temp) {
		return "", fmt.Errorf("TMPDIR %s lies inside the lab tree, which labrun does not write to: set it to a directory elsewhere", temp)
	}
	return os.MkdirTemp(temp, "labrun-")
}

// inside reports whether a directory lies inside the lab tree.
func inside(tree *labtree.Tree, dir string) bool {
	return slices.ContainsFunc([]string{tree.Src, tree.ModDir}, func(own string) bool { return own != "" && labtree.Within(own, dir) })
}
