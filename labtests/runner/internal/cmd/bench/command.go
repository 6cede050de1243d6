package bench

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
)

// options is what labrun bench was asked for.
type options struct {
	lab, root, only string
	from            string
	files           benchreport.Files
	impls           []string
	repeats         int
	quick, markdown bool
	limit           time.Duration

	short  bool // see Preset.Short
	wide   bool // print the table with every ratio
	addOwn bool // measure the Raft of the checkout lab too

	hasFirstFailed bool // in the user's checkout, before it was moved to the bundled lab
}

const help = `usage: labrun bench [flags]

Benchmarks Raft implementations in interleaved runs: behind the lab interface, on
their own in-memory transport, under a key/value service, and in the lab's tests.

` + Implementations

// Implementations is the help text for -impl.
const Implementations = `An implementation is pontoon, etcd, hashicorp, tikv, textbook (a Go Raft in the usual
student style), own (the Raft of the checkout given with -lab), a shared library that
implements pontoon_lab.h, or a directory:
  a Cargo project that builds such a library, with --release;
  another Pontoon checkout, which is built from its own sources;
  a package raft, which is put into the lab;
  another lab checkout, whose Raft is measured in that checkout.
Your own Raft, or else the first, is compared with the others. The command fails if the
first does not build or fails a row; failures of the others are listed in the report. One
that cannot run in the lab's year runs in the bundled lab. Ratios between two labs are marked.

`

// Preset is a command's name, help text and defaults.
type Preset struct {
	Name, Help string
	Impls      []string
	Only       string        // pattern of the default rows; empty: all but the slow ones
	Limit      time.Duration // of one run, without -quick

	// Short is for a first impression. The report fits one screen, -lab adds that checkout's Raft,
	// and runs that can decide nothing are not repeated.
	Short bool
}

var full = Preset{Name: "bench", Help: help, Impls: []string{pontoon, etcd, hashi}, Limit: 20 * time.Second}

const quickLimit = 5 * time.Second

func (p Preset) parse(args []string) (*options, error) {
	o := &options{short: p.Short, wide: !p.Short}
	flags := flag.NewFlagSet("labrun "+p.Name, flag.ContinueOnError)
	impl := flags.String("impl", strings.Join(p.Impls, ","), "comma-separated implementations")
	flags.StringVar(&o.lab, "lab", "", "lab checkout to measure in (default the bundled lab)")
	flags.StringVar(&o.root, "root", "", "Pontoon checkout (default as in labrun test)")
	flags.StringVar(&o.only, "only", p.Only, "regular expression that selects rows, such as ^seq/, ^direct, ^kv, ^traced or ^test/; if empty, all rows except ^traced and the tests of parts C and D")
	flags.IntVar(&o.repeats, "repeats", 0, "runs of each row; the report has their medians (default 3; with -quick 1)")
	flags.BoolVar(&o.quick, "quick", false, "one run of each row, shorter time limits, and three of the lab's tests")
	o.files.AddFlags(flags)
	flags.BoolVar(&o.markdown, "markdown", false, "print Markdown tables instead of text")
	flags.StringVar(&o.from, "from", "", "print the results in this -json file instead of measuring")
	if p.Short {
		flags.BoolVar(&o.wide, "wide", false, "print the table of labrun bench, with a ratio for every metric")
	}
	quickNote := ""
	if p.Limit != quickLimit {
		quickNote = fmt.Sprint("; with -quick ", quickLimit)
	}
	flags.DurationVar(&o.limit, "limit", 0, fmt.Sprintf("time limit of one run, after which its partial result counts (default %v%s)", p.Limit, quickNote))
	if err := cli.Parse(flags, p.Help, args); err != nil {
		return nil, err
	}
	namesImpls := false
	flags.Visit(func(f *flag.Flag) { namesImpls = namesImpls || f.Name == "impl" })
	o.addOwn = p.Short && o.lab != "" && !namesImpls
	o.impls = splitImpls(*impl)
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q: implementations are given with -impl", flags.Arg(0))
	case o.repeats < 0:
		return nil, fmt.Errorf("-repeats %d: must be at least 1", o.repeats)
	case o.limit < 0:
		return nil, fmt.Errorf("-limit %v: must not be negative", o.limit)
	case len(o.impls) == 0:
		return nil, errors.New("-impl is empty: name at least one implementation, such as pontoon")
	case len(slices.Compact(slices.Sorted(slices.Values(o.impls)))) < len(o.impls):
		return nil, fmt.Errorf("-impl %s: names an implementation twice", *impl)
	}
	repeats, limit := 3, p.Limit
	if o.quick {
		repeats, limit = 1, quickLimit
	}
	if o.repeats == 0 {
		o.repeats = repeats
	}
	if o.limit == 0 {
		o.limit = limit
	}
	return o, nil
}

// Command is labrun bench.
func Command(ctx context.Context, args []string) error { return full.Run(ctx, args) }

// Run measures what the preset and the command line select, and prints the report.
func (p Preset) Run(ctx context.Context, args []string) error {
	o, err := p.parse(args)
	if err != nil {
		return err
	}
	var d *benchreport.Document
	if o.from != "" {
		d, err = benchreport.Read(o.from)
	} else {
		d, err = o.document(ctx)
	}
	if d == nil {
		return err
	}
	isSummary := !o.markdown && !o.wide
	if isSummary && o.from == "" {
		err = errors.Join(err, defaultDetails(&o.files))
	}
	switch {
	case o.markdown:
		d.Markdown(os.Stdout)
	case o.wide:
		d.Text(os.Stdout)
	default:
		d.Summary(os.Stdout, benchreport.Files{HTML: shortPath(o.files.HTML), JSON: shortPath(cmp.Or(o.files.JSON, o.from))})
	}
	err = errors.Join(err, o.files.Write(d))
	if err == nil && o.from == "" && (d.FailedFirst() || o.hasFirstFailed) {
		return cli.ErrFailed
	}
	return err
}

// document compiles and measures. What was measured before an
// interrupt is in the document too.
func (o *options) document(ctx context.Context) (*benchreport.Document, error) {
	var err error
	if o.root, err = checkout.Files(o.root); err != nil {
		return nil, err
	}
	work, err := cli.WorkDir("bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	b, err := newBuilder(o.root, o.lab, work)
	if err != nil {
		return nil, err
	}
	b.mayMove = o.short && o.lab != ""
	impls, notes, err := b.selectImplementations(o)
	if err != nil {
		return nil, err
	}
	rows, err := choose(append(slices.Clone(sections), testSection(impls[0].tree)), o.only, o.quick)
	if err != nil {
		return nil, err
	}
	for _, impl := range impls {
		if err := b.buildAll(ctx, impl, rows); err != nil {
			return nil, err
		}
	}
	d := &benchreport.Document{
		Format: benchreport.Format, Started: time.Now().UTC(), Go: runtime.Version(), OS: runtime.GOOS + "/" + runtime.GOARCH,
		CPUs: runtime.NumCPU(), CPUModel: benchreport.CPUModel(), Quick: o.quick, Notes: notes,
	}
	err = b.measure(ctx, impls, rows, o, d)
	if ctx.Err() != nil {
		d.Notes = append(d.Notes, "The measurement was interrupted, so this report is incomplete.")
	}
	for i, impl := range impls {
		if err == nil && impl.Failure == "" && !d.HasRun(i) {
			d.Notes = append(d.Notes, impl.Name+" was not measured: none of the selected rows is for this Raft in its lab.")
		}
		if impl.isUsers {
			d.Yours = append(d.Yours, i)
		}
		if impl.programs[directProgram] != "" {
			impl.About += " " + aboutDirect[impl.raft]
		}
		d.Implementations = append(d.Implementations, impl.Implementation)
	}
	b.recordLabs(impls, d)
	return d, err
}
