// Package testcmd is the command labrun test.
package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/mutants"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/rustlib"
)

// session is one run of labrun test.
type session struct {
	*options
	goPath  string
	overlay *overlay.Overlay
	sel     labtree.Selection
	env     []string // of go
	flags   []string // of go
	pkg     string   // import path of the package to test
	work    string
	names   *strings.Replacer // of files in a copy of the tree: the user's; nil if there is none
}

// Command runs labrun test.
func Command(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	root, err := checkout.Files(o.root)
	if err != nil {
		return err
	}
	if o.choose(root); o.keep != "" && o.lab == filepath.Join(root, "labtests", "src", "raft") {
		return errors.New("-keep: in the lab that comes along there is no service to keep: name your checkout with -lab (make: LAB=)")
	}
	tree, err := labtree.Find(o.lab)
	if err != nil {
		return err
	}
	if err := tree.Supported(); err != nil {
		return err
	}
	trees, err := o.packages(tree)
	if err != nil {
		return err
	}
	var failed error
	for _, tree := range trees {
		err := o.runPackage(ctx, root, tree)
		var exit *exec.ExitError
		if ctx.Err() != nil || err != nil && !errors.Is(err, cli.ErrFailed) && !errors.As(err, &exit) {
			return err
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

// runPackage runs the tests of one package.
func (o *options) runPackage(ctx context.Context, root string, tree *labtree.Tree) error {
	switch {
	case !tree.Processes():
	case o.virtual:
		return errors.New("-virtual: in the lab of 2026 every server is a process of its own, and there is no virtual time across processes: run it without")
	default:
		o.real = true
	}
	if err := o.prepare(tree); err != nil {
		return err
	}
	work, err := workDir(tree)
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	s := &session{options: o, work: work}
	if tree.MapReduce() {
		return s.mapReduce(ctx, root, tree)
	}
	if tree.Processes() {
		if tree, err = s.forProcesses(tree); err != nil {
			return err
		}
	}
	if err := s.plan(tree, filepath.Join(root, "go-shim")); err != nil {
		return err
	}
	if err := s.build(ctx, root); err != nil {
		return err
	}
	if tree.Processes() {
		if err := s.buildDaemons(ctx); err != nil {
			return err
		}
	}
	if o.plain() {
		return s.runPlain(ctx)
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
	return slices.ContainsFunc([]string{tree.Src, tree.ModDir}, func(own string) bool { return own != "" && within(own, dir) })
}

// within reports whether dir is outer or lies inside of it.
func within(outer, dir string) bool {
	below, err := filepath.Rel(outer, dir)
	return err == nil && filepath.IsLocal(below)
}

// plan decides what to run and with which files, and says so in one sentence.
func (s *session) plan(tree *labtree.Tree, shim string) error {
	raft, err := overlay.FindRaft(s.impl, tree)
	if err != nil {
		return err
	}
	mutant := os.Getenv("PONTOON_MUTANT")
	patched, err := mutants.Patch(shim, mutant)
	if err != nil {
		return err
	}
	if mutant != "" && patched == nil && s.impl == overlay.Pontoon && s.cargoFeature == "" {
		return fmt.Errorf("PONTOON_MUTANT=%s has no effect without -cargo-feature mutants", mutant)
	}
	if s.race {
		build.Default.BuildTags = append(build.Default.BuildTags, "race") // which files of the lab are compiled
	}
	if s.overlay, err = overlay.New(tree, overlay.Options{Shim: shim, Work: s.work, Raft: raft, Keep: s.kept(), Trace: s.traced(), Patched: patched}); err != nil {
		return err
	}
	if s.sel, err = s.overlay.Tree.Select(s.part, s.run); err != nil {
		for _, why := range s.overlay.Broken {
			err = fmt.Errorf("%w; %s", err, why)
		}
		return err
	}
	who := raft.Label()
	if tree.MapReduce() {
		who = strings.Replace(who, "Raft", "MapReduce", 1)
	}
	fmt.Fprintf(os.Stderr, "labrun: testing %s: %s; %s; %s.\n", who, s.overlay.Tree.Describe(), s.overlay.Describe(), s.clock())
	for _, why := range s.overlay.Broken {
		fmt.Fprintf(os.Stderr, "labrun: %s.\n", why)
	}
	if s.given["trace"] && s.traced() {
		for _, why := range s.overlay.Untraced {
			fmt.Fprintf(os.Stderr, "labrun: %s.\n", why)
		}
	}
	if !s.plain() {
		if err := s.addFiles(); err != nil {
			return err
		}
	}
	return s.overlay.Write()
}

// clock says in a clause in which time the tests run.
func (s *session) clock() string {
	if s.real {
		return "in real time"
	}
	return "in virtual time (-real for the other)"
}

// build checks the tools, builds the Rust library if anything needs it, and
// makes sure that go would compile what was planned.
func (s *session) build(ctx context.Context, root string) error {
	settings := s.overlay.Env()
	s.flags = s.overlay.Flags()
	find := gotool.FindGo
	if s.overlay.Library() {
		find = gotool.Find
	}
	var err error
	if s.goPath, err = find(s.overlay.Dir); err != nil {
		return err
	}
	if s.overlay.Library() {
		library, err := rustlib.Build(ctx, root, rustlib.Options{Shared: s.lib == "shared", Feature: s.cargoFeature, Log: os.Stderr})
		if err != nil {
			return err
		}
		settings = append(settings, library.Env()...)
		s.flags = append(s.flags, library.Flags()...)
	}
	s.env = gotool.Environ(append(settings, "GOTOOLCHAIN=local")...)
	if s.race {
		s.flags = append(s.flags, "-race")
	}
	if s.verbose {
		fmt.Fprintf(os.Stderr, "labrun: in %s: %s\n", s.overlay.Dir, strings.Join(settings, " "))
	}
	s.pkg, err = s.overlay.Verify(ctx, s.goPath, s.env, s.flags)
	return err
}

// runPlain is the lab's own go test, with its output and its exit code.
func (s *session) runPlain(ctx context.Context) error {
	timeout := s.timeout
	if timeout == 0 {
		timeout = realTimeout
	}
	args := append([]string{"test"}, s.flags...)
	args = append(args, "-vet=off", "-count=1", fmt.Sprint("-timeout=", timeout))
	if s.sel.Pattern != "" {
		args = append(args, "-run="+s.sel.Pattern)
	}
	if s.verbose {
		args = append(args, "-v")
		fmt.Fprintf(os.Stderr, "labrun: %s %q\n", s.goPath, args)
	}
	cmd := gotool.Command(ctx, s.overlay.Dir, s.env, s.goPath, args...)
	words := s.compilerWords("package " + s.overlay.Name)
	cmd.Stdout, cmd.Stderr = os.Stdout, words
	err := gotool.Run(ctx, cmd)
	if words.headed && ctx.Err() == nil {
		return cli.ErrSaid
	}
	return err
}

// compilerWords is standard error with one line on top, should go begin to
// complain about a package there: whose files they are is not plain to see.
func (s *session) compilerWords(what string) *headed {
	head := "labrun: " + what + cli.NotCompiling + s.overlay.With() + "; " + s.overlay.Describe()
	if s.keep != "" {
		head += "; if yours uses more of a package than the lab asks for, keep that, too, as in -keep kvraft,rsm, or run all on your own Raft with -impl own"
	}
	return &headed{dir: s.overlay.Dir, names: s.names, mark: "# ", head: head + ":\n"}
}

// headed writes to standard error, with head before the first text if that
// begins with mark. Paths after it are those from dir.
type headed struct {
	dir           string
	names         *strings.Replacer
	mark, head    string
	begun, headed bool
}

func (h *headed) Write(p []byte) (int, error) {
	if !h.begun && strings.HasPrefix(string(p), h.mark) {
		fmt.Fprint(os.Stderr, h.head)
		h.headed = true
	}
	h.begun = true
	if h.headed {
		text := gotool.Absolute(string(p), h.dir)
		if h.names != nil {
			text = h.names.Replace(text)
		}
		_, err := os.Stderr.WriteString(text)
		return len(p), err
	}
	return os.Stderr.Write(p)
}
