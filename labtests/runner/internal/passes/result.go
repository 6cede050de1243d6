package passes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/labrun/internal/layout"
	"pontoon.dev/labrun/internal/virtual"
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

// tellFirstCause prints the cause of the first failure that has one, so that the user need not wait for all passes.
func (v *view) tellFirstCause(run *Run) {
	if v.toldCause || run.Cause == "" {
		return
	}
	v.toldCause = true
	v.write("    %s\n    labrun: the details follow after the last pass, or after Ctrl-C\n", run.Cause)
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

// passedMark is in the line that the lab prints after a passed test.
const passedMark = "... Passed"

// isLabLine reports whether a line is the title of a lab's test, or says that it has passed.
func isLabLine(line string) bool {
	isTitle := strings.HasPrefix(line, "Test") && strings.Contains(line, "...")
	isTitleSince2025 := strings.HasSuffix(line, " network)...\n")
	return isTitle || isTitleSince2025 || strings.Contains(line, passedMark)
}

// ofTheLab leaves of a long output the lines that the lab prints.
func ofTheLab(output string) string {
	folded, kept := 0, ""
	for line := range strings.Lines(output) {
		if isLabLine(line) {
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
	if v.explained.testFor(run) == "" {
		announce := sync.OnceFunc(func() { v.status(run.Test + " failed; running experiments before the report") })
		if v.job.Examine != nil {
			v.job.Examine(run, announce)
		}
		v.check(run, announce)
		v.job.Keeper.addReport(run)
	}
	var rest strings.Builder
	for _, reason := range []string{run.Reason, run.Blame} {
		if reason != "" && !(run.Hung() && strings.HasPrefix(reason, virtual.Exited)) {
			fmt.Fprintf(&rest, "    labrun: %s: %s\n", run.Test, reason)
		}
	}
	v.unread(&rest, "    ", run)
	room := screenLines - 1 - fileLines - strings.Count(rest.String(), "\n") // for the output and the explanation
	explained := run.briefReport(room - len(run.shortOutput(leastOutput)))
	test := v.explained.testFor(run)
	if test != "" {
		explained = []string{fmt.Sprintf("%s, as explained for %s above.", run.Cause, test)}
	} else if v.job.Verbose && run.fullReport() != nil {
		explained = run.fullReport()
	}
	for _, line := range explained {
		fmt.Fprintln(&rest, strings.TrimRight("    "+line, " "))
	}
	if test == "" {
		v.explained.add(run)
	}
	var shown []string
	if !whole {
		shown = run.shortOutput(room - len(explained))
	}
	for _, line := range shown {
		fmt.Fprintln(text, line)
	}
	if text.WriteString(rest.String()); test == "" || v.job.Verbose { // otherwise the summary has the log and the command
		run.files(text, whole, len(run.Failure.Lines)-len(shown))
	}
}

const (
	// screenLines is the room for one failure. The first line and the last three of labrun test make it 25.
	screenLines = 21
	fileLines   = 3
	// leastOutput is how many lines of the test's output are shown in any case, and maxWidth limits each.
	leastOutput = 3
	maxWidth    = 220
)

// shortOutput returns the first lines of the summary of a failed run's output.
func (r *Run) shortOutput(room int) (lines []string) {
	for _, line := range r.firstLines(max(room, leastOutput)) {
		// The explanation says which of the goroutines matter.
		if r.Cause != "" && r.Seed != 0 && (line == virtual.Locked || r.Hung() && len(lines) > 0 && strings.HasPrefix(lines[len(lines)-1], "panic: ")) {
			break
		}
		lines = append(lines, cut(line, maxWidth))
	}
	return lines
}

// firstLines returns up to n lines of the summary. The test's message replaces the last if it would be left out.
func (r *Run) firstLines(n int) []string {
	all := r.Failure.Lines
	lines := slices.Clone(all[:min(len(all), n)])
	message := slices.IndexFunc(all, func(line string) bool { return strings.Contains(line, r.Failure.Text) })
	if message >= n {
		lines[n-1] = all[message]
	}
	return lines
}

// files prints where a failed run's page and log are, and the command that repeats it. Omitted is how many lines
// of the output's summary were not shown.
func (r *Run) files(text *strings.Builder, whole bool, omitted int) {
	if r.Trace != "" && (whole || r.Page == "") {
		fmt.Fprintf(text, "    labrun: trace %s\n", r.Trace)
	}
	if r.Page != "" {
		fmt.Fprintf(text, "    labrun: timeline %s\n", r.Page)
	}
	var contents []string // of the log, apart from what is on the screen
	if r.fullReport() != nil && !whole {
		contents = append(contents, "full report")
	}
	if more := r.Failure.Folded + omitted; more > 0 && !whole {
		contents = append(contents, layout.Count(more, "more line")+" of output")
	}
	if r.Log != "" {
		fmt.Fprintf(text, "    labrun: %s in %s\n", cmp.Or(strings.Join(contents, " and "), "full log"), r.Log)
	}
	if r.Repeat != "" {
		fmt.Fprintf(text, "    labrun: repeat it with: %s\n", r.Repeat)
	}
}
