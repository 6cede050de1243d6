package testcmd

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
)

// options is what labrun test was asked for.
type options struct {
	lab, root    string
	part, run    string
	stands       string // the working directory, if the checkout is that around it
	keep, impl   string
	count, jobs  int
	race         bool
	virtual      bool // insisted on
	real         bool
	json, out    string
	trace        string
	given        map[string]bool // flags
	args         []string
	verbose      bool
	timeout      time.Duration
	lib          string
	cargoFeature string
}

// Limits of time, where the user has set none. A whole suite takes five minutes
// in real time; in virtual time no test takes one.
const (
	realTimeout    = 20 * time.Minute // of one pass, or of one test in a process of its own
	virtualTimeout = 3 * time.Minute  // of one test, in wall time
	virtualLimit   = 10 * time.Minute // of one test, in virtual time: what go test gives
)

func parseOptions(args []string) (*options, error) {
	o := &options{args: args, given: map[string]bool{}}
	flags := flag.NewFlagSet("labrun test", flag.ContinueOnError)
	flags.StringVar(&o.lab, "lab", "", "lab checkout: its root, its src, or src/raft (default the one around the working directory, else the lab tree that comes along)")
	flags.StringVar(&o.part, "part", "", "what to test, which may also stand without -part, as in labrun test 2B: a part as the checkout's year calls it, such as 5A, or 2A to 2D for Raft in every year; the number of a lab; or a package, such as mr, kvsrv, kvraft, rsm, shardctrler or shardkv (default all of Raft, or what -run matches there; in the directory of another package all of that)")
	flags.StringVar(&o.keep, "keep", "", "packages, with commas between them, such as kvraft or shardctrler,shardkv: they stay the checkout's own, and Pontoon stands in for what is below them (without a part, the first one's tests run)")
	flags.StringVar(&o.impl, "impl", "", "whose Raft: own, the checkout's, in a checkout that stays as it is; pontoon; etcd or hashicorp, the well-known ones in Go; or the directory of any other package raft in Go with the lab's interface (default own; pontoon in the tree that comes along, and with -keep, -lib or -cargo-feature)")
	flags.StringVar(&o.run, "run", "", "only tests whose names match this regular expression")
	flags.IntVar(&o.count, "count", 1, "run the tests this many times")
	flags.BoolVar(&o.race, "race", false, "with go's race detector")
	flags.BoolVar(&o.real, "real", false, "in real time; one pass of it, and nothing else asked for, is the lab's own go test")
	flags.BoolVar(&o.virtual, "virtual", false, "in virtual time, which is the default but for 2026, where there is none: insist on it")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "tests side by side, each in a process of its own")
	flags.DurationVar(&o.timeout, "timeout", 0, "limit in wall time (default 3m for each test, in real time 20m)")
	flags.StringVar(&o.json, "json", "", "write what came of it to this file as JSON, - for standard output")
	flags.StringVar(&o.out, "out", "", "directory for the logs of failed tests (default a new one in $TMPDIR)")
	flags.StringVar(&o.trace, "trace", traceAuto, "auto: record what each test does, and keep and explain the traces of those that fail; off; or a directory for the traces of all")
	flags.StringVar(&o.root, "root", "", "Pontoon checkout (default $PONTOON_ROOT, or looked for upwards of the working directory and of labrun)")
	flags.StringVar(&o.lib, "lib", "static", "how the Rust library is linked: static or shared")
	flags.StringVar(&o.cargoFeature, "cargo-feature", "", "build the Rust library with this feature, apart from the normal build")
	flags.BoolVar(&o.verbose, "v", false, "say what is run, and print go test's own lines")
	var parts []string // a part may stand before, between and after the flags
	for rest := args; ; rest = flags.Args()[1:] {
		if err := cli.Parse(flags, "", rest); err != nil {
			return nil, err
		}
		if flags.NArg() == 0 {
			break
		}
		parts = append(parts, flags.Arg(0))
	}
	flags.Visit(func(f *flag.Flag) { o.given[f.Name] = true })
	return o, o.check(parts)
}

// check says what is wrong with the command line. Parts are those named without -part.
func (o *options) check(parts []string) error {
	if len(parts) == 1 && !o.given["part"] {
		o.part = parts[0]
	}
	switch {
	case strings.ContainsAny(strings.Join(parts, ""), `./\`):
		return fmt.Errorf("unexpected argument %q: the lab's directory is given with -lab", strings.Join(parts, " "))
	case len(parts) > 0 && o.part != parts[0] || len(parts) > 1:
		return fmt.Errorf("unexpected argument %q: one part at a time, or all, or kv", parts[len(parts)-1])
	case o.count < 1:
		return fmt.Errorf("-count %d: must be at least 1", o.count)
	case o.jobs < 1:
		return fmt.Errorf("-jobs %d: must be at least 1", o.jobs)
	case o.real && o.virtual:
		return errors.New("-real and -virtual: choose one, or neither")
	case o.given["json"] && o.json == "":
		return errors.New("-json needs a file to write to, or - for standard output")
	case o.trace == "":
		return errors.New("-trace needs auto, off or a directory")
	case o.timeout < 0:
		return fmt.Errorf("-timeout %v: must not be negative", o.timeout)
	case o.impl != "" && o.impl != overlay.Pontoon && (o.cargoFeature != "" || o.lib != "static"):
		return fmt.Errorf("-impl %s: has no Rust library for -lib or -cargo-feature to tell of: leave them out", o.impl)
	case o.lib != "static" && o.lib != "shared":
		return fmt.Errorf("-lib %q: must be static or shared", o.lib)
	}
	return nil
}

// choose completes the command line by where the user stands. A lab checkout gets
// its own Raft tested; the tree that comes along, in root, has none.
func (o *options) choose(root string) {
	along := filepath.Join(root, "labtests", "src")
	if o.lab == "" {
		o.stand(root)
	}
	if o.lab == "" {
		o.lab = filepath.Join(along, "raft")
		if dir, err := realPath("."); err == nil && !within(root, dir) {
			fmt.Fprintln(os.Stderr, "labrun: you are in no lab checkout: these are the tests that come along.")
		}
	}
	if o.impl != "" {
		return
	}
	o.impl = overlay.Own
	lab, err := realPath(o.lab)
	if err == nil && within(along, lab) || o.keep != "" || o.cargoFeature != "" || o.lib != "static" {
		o.impl = overlay.Pontoon
	}
}

// stand takes the lab checkout around the working directory, if there is one. Pontoon's own
// checkout is none.
func (o *options) stand(root string) {
	dir, err := realPath(".")
	if err != nil || within(root, dir) {
		return
	}
	for o.stands = dir; !labtree.Is(dir); dir = filepath.Dir(dir) {
		if dir == filepath.Dir(dir) {
			return
		}
	}
	o.lab = dir
}

// packages are the trees for what to test: the packages of the part, or else that of which
// something is kept, or in whose directory the user stands.
func (o *options) packages(tree *labtree.Tree) ([]*labtree.Tree, error) {
	if o.part == "" && o.keep != "" {
		o.part, _, _ = strings.Cut(o.keep, ",")
	} else if o.part == "" && o.stands != "" {
		o.part = tree.Holds(o.stands)
	}
	trees, err := tree.For(o.part)
	switch {
	case err != nil:
		return nil, err
	case len(trees) > 1 && o.json != "":
		return nil, fmt.Errorf("-json: part %s is in packages %s and %s, and the document is for one: name the package", o.part, trees[0].Package, trees[1].Package)
	}
	return trees, nil
}

// kept are the packages that -keep names.
func (o *options) kept() []string {
	return strings.FieldsFunc(o.keep, func(r rune) bool { return r == ',' })
}

// plain tells that what is wanted is one pass of the lab's own go test.
func (o *options) plain() bool {
	return o.real && o.count == 1 && !o.given["jobs"] && !o.given["json"] && !o.given["out"] && !o.given["trace"]
}

// prepare makes sure, before anything takes time, that results can be written:
// outside of the tree.
func (o *options) prepare(tree *labtree.Tree) error {
	if o.json != "" && o.json != "-" {
		file, err := os.OpenFile(o.json, os.O_CREATE|os.O_WRONLY, 0o666)
		if err != nil {
			return fmt.Errorf("-json: %w", err)
		}
		if err := file.Close(); err != nil {
			return fmt.Errorf("-json: %w", err)
		}
	}
	if err := o.checkTrace(tree); err != nil || o.out == "" {
		return err
	}
	dir, err := outside(tree, "-out", o.out)
	o.out = dir
	return err
}

// outside makes a directory that a flag names, unless it lies inside the tree,
// and returns its real path.
func outside(tree *labtree.Tree, flag, name string) (string, error) {
	dir, err := realPath(name)
	if err == nil && inside(tree, dir) {
		return "", fmt.Errorf("%s %s lies inside the lab tree, which labrun does not write to: give a directory elsewhere", flag, name)
	}
	if err == nil {
		err = os.MkdirAll(dir, 0o777)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return dir, nil
}

// realPath is the path without symbolic links of a file that need not exist.
func realPath(path string) (string, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	for dir, rest := abs, ""; ; dir, rest = filepath.Dir(dir), filepath.Join(filepath.Base(dir), rest) {
		real, err := filepath.EvalSymlinks(dir)
		if err == nil {
			return filepath.Join(real, rest), nil
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return "", err
		}
	}
}
