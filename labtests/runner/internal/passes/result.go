package passes

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// tell prints one run as go test would, with the clock in use.
func (v *view) tell(run *Run) {
	var text strings.Builder
	whole := v.job.Verbose || !run.Failed()
	if whole {
		text.WriteString(v.output(run))
	}
	if run.Failed() || v.job.Verbose {
		fmt.Fprintln(&text, v.heading(run))
	}
	if run.Failed() {
		v.explain(&text, run, whole)
	}
	v.write("%s", text.String())
}

// tellSoonest prints, for each kind of failure, the run that failed soonest.
func (v *view) tellSoonest(r *Report) {
	groups := r.groups()
	slices.SortStableFunc(groups, func(a, b *group) int { return sooner(a.soonest(), b.soonest()) })
	for _, g := range groups {
		var text strings.Builder
		text.WriteString("\n" + v.heading(g.soonest()))
		if len(g.runs) > 1 {
			fmt.Fprintf(&text, ", the shortest of %d such failures", len(g.runs))
		}
		text.WriteByte('\n')
		v.explain(&text, g.soonest(), false)
		v.write("%s", text.String())
	}
	if len(groups) > 0 {
		v.write("\n")
	}
}

// heading is a run's verdict line, without a newline.
func (v *view) heading(run *Run) string {
	heading := fmt.Sprintf("--- %s: %s (%s)", strings.ToUpper(run.Verdict), run.Test, v.times(run))
	if v.job.Count > 1 {
		heading += fmt.Sprintf(", pass %d", run.Pass)
	}
	if run.Seed != 0 {
		heading += fmt.Sprintf(", seed %d", run.Seed)
	}
	return heading
}

func (v *view) times(run *Run) string {
	wall := fmt.Sprintf("%.2fs wall", run.Wall.Seconds())
	if v.job.Real || run.Fallback != "" {
		return wall
	}
	if !run.Ended {
		return "unfinished, " + wall
	}
	return fmt.Sprintf("%v virtual, %s", run.Clock.Round(time.Millisecond), wall)
}

// output returns the part of a run's output to print, as whole lines.
func (v *view) output(run *Run) string {
	output := string(run.Output)
	if !v.job.Verbose {
		output = ofTheLab(output)
	} else if run.Timed != nil && v.job.Seeds != nil && v.job.Seeds.Chosen {
		output = string(run.Timed)
	}
	if output != "" && !strings.HasSuffix(output, "\n") {
		output += "\n"
	}
	return output
}

// mostPassed is how many lines a test that passes may print. More than that is what a
// Raft or a service prints for debugging.
const mostPassed = 20

// ofTheLab leaves of a long output the lines that the lab prints.
func ofTheLab(output string) string {
	folded, kept := 0, ""
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "Test") && strings.Contains(line, "...") || strings.Contains(line, "... Passed") {
			kept += line
		} else {
			folded++
		}
	}
	if folded <= mostPassed {
		return output
	}
	return kept + fmt.Sprintf("    labrun: and %d more lines: -v prints them\n", folded)
}

// explain prints what matters of a failure. Whole is true if all of its output has been printed.
// A cause that was explained before is only named.
func (v *view) explain(text *strings.Builder, run *Run, whole bool) {
	if !whole {
		for _, line := range run.Failure.Lines {
			fmt.Fprintln(text, line)
		}
	}
	for _, reason := range []string{run.Reason, run.Blame} {
		if reason != "" {
			fmt.Fprintf(text, "    labrun: %s: %s\n", run.Test, reason)
		}
	}
	if test := v.explained[run.Cause]; test != "" {
		fmt.Fprintf(text, "    %s, as explained for %s above.\n", run.Cause, test)
		if !v.job.Verbose {
			return // the summary has the log and the command
		}
	} else {
		for _, line := range run.Explained {
			fmt.Fprintln(text, strings.TrimRight("    "+line, " "))
		}
		if run.Cause != "" {
			v.explained[run.Cause] = run.Test
		}
	}
	run.files(text, whole)
}

// files prints where a failed run's trace, page and log are, and the command that repeats it.
func (r *Run) files(text *strings.Builder, whole bool) {
	if r.Trace != "" {
		fmt.Fprintf(text, "    labrun: trace %s\n", r.Trace)
	}
	if r.Page != "" {
		fmt.Fprintf(text, "    labrun: timeline %s\n", r.Page)
	}
	if r.Log != "" && r.Failure.Folded > 0 && !whole {
		fmt.Fprintf(text, "    labrun: and %s (-v prints them) in %s\n", plural(r.Failure.Folded, "more line"), r.Log)
	} else if r.Log != "" {
		fmt.Fprintf(text, "    labrun: full log in %s\n", r.Log)
	}
	if r.Repeat != "" {
		fmt.Fprintf(text, "    labrun: repeat it with: %s\n", r.Repeat)
	}
}
