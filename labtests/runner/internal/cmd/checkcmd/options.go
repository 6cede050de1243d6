package checkcmd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/conformance"
	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/labtree"
)

type options struct {
	testcmd.Choice
	args        []string
	part        string
	pattern     *regexp.Regexp
	seed        uint64
	steps       string
	count, jobs int
	cpu         time.Duration // limit of each run
	subject     []string      // the flags that choose the Raft
	repeated    []string      // the flags that a replay needs
}

// defaultCount is enough seeds for every scenario to reach its set-up in one of them.
const defaultCount = 3

// defaultCPU is about 300 times what a run needs for the textbook Raft.
const defaultCPU = 3 * time.Second

var stepList = regexp.MustCompile(`^[1-9]\d*(,[1-9]\d*)*$`)

const help = `usage: labrun check [PART] [flags]

PART is a part of the Raft lab, such as 3B, or all. 2A to 2D are its names in every year.
The default is the parts that the Raft has written. A PART that is not written fails.

`

func parseOptions(args []string) (*options, error) {
	o := &options{args: args, cpu: defaultCPU}
	flags := flag.NewFlagSet("labrun check", flag.ContinueOnError)
	flags.StringVar(&o.Lab, "lab", "", "lab checkout, as in labrun test")
	flags.StringVar(&o.Impl, "impl", "", "the Raft to check, as in labrun test (default own; pontoon in the bundled lab)")
	flags.StringVar(&o.Root, "root", "", "Pontoon checkout, as in labrun test")
	flags.StringVar(&o.CargoFeature, "cargo-feature", "", "build Pontoon's library with this Cargo feature, in a separate directory")
	run := flags.String("run", "",
		"run only scenarios and random schedules whose name or rule matches this regular expression, and print their findings in full")
	flags.Uint64Var(&o.seed, "seed", 1, "the first seed; further runs use the next ones")
	flags.IntVar(&o.count, "count", defaultCount, "run each scenario and random schedule with this many seeds")
	flags.StringVar(&o.steps, "steps", "", "take only these steps of one random schedule, such as 3,7,12, with one seed")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of processes to run in parallel")
	flags.DurationVar(&o.Timeout, "timeout", time.Minute, "wall-clock timeout of each run; if given, it also replaces the limit of 3s of CPU time")
	flags.StringVar(&o.JSON, "json", "", "write the report to this file as JSON; - is standard output")
	flags.StringVar(&o.Out, "out", "", "directory for the findings' timeline pages, traces and logs (default a new one in $TMPDIR)")
	flags.BoolVar(&o.Verbose, "v", false, "print every finding in full, every scenario with its result, and the go commands")
	parts, err := cli.ParseMixed(flags, help, args)
	if err != nil {
		return nil, err
	}
	emptyJSON := false
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "timeout" {
			o.cpu = o.Timeout
		}
		emptyJSON = emptyJSON || f.Name == "json" && o.JSON == ""
		if slices.Contains([]string{"lab", "impl", "root", "cargo-feature", "timeout"}, f.Name) {
			o.repeated = append(o.repeated, "-"+f.Name, f.Value.String())
		}
		if slices.Contains([]string{"lab", "impl", "root", "cargo-feature"}, f.Name) {
			o.subject = append(o.subject, "-"+f.Name, f.Value.String())
		}
	})
	if o.pattern, err = regexp.Compile(*run); err != nil {
		return nil, fmt.Errorf("-run %q is not a regular expression: %w", *run, err)
	}
	switch {
	case len(parts) > 1:
		return nil, fmt.Errorf("unexpected argument %q: name one part, or all", parts[1])
	case len(parts) == 1 && strings.ContainsAny(parts[0], `./\`):
		return nil, fmt.Errorf("unexpected argument %q: the lab's directory is given with -lab", parts[0])
	case o.count < 1:
		return nil, fmt.Errorf("-count %d: must be at least 1", o.count)
	case o.jobs < 1:
		return nil, fmt.Errorf("-jobs %d: must be at least 1", o.jobs)
	case o.seed == 0 || o.seed > trace.MaxSeed || o.seed+uint64(o.count-1) > trace.MaxSeed:
		return nil, fmt.Errorf("-seed %d with -count %d: seeds must be from 1 to %d", o.seed, o.count, uint64(trace.MaxSeed))
	case o.steps != "" && !stepList.MatchString(o.steps):
		return nil, fmt.Errorf("-steps %q: must be numbers with commas between them, as in the replay command of a finding", o.steps)
	case emptyJSON:
		return nil, errors.New("-json needs a file to write to, or - for standard output")
	case len(parts) == 1:
		o.part = parts[0]
	}
	if o.steps != "" {
		o.count = 1
	}
	return o, nil
}

// raceNotice names the command that finds data races. Go's detector does not see into a shared library.
func (o *options) raceNotice(isLibrary bool) string {
	const notice = "This check does not find data races."
	if isLibrary {
		return notice
	}
	return notice + " For those, run: " + testcmd.CommandLine(slices.Concat([]string{os.Args[0], "test", "raft", "-race"}, o.subject))
}

func (o *options) verbosity() verbosity {
	switch {
	case o.Verbose:
		return allScenarios
	case o.pattern.String() != "":
		return allFindings
	}
	return firstFinding
}

// partsOf returns the parts of a checkout's Raft lab. Before 2021 it has no interface for snapshots.
func partsOf(tree *labtree.Tree) []conformance.Part {
	parts := []conformance.Part{conformance.Elections, conformance.Log, conformance.Persistence}
	if tree.Year >= 2021 {
		parts = append(parts, conformance.Snapshots)
	}
	return parts
}

// partName names a part as the checkout's year does.
func partName(tree *labtree.Tree, part conformance.Part) string {
	return string([]byte{max(tree.Digit, '2'), byte(part)})
}

// selectScenarios returns the scenarios and then the random schedules of PART that match -run.
func (o *options) selectScenarios(tree *labtree.Tree) ([]*conformance.Scenario, error) {
	var parts []conformance.Part
	var names []string
	for _, part := range partsOf(tree) {
		name := partName(tree, part)
		names = append(names, name)
		if tree.Named(o.part) || slices.Contains([]string{"", "ALL", name, name[:1], name[1:], "2" + name[1:]}, strings.ToUpper(o.part)) {
			parts = append(parts, part)
		}
	}
	if parts == nil {
		return nil, fmt.Errorf("%q is not a part of the Raft lab of %d, which has %s: labrun check covers only Raft", o.part, tree.Year, strings.Join(names, ", "))
	}
	selected := slices.DeleteFunc(slices.Concat(conformance.Scenarios, conformance.Schedules), func(s *conformance.Scenario) bool {
		return !slices.Contains(parts, s.Part) || !o.selects(s) || (s.NeedsKill() && tree.Processes())
	})
	switch {
	case o.steps != "" && (len(selected) != 1 || !isRandom(selected[0])):
		return nil, errors.New("-steps needs -run with the name of one random schedule, as in the replay command of a finding")
	case len(selected) > 0:
		return selected, nil
	case slices.ContainsFunc(rig.Invariants, func(rule *rig.Rule) bool { return rule.ID == o.pattern.String() }):
		return nil, fmt.Errorf("-run %s: every scenario checks this invariant, so leave out -run, or name the finding's scenario", o.pattern)
	}
	return nil, fmt.Errorf("no scenario or rule of %s matches -run %q: labrun check -v lists them", cmp.Or(o.part, "this lab"), o.pattern)
}

// selects reports whether -run matches the name of a random schedule, or the name or the rule of a scenario.
func (o *options) selects(s *conformance.Scenario) bool {
	return o.pattern.MatchString(s.Name) || (isScripted(s) && o.pattern.MatchString(s.Rule.ID))
}

// replayCommand returns the command that repeats a run from the same working directory.
func (o *options) replayCommand(r *result) string {
	pattern := r.scenario.Name
	if slices.ContainsFunc(conformance.Scenarios, func(other *conformance.Scenario) bool {
		return other != r.scenario && strings.Contains(other.Name+" "+other.Rule.ID, pattern)
	}) {
		pattern = "^" + pattern + "$"
	}
	words := []string{os.Args[0], "check"}
	if o.part != "" {
		words = append(words, o.part)
	}
	extent := []string{"-count", "1"}
	if r.kept != "" {
		extent = []string{"-steps", r.kept}
	}
	return testcmd.CommandLine(slices.Concat(words, o.repeated, []string{"-run", pattern, "-seed", fmt.Sprint(r.seed)}, extent))
}
