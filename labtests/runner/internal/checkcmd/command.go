// Package checkcmd is the command labrun check. It runs the scenarios of package conformance,
// and reports every distinct finding.
package checkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"pontoon.dev/go-shim/lab/clock/protocol"
	"pontoon.dev/go-shim/lab/conformance"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/testcmd"
)

// Command runs labrun check.
func Command(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	subject, err := testcmd.Open(o.Choice)
	if err != nil {
		return err
	}
	selected, err := o.selectScenarios(subject.Tree)
	if err != nil {
		return err
	}
	report, err := compileAndCheck(ctx, o, subject, selected)
	if err != nil && ctx.Err() == nil {
		return err
	}
	if err != nil { // a signal has stopped labrun before the first scenario
		report = newReport(o, subject, "")
		report.Interrupted = true
	}
	if err := cmp.Or(o.write(report), context.Cause(ctx)); err != nil {
		return err
	}
	if !report.Passed {
		return cli.ErrFailed
	}
	return nil
}

func compileAndCheck(ctx context.Context, o *options, subject *testcmd.Subject, selected []*conformance.Scenario) (*Report, error) {
	binary, err := subject.Compile(ctx)
	if err != nil {
		return nil, err
	}
	defer binary.Close()
	r := &runner{binary: binary, jobs: o.jobs, seed: o.seed, count: o.count, screen: passes.NewScreen(os.Stderr), cpu: o.cpu, shown: time.Now()}
	return check(ctx, r, o, subject, selected)
}

// check runs the selected scenarios. CPU time depends on the machine, so its limit must not decide the verdict:
// if a run has exceeded it and nothing was found, the check is repeated without it.
func check(ctx context.Context, r *runner, o *options, subject *testcmd.Subject, selected []*conformance.Scenario) (*Report, error) {
	report, err := checkOnce(ctx, r, o, subject, slices.Clone(selected))
	if err != nil || !r.exceeded || r.cpu == o.Timeout || len(report.Findings) > 0 || report.Interrupted {
		return report, err
	}
	fmt.Fprintf(os.Stderr, "labrun: a run has used %v %s. Repeating the check without that limit.\n", r.cpu, protocol.Costly)
	r.cpu, r.costly = 0, nil
	second, err := checkOnce(ctx, r, o, subject, selected)
	if err != nil && ctx.Err() != nil {
		report.Interrupted, report.Passed = true, false
		return report, nil
	}
	return second, err
}

// checkOnce runs the selected scenarios of the parts that the Raft has.
func checkOnce(ctx context.Context, r *runner, o *options, subject *testcmd.Subject, selected []*conformance.Scenario) (*Report, error) {
	report := newReport(o, subject, r.binary.Package)
	var err error
	if report.Parts, err = probeParts(ctx, r, subject.Tree, selected, o.part != ""); err != nil || ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	selected = inCheckedParts(selected, report.Parts)
	r.costly, r.lost = nil, false // the scenarios get their own chance after the probes
	r.failFast = r.exceeded && r.cpu == 0
	results := r.run(ctx, selected)
	report.add(subject.Tree, selected, results)
	all := slices.Concat(report.Findings, report.Advice)
	for _, f := range all {
		if r.binary.Seeded {
			f.Replay = o.replayCommand(f.shown)
		}
	}
	keeper := &passes.Keeper{Dir: subject.Out, Warn: func(reason string) { fmt.Fprintln(os.Stderr, "labrun:", reason) }}
	r.record(ctx, all, keeper)
	report.Interrupted = ctx.Err() != nil
	report.finish(o.part != "")
	return report, nil
}

// write prints the report, and writes what -json asks for.
func (o *options) write(report *Report) error {
	switch o.JSON {
	case "":
		report.print(os.Stdout, o.verbosity())
		return nil
	case "-":
		report.print(os.Stderr, o.verbosity())
		return report.encode(os.Stdout)
	}
	report.print(os.Stdout, o.verbosity())
	file, err := os.Create(o.JSON)
	if err != nil {
		return fmt.Errorf("-json: %w", err)
	}
	return errors.Join(report.encode(file), file.Close())
}
