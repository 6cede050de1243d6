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
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/plugin"
)

// options is what labrun test was asked for.
type options struct {
	seedOptions
	lab, root    string
	part, run    string
	stands       string // the working directory, if the checkout is that around it
	keep, impl   string
	keepInit     bool
	plugin       *plugin.Plugin // nil unless the Raft is a shared library
	count, jobs  int
	race         bool
	virtual      bool // insisted on
	attached     bool // labrun attach has put Pontoon into the checkout
	real         bool
	json, out    string
	documented   *bool // the document of -json is written; all sessions of a package share it
	trace        string
	fields       string
	given        map[string]bool // flags
	args         []string
	verbose      bool
	strict       bool
	failFast     bool
	cpuProfile   string
	timeout      time.Duration
	lib          string
	cargoFeature string
	scenarios    Scenarios // may be nil
	batch        *Batch
	confirmation *Confirmation // of the current package; it joins the batch once the passes have succeeded
	timers       *timerSearch  // of the current package
	raftFlags    []string      // the flags that labrun check needs to find the same Raft

	isPartImplied bool // part is not from the command line, but from -keep or the working directory
}

// Limits of time, where the user has set none. A whole suite takes five minutes
// in real time; in virtual time no test takes one.
const (
	goTestLimit    = 10 * time.Minute // go test's default, for a user's code in real time
	longLimit      = 20 * time.Minute // for the bundled Rafts in real time, and for the script of MapReduce
	virtualTimeout = 3 * time.Minute  // of one test, in wall time
	virtualLimit   = 10 * time.Minute // of one test, in virtual time: what go test gives
)

const help = `usage: labrun test [PART] [flags]

PART is a part as the checkout's year names it, such as 5A; 2A to 2D, which are Raft's
parts in every year; a lab number; or a package, such as mr, kvsrv, kvraft, rsm,
shardctrler or shardkv. The default is the package of the working directory, the first
package of -keep, or all of Raft.

The tests run in virtual time first. If none fails and some of the code is yours, plain
go test runs them once more, on the wall clock, and decides whether they pass.

`

func parseOptions(args []string) (*options, error) {
	o := &options{args: args, given: map[string]bool{}}
	flags := flag.NewFlagSet("labrun test", flag.ContinueOnError)
	flags.StringVar(&o.lab, "lab", "", "lab checkout: its root, its src, or src/raft (default the checkout of the working directory, else the bundled lab)")
	flags.StringVar(&o.part, "part", "", "the same as PART")
	flags.StringVar(&o.keep, "keep", "", "comma-separated packages to keep, such as kvraft or shardctrler,shardkv; Pontoon replaces the packages below them")
	flags.BoolVar(&o.keepInit, "keep-init", false, "run the init functions of a replaced package whose helpers stay (default only for a test that fails without them)")
	flags.StringVar(&o.impl, "impl", "", "the Raft to test: own, pontoon, etcd, hashicorp, tikv, the directory of a package raft, a Cargo project, or a shared library that implements pontoon_lab.h (default own; in a project of labrun new, its Raft; pontoon in the bundled lab and with -keep, -lib or -cargo-feature)")
	flags.StringVar(&o.run, "run", "", "run only tests whose names match this regular expression")
	flags.IntVar(&o.count, "count", 1, "run each test this many times")
	flags.BoolVar(&o.race, "race", false, "enable Go's race detector")
	flags.BoolVar(&o.real, "real", false, "use the wall clock instead of virtual time; with -count 1 and no -jobs, -json, -out, -strict or -trace, this runs plain go test")
	flags.BoolVar(&o.virtual, "virtual", false, "use only virtual time: skip the final go test, and fail instead of falling back to real time")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of tests to run in parallel, each in its own process")
	flags.DurationVar(&o.timeout, "timeout", 0, "wall-clock timeout of each test (default 3m; in real time 10m, or 20m if none of the code is yours)")
	flags.StringVar(&o.json, "json", "", "write the results to this file as JSON; - is standard output")
	flags.StringVar(&o.out, "out", "", "directory for the logs of failed tests (default a new one in $TMPDIR)")
	flags.StringVar(&o.trace, "trace", traceAuto, "auto records every test, and keeps and explains the traces of failures; off records nothing; a directory keeps all traces")
	flags.StringVar(&o.root, "root", "", "Pontoon checkout (default $PONTOON_ROOT, one above the working directory or labrun, or labrun's bundled copy)")
	flags.StringVar(&o.lib, "lib", "static", "how to link Pontoon's library: static or shared")
	flags.StringVar(&o.cargoFeature, "cargo-feature", "", "build Pontoon's library with this Cargo feature, in a separate directory")
	flags.BoolVar(&o.verbose, "v", false, "print which files are replaced, the go commands, and all test output")
	flags.BoolVar(&o.strict, "strict", false, "exit with 1 if a rule of Raft was broken, also when every test passed")
	flags.BoolVar(&o.failFast, "failfast", false, "stop after the first failure")
	flags.StringVar(&o.cpuProfile, "cpuprofile", "", "write a CPU profile of all runs to this file, for go tool pprof; tracing is then off unless -trace is given")
	o.defineFields(flags)
	o.defineSeeds(flags)
	parts, err := cli.ParseMixed(flags, help, args)
	if err != nil {
		return nil, err
	}
	flags.Visit(o.noteFlag)
	o.part = labtree.NameOfDirectory(o.part)
	for i := range parts {
		parts[i] = labtree.NameOfDirectory(parts[i])
	}
	return o, o.check(parts)
}

// check says what is wrong with the command line. Parts are those named without -part.
func (o *options) check(parts []string) error {
	o.debug = o.debug || o.gdb
	if len(parts) == 1 && !o.given["part"] {
		o.part = parts[0]
	}
	switch {
	case strings.ContainsAny(strings.Join(parts, ""), `./\`):
		return fmt.Errorf("unexpected argument %q: the lab's directory is given with -lab", strings.Join(parts, " "))
	case len(parts) > 0 && o.part != parts[0] || len(parts) > 1:
		return fmt.Errorf("unexpected argument %q: one part at a time, or all, or kv", parts[len(parts)-1])
	case o.keep != "" && len(o.kept()) == 0:
		return fmt.Errorf("-keep %q names no package", o.keep)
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
	case o.strict && o.trace == traceOff:
		return errors.New("-strict checks traces: leave out -trace off")
	case o.given["cpuprofile"] && o.cpuProfile == "":
		return errors.New("-cpuprofile needs a file to write to")
	case o.cpuProfile != "" && o.debug:
		return errors.New("-cpuprofile and -debug: choose one")
	case o.timeout < 0:
		return fmt.Errorf("-timeout %v: must not be negative", o.timeout)
	case o.impl != "" && o.impl != replace.Pontoon && (o.cargoFeature != "" || o.lib != "static"):
		return fmt.Errorf("-impl %s: -lib and -cargo-feature apply to Pontoon only: leave them out", o.impl)
	case o.lib != "static" && o.lib != "shared":
		return fmt.Errorf("-lib %q: must be static or shared", o.lib)
	}
	return o.checkSeeds()
}

// kept are the packages that -keep names.
func (o *options) kept() []string {
	return strings.FieldsFunc(o.keep, func(r rune) bool { return r == ',' })
}

// plain tells that what is wanted is one pass of the lab's own go test.
func (o *options) plain() bool {
	return o.real && o.count == 1 && !o.given["jobs"] && !o.given["json"] && !o.given["out"] && !o.given["trace"] && !o.strict && o.cpuProfile == ""
}

// prepare makes sure, before anything takes time, that results can be written:
// outside of the tree.
func (o *options) prepare(tree *labtree.Tree) error {
	if o.json != "" && o.json != "-" {
		if err := checkWritable(o.json); err != nil {
			return fmt.Errorf("-json: %w", err)
		}
	}
	if o.cpuProfile != "" && tree.MapReduce() {
		return errors.New("-cpuprofile: MapReduce runs in processes of its own, which labrun does not profile")
	} else if o.cpuProfile != "" {
		if err := checkWritable(o.cpuProfile); err != nil {
			return fmt.Errorf("-cpuprofile: %w", err)
		}
	}
	if err := o.checkTrace(tree); err != nil || o.out == "" {
		return err
	}
	dir, err := outside(tree, "-out", o.out)
	o.out = dir
	return err
}

// checkWritable returns an error if a file cannot be written. It leaves no new file, and does not change an existing one.
func checkWritable(name string) error {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o666)
	if err == nil {
		return errors.Join(file.Close(), os.Remove(name))
	}
	if file, err = os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o666); err != nil { // it may be a link to a new file
		return err
	}
	return file.Close()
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
