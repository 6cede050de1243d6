// Command mutate measures tests with a seeded sample of mechanical mutations, and lists those that no
// test detects. Run it with make mutate, which also isolates it from the network. It needs Linux.
//
// Each mutation leaves out a statement, negates a condition, replaces an operand of a logical operator, or moves the
// boundary of a comparison. The component's own tests run on it, except those that compile programs, and for some
// components also tests of their users. Another suite may still detect a survivor.
//
// A hang counts as a detection, and a mutation that uses up its BUDGET of test time counts as a survivor. The time
// limits are multiples of what the test normally needs, so waiting on a busy machine does not count.
//
// It compiles a copy of the sources once, with each mutation behind a run-time switch. A first run of
// every test records the switches that the test reaches. Each mutation then meets only those tests,
// cheapest first, until one fails. Tools that compile each mutant would spend far longer in the compiler.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// A component is a Rust crate or a Go package.
type component interface {
	// isSource reports whether a file is product code of the component.
	isSource(file string) bool
	// sites returns the kind and the position of each possible mutation of a file.
	sites(source []byte) ([]site, error)
	// addSwitches puts the mutations into the files.
	addSwitches(files tree, sample []site)
	// build compiles the copy of the sources in work/tree, and lists the tests.
	build(ctx context.Context, work string) ([]*test, error)
}

type options struct {
	paths, only []string
	work        string
	seed        uint64
	count, jobs int
	budget      time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.work, "work", "target/mutate", "directory for the copy of the sources and for the build")
	flag.Uint64Var(&o.seed, "seed", 1, "selects the sample")
	flag.IntVar(&o.count, "count", 20, "size of the sample")
	flag.IntVar(&o.jobs, "jobs", 1, "tests that run in parallel")
	flag.DurationVar(&o.budget, "budget", 0, "test time after which a mutation survives; 0 runs all tests")
	only := flag.String("only", "", "IDs of the mutations to run instead of a sample, separated by commas")
	lister := flag.String("rust-sites", "", "the program that rust/mutate builds")
	flag.Parse()
	o.only = strings.Fields(strings.ReplaceAll(*only, ",", " "))
	for _, path := range flag.Args() {
		o.paths = append(o.paths, filepath.Clean(path))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o, *lister); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(2)
	}
}

func run(ctx context.Context, o options, lister string) error {
	if len(o.paths) == 0 {
		return errors.New("name a crate, a package or some of its files, such as rust/core or go-shim/raft")
	}
	if o.count < 1 || o.jobs < 1 {
		return errors.New("the count and the number of jobs must be at least 1")
	}
	files, err := readTree(ctx)
	if err != nil {
		return err
	}
	if o.work, err = filepath.Abs(o.work); err != nil {
		return err
	}
	for dir := range crateTests {
		if isWithin(o.paths[0], dir) {
			return measure(ctx, o, crate{dir, lister}, files, os.Stdout)
		}
	}
	if !isWithin(o.paths[0], "go-shim") && !isWithin(o.paths[0], "labtests/inject") {
		return fmt.Errorf("%s is not in rust/core, rust/store, rust/ffi, go-shim or labtests/inject", o.paths[0])
	}
	dir := o.paths[0]
	if strings.HasSuffix(dir, ".go") {
		dir = filepath.Dir(dir)
	}
	return measure(ctx, o, goPackage{dir}, files, os.Stdout)
}

// measure runs a sample, and prints a line for each mutation and then the score.
func measure(ctx context.Context, o options, c component, files tree, out io.Writer) error {
	sites, err := findSites(c, files, o.paths)
	if err != nil {
		return err
	}
	sample := draw(sites, o.seed, o.count)
	if len(o.only) > 0 {
		if sample, err = selectByID(sites, o.only); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "Building %d of %d possible mutations.\n", len(sample), len(sites))
	c.addSwitches(files, sample)
	if err := files.write(filepath.Join(o.work, "tree")); err != nil {
		return err
	}
	tests, err := c.build(ctx, o.work)
	if err != nil {
		return err
	}
	return (&campaign{tests: tests, sample: sample, jobs: o.jobs, budget: o.budget, out: out}).run(ctx)
}

func isWithin(path, dir string) bool {
	return strings.HasPrefix(path+"/", dir+"/")
}
