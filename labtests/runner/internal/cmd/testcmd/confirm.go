package testcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/layout"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/plugin"
	"pontoon.dev/labrun/internal/progress"
)

// A Confirmation is the run of plain go test that follows a package's passes if nothing has failed.
// Virtual time lacks some events of a real machine, so only go test decides that a user's code passes.
type Confirmation struct {
	options
	root     string
	tree     *labtree.Tree
	tests    int
	estimate time.Duration
	patience time.Duration    // see passes.Report.Patience
	canSkip  bool             // the passes ran in virtual time, so -virtual would work
	document *passes.Document // nil without -json

	discarded []passes.Discarded
}

// testsUsersGo reports whether some of the tested Go code is the user's.
func (o *options) testsUsersGo(tree *labtree.Tree) bool {
	switch {
	case o.keep != "":
		return true
	case o.attached:
		return !tree.OfRaft()
	case o.plugin != nil:
		return false
	}
	return !slices.Contains([]string{replace.Pontoon, replace.Etcd, replace.Hashicorp}, o.impl)
}

// testsUsersCode reports whether some of the tested code is the user's, in any language.
func (o *options) testsUsersCode(tree *labtree.Tree) bool {
	return o.testsUsersGo(tree) || o.plugin != nil && o.impl != plugin.TiKV
}

// goTestTests returns the selected tests without those of a lab's script, which labrun always runs as it is.
func (s *session) goTestTests() []string {
	return slices.DeleteFunc(slices.Clone(s.sel.Names), func(name string) bool { return !strings.HasPrefix(name, "Test") })
}

// goTest decides whether go test follows the session's passes.
func (s *session) goTest() passes.GoTest {
	repeatsRun := s.seed != 0 || s.failed || s.debug
	switch {
	case !s.testsUsersCode(s.tree), len(s.goTestTests()) == 0:
		return passes.GoTestNotNeeded
	case s.virtual, repeatsRun:
		return passes.GoTestSkipped
	}
	return passes.GoTestFollows
}

// planConfirmation completes the package's Confirmation, after passes in which nothing has failed.
func (s *session) planConfirmation(report *passes.Report, document *passes.Document) {
	c := s.confirmation
	c.tests, c.document = len(s.goTestTests()), document
	c.canSkip = !s.real
	c.patience = report.Patience()
	c.discarded = report.Discarded()
	c.keepInit = c.keepInit || s.inits.areNeeded()
	for _, row := range report.Rows() {
		c.estimate += row.P50
	}
	s.batch.Confirmations = append(s.batch.Confirmations, c)
}

// confirmAll runs the confirmations in order, until one fails.
func (b *Batch) confirmAll(ctx context.Context) error {
	for i, c := range b.Confirmations {
		if err := c.confirm(ctx, i == len(b.Confirmations)-1); err != nil {
			return err
		}
	}
	return nil
}

// Run runs go test without the race detector, whose delays can hide a failure. It leaves the line PASS to the caller.
func (c *Confirmation) Run(ctx context.Context) error {
	c.race = false
	return c.confirm(ctx, false)
}

func (c *Confirmation) confirm(ctx context.Context, isLast bool) error {
	began := time.Now()
	record := &passes.GoTestRecord{Repeat: c.repeatCommand()}
	pkg, err := c.goTest(ctx, record)
	record.Passed, record.Wall = err == nil, time.Since(began).Seconds()
	if c.document != nil {
		c.document.AddGoTest(record, ctx.Err() != nil)
		if err := c.writeDocument(c.document); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, cli.ErrFailed):
		fmt.Fprintf(c.results(), "FAIL\nFAIL\t%s\t%.3fs\nFAIL\n", pkg, record.Wall)
	case err == nil && isLast:
		fmt.Fprintf(c.results(), "PASS\nok  \t%s\t%.3fs%s\n", pkg, record.Wall, passes.Remarks(c.batch.Violations, passes.GoTestFollows))
	case err == nil:
		fmt.Fprintf(c.results(), "ok  \t%s\t%.3fs\n", pkg, record.Wall)
	}
	return err
}

// goTest runs go test, and shows its progress and its failures. It returns the import path of the package.
func (c *Confirmation) goTest(ctx context.Context, record *passes.GoTestRecord) (pkg string, err error) {
	work, err := workDir(c.tree)
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	meter := progress.New(os.Stderr)
	defer meter.End()
	meter.Begin(c.announcement())
	s, err := c.begin(ctx, work)
	if err != nil {
		return "", err
	}
	view := &passes.PlainView{Out: c.results(), GoRoot: gotool.Root(s.goPath), Verbose: c.verbose, Discarded: c.discarded}
	watched, stop := view.Watch(ctx, c.patience)
	defer stop()
	err = s.runPlainInto(watched, view)
	meter.End()
	if errors.Is(err, cli.ErrFailed) || errors.Is(err, passes.ErrHung) || errors.As(err, new(*exec.ExitError)) {
		view.AddToLog(s.vetReport)
		record.Log = view.Fail(err, c.newKeeper(), filepath.Base(c.tree.Dir), record.Repeat)
		record.Failed, err = view.Failed, cli.ErrFailed
	}
	if s.names != nil {
		return s.names.Replace(s.pkg), err
	}
	return s.pkg, err
}

func (c *Confirmation) announcement() string {
	text := fmt.Sprintf("labrun: running %s of %s with plain go test, which takes about %v",
		layout.Count(c.tests, "test"), filepath.Base(c.tree.Dir), max(time.Second, c.estimate.Round(time.Second)))
	if !c.canSkip {
		return text
	}
	return text + "; -virtual skips this step"
}

// begin returns a session that has none of labrun's edits.
func (c *Confirmation) begin(ctx context.Context, work string) (s *session, err error) {
	o := c.options
	o.real = true
	o.timeout = 0 // it is the limit of one test
	s = &session{options: &o, work: work}
	s.announced = true
	s.repeating = true
	tree := c.tree
	if tree.Processes() || tree.MapReduce() {
		if tree, err = s.mirror(tree); err != nil {
			return nil, err
		}
	}
	return s, s.begin(ctx, c.root, tree)
}

// repeatCommand selects the same tests, because a failure can depend on the tests before it.
func (c *Confirmation) repeatCommand() string {
	words := []string{os.Args[0], "test"}
	if !c.isPartImplied {
		words = append(words, c.part)
	}
	words = append(words, c.raftFlags...)
	for _, flag := range []struct{ name, value string }{{"-keep", c.keep}, {"-run", c.run}} {
		if flag.value != "" {
			words = append(words, flag.name, flag.value)
		}
	}
	if c.keepInit {
		words = append(words, "-keep-init")
	}
	if c.race {
		words = append(words, "-race")
	}
	return CommandLine(append(words, "-real"))
}
