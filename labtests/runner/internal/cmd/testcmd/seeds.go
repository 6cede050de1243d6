package testcmd

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/seeds"
)

// seedOptions are the flags that concern seeds.
type seedOptions struct {
	seed       uint64 // of the first pass; 0 is a random one
	noSeeds    bool
	failed     bool
	verify     bool
	debug      bool
	gdb        bool // it is the debugger, and not Delve
	debugFlags string
	repeated   []string // the flags that a command needs to repeat a run
}

func (o *options) defineSeeds(flags *flag.FlagSet) {
	flags.Func("seed", "repeat the run with seed `N`; further passes use N+1, N+2 and so on; off uses Go's own scheduler (default a random seed)", func(text string) (err error) {
		if o.seed, o.noSeeds = 0, text == "off"; o.noSeeds {
			return nil
		}
		if o.seed, err = strconv.ParseUint(text, 10, 64); err != nil || o.seed == 0 || o.seed > trace.MaxSeed {
			return fmt.Errorf("must be off or a number from 1 to %d", uint64(trace.MaxSeed))
		}
		return nil
	})
	flags.BoolVar(&o.failed, "failed", false, "repeat the runs that failed or broke a Raft rule last time, each with its seed")
	flags.BoolVar(&o.verify, "verify", false, "run every seed twice, and show the first difference between the traces")
	flags.BoolVar(&o.debug, "debug", false, "run one test in the Delve debugger; breakpoints do not change the run")
	flags.BoolVar(&o.gdb, "gdb", false, "like -debug, but in gdb, for a Raft in Rust or C")
	flags.StringVar(&o.debugFlags, "debug-flags", "", "more flags for gdb or for dlv exec, such as '--headless --listen=127.0.0.1:2345'")
}

// noteFlag records a flag of the command line.
func (o *options) noteFlag(f *flag.Flag) {
	o.given[f.Name] = true
	if slices.Contains([]string{"lab", "impl", "root", "cargo-feature"}, f.Name) {
		o.raftFlags = append(o.raftFlags, "-"+f.Name, f.Value.String())
	}
	switch value := f.Value.String(); f.Name {
	case "race", "virtual", "keep-init":
		if value == "true" {
			o.repeated = append(o.repeated, "-"+f.Name)
		}
	case "lab", "keep", "impl", "root", "lib", "cargo-feature", "fields", "timeout", "trace":
		if f.Name == "trace" && value != traceOff {
			value = traceAuto // a directory would lose the trace that it has
		}
		o.repeated = append(o.repeated, "-"+f.Name, value)
	}
}

// needsSeeds returns a flag that only works with seeds, or "".
func (o *options) needsSeeds() string {
	switch {
	case o.gdb:
		return "-gdb"
	case o.debug:
		return "-debug"
	case o.failed:
		return "-failed"
	case o.verify:
		return "-verify"
	case o.seed != 0:
		return "-seed"
	}
	return ""
}

func (o *options) checkSeeds() error {
	switch needs := o.needsSeeds(); {
	case needs != "" && o.real:
		return fmt.Errorf("%s needs virtual time: leave out -real", needs)
	case needs != "" && o.noSeeds:
		return fmt.Errorf("%s needs seeds: leave out -seed off", needs)
	case o.failed && (o.seed != 0 || o.given["count"]):
		return errors.New("-failed chooses the seeds: leave out -seed and -count")
	case o.seed+uint64(o.count-1) > trace.MaxSeed:
		return fmt.Errorf("-seed %d with -count %d exceeds the largest seed, %d", o.seed, o.count, uint64(trace.MaxSeed))
	case o.verify && o.trace == traceOff:
		return errors.New("-verify compares traces: leave out -trace off")
	case o.debug && (o.verify || o.count > 1):
		return errors.New(needs + " runs a test once: leave out -verify and -count")
	case o.debugFlags != "" && !o.debug:
		return errors.New("-debug-flags has no effect without -debug")
	}
	return nil
}

// planSeeds chooses the seeds, and with -failed the tests.
func (s *session) planSeeds() error {
	s.seeds = &passes.Seeds{First: s.seed, Chosen: s.seed != 0 || s.failed, Command: s.repeatCommand}
	if s.seed == 0 {
		s.seeds.First = 1 + rand.Uint64N(900_000_000)
	}
	if s.failed {
		store, err := s.store()
		if err == nil {
			s.seeds.Listed, err = store.Load()
		}
		if err != nil {
			return fmt.Errorf("-failed: %w", err)
		}
		s.sel.Names = slices.DeleteFunc(s.sel.Names, func(test string) bool { return len(s.seeds.Listed[test]) == 0 })
		if len(s.sel.Names) == 0 {
			return fmt.Errorf("-failed: %w for these tests of package %s with this Raft", errNoFailedSeeds, s.tree.Package)
		}
		for _, test := range s.sel.Names {
			s.count = max(s.count, len(s.seeds.Listed[test]))
		}
	}
	if !s.debug {
		return nil
	}
	if len(s.sel.Names) > 1 || s.count > 1 {
		return errors.New(s.needsSeeds() + " needs exactly one run: choose it with -run 'NAME$' and -seed")
	}
	if s.gdb {
		return s.findGDB()
	}
	path, err := exec.LookPath("dlv")
	if err != nil {
		return errors.New("-debug: dlv is not on PATH: go install github.com/go-delve/delve/cmd/dlv@latest")
	}
	s.debugger = append([]string{path}, strings.Fields(s.debugFlags)...)
	return nil
}

// findGDB prefers rustup's wrapper, which prints Rust's values better.
func (s *session) findGDB() error {
	path, err := exec.LookPath("gdb")
	if err != nil {
		return errors.New("-gdb: gdb is not on PATH: install it with your system's package manager")
	}
	if wrapper, err := exec.LookPath("rust-gdb"); err == nil && s.plugin != nil && s.plugin.Project != "" {
		path = wrapper
	}
	// Otherwise gdb prints ten lines about the script that comes with Go.
	safe := "add-auto-load-safe-path " + filepath.Join(gotool.Root(s.goPath), "src", "runtime")
	s.debugger = append([]string{path, "-iex", safe}, strings.Fields(s.debugFlags)...)
	return nil
}

var errNoFailedSeeds = errors.New("no failed seed is recorded")

func (s *session) store() (seeds.Store, error) {
	cache, err := cli.CacheDir()
	return seeds.StoreIn(cache, s.tree.UserDir(), s.base.Raft.Label()+" "+s.keep), err
}

// saveFailed keeps the seeds for -failed. Repeating runs, and runs without a failure, keep the
// earlier list, so that it serves until the bug is fixed.
func (s *session) saveFailed(report *passes.Report) {
	failed := seeds.Failed{}
	for _, run := range report.Runs {
		if run.Seed != 0 && (run.Failed() || run.Finding != "") {
			failed[run.Test] = append(failed[run.Test], run.Seed)
		}
	}
	if len(failed) == 0 || s.failed || s.debug || s.seed != 0 && len(report.Runs) == 1 {
		return
	}
	store, err := s.store()
	if err == nil {
		err = store.Save(failed)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "labrun: the seeds for -failed were not saved: %v\n", err)
	}
}

// repeatCommand returns the command that repeats a run from the same working directory.
func (s *session) repeatCommand(test string, seed uint64) string {
	words := []string{os.Args[0], "test"}
	if s.part != "" {
		words = append(words, s.part)
	}
	pattern := test
	if slices.ContainsFunc(s.tree.Tests, func(other labtree.Test) bool { return other.Name != test && strings.Contains(other.Name, test) }) {
		pattern = "^" + test + "$"
	}
	return CommandLine(slices.Concat(words, s.repeated, []string{"-run", pattern, "-seed", fmt.Sprint(seed)}))
}
