package years

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/passes"
)

// options is what labrun years was asked for.
type options struct {
	labs, root, part string
	real, race       bool
	jobs             int
	verbose          bool
}

// parseOptions understands the command line of labrun years.
func parseOptions(args []string) (*options, error) {
	o := &options{}
	flags := flag.NewFlagSet("labrun years", flag.ContinueOnError)
	flags.StringVar(&o.labs, "labs", "", "directory with lab checkouts of any years")
	flags.StringVar(&o.part, "part", "", "run only this part or package, as in labrun test; all is all of Raft (default every lab in the checkout)")
	flags.BoolVar(&o.real, "real", false, "use the wall clock instead of virtual time")
	flags.IntVar(&o.jobs, "jobs", 0, "number of tests to run in parallel (default one per CPU; in real time 1)")
	flags.BoolVar(&o.race, "race", false, "enable Go's race detector")
	flags.StringVar(&o.root, "root", "", "Pontoon checkout (default as in labrun test)")
	flags.BoolVar(&o.verbose, "v", false, "print all output of the tests")
	if err := cli.Parse(flags, "", args); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q: name the directory of the checkouts with -labs", flags.Arg(0))
	case o.jobs < 0:
		return nil, fmt.Errorf("-jobs %d: must be at least 1", o.jobs)
	case o.labs == "":
		return nil, errors.New("no checkouts given: name the directory that holds them with -labs")
	}
	return o, nil
}

// Command runs the tests of every checkout in a folder, one after another, and
// prints one table.
func Command(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	if o.root, err = checkout.Files(o.root); err != nil {
		return err
	}
	found, err := Find(o.labs)
	if err != nil {
		return err
	}
	var rows []Row
	failed := false
	for _, c := range found {
		for _, row := range o.rowsOf(c) {
			if row.Remark == "" {
				o.runPackage(ctx, &row)
			}
			if ctx.Err() != nil {
				break
			}
			rows = append(rows, row)
			failed = failed || !row.OK()
		}
	}
	if err := Write(os.Stdout, rows); err != nil {
		return err
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case failed:
		return cli.ErrFailed
	}
	return nil
}

// rowsOf returns what to run of a checkout, a row for each package. One that cannot be run
// has a remark.
func (o *options) rowsOf(c Checkout) []Row {
	if c.Err != nil {
		return []Row{{Checkout: c, RPCs: -1, Remark: c.Err.Error()}}
	}
	parts := []string{o.part}
	if o.part == "" {
		parts = append([]string{c.Tree.Name()}, c.Tree.Packages()...)
	}
	var rows []Row
	for _, part := range parts {
		trees, err := c.Tree.For(part)
		if err != nil {
			rows = append(rows, Row{Checkout: c, RPCs: -1, Remark: err.Error()})
		}
		for _, tree := range trees {
			row := Row{Checkout: c, Package: tree, Parts: tree.Parts(), RPCs: -1}
			if own, err := tree.Part(part); err == nil && own != "all" {
				row.Parts = []string{own}
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// runPackage runs the parts of one package with labrun test.
func (o *options) runPackage(ctx context.Context, row *Row) {
	fmt.Fprintf(os.Stderr, "labrun: %d, %s, package %s\n", row.Tree.Year, row.Dir, row.Package.Package)
	if err := o.runTests(ctx, row); err != nil {
		row.Remark = err.Error()
	}
}

// runTests runs labrun test, and takes the row from what it writes.
func (o *options) runTests(ctx context.Context, row *Row) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	file, err := os.CreateTemp("", "labrun-years-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	var out, words bytes.Buffer
	cmd := gotool.Command(ctx, o.root, gotool.Environ(), program, o.arguments(*row, file.Name())...)
	cmd.Stdout, cmd.Stderr = &out, &words
	if o.verbose {
		cmd.Stdout, cmd.Stderr = io.MultiWriter(&out, os.Stdout), io.MultiWriter(&words, os.Stderr)
	}
	err = gotool.Run(ctx, cmd)
	var d passes.Document
	if json.NewDecoder(file).Decode(&d) == nil { // there is none if nothing ran
		row.Take(&d)
	}
	row.Remark = remark(err, *row, words.String())
	if !row.OK() && !o.verbose && ctx.Err() == nil {
		fmt.Fprintf(os.Stderr, "%s%s\n", words.String(), gotool.LastLines(out.String(), 60, "\n"))
	}
	return nil
}

// arguments are those of labrun test.
func (o *options) arguments(row Row, file string) []string {
	args := []string{"test", "-lab", row.Dir, "-root", o.root, "-impl", replace.Pontoon, "-part", row.Package.Name(), "-json", file}
	if sel, err := row.Package.Select(o.part, ""); err == nil && o.part != "" { // a part may be in several packages
		args = append(args, "-run", "^("+strings.Join(sel.Names, "|")+")$")
	} else {
		args = append(args, testcmd.PartsOnly(row.Package)...)
	}
	jobs := o.jobs
	if jobs == 0 {
		jobs = runtime.NumCPU()
		if o.real {
			jobs = 1
		}
	}
	args = append(args, "-jobs", strconv.Itoa(jobs))
	for flag, given := range map[string]bool{"-race": o.race, "-real": o.real, "-v": o.verbose} {
		if given {
			args = append(args, flag)
		}
	}
	return args
}

// remark says why a run is no success, where the numbers do not.
func remark(err error, row Row, words string) string {
	var exit *exec.ExitError
	switch {
	case err == nil && row.Passed == 0:
		return "no test ran"
	case err == nil || row.Failed > 0:
		return ""
	case strings.Contains(words, cli.NotCompiling):
		return "does not compile: see above"
	case errors.As(err, &exit) && exit.ExitCode() == cli.ExitUsage:
		return strings.TrimSpace(strings.TrimPrefix(gotool.LastLines(words, 1, ""), "labrun: "))
	}
	return err.Error()
}
