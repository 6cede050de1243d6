package checkcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/layout"
)

// width is the column at which text is wrapped.
const width = 110

// verbosity is how much a report prints above its summary.
type verbosity int

const (
	firstFinding verbosity = iota
	allFindings            // and all advice
	allScenarios           // and a line for each scenario
)

// printEarly prints what the scenarios have found, while the random schedules are still to run.
func (report *Report) printEarly(w io.Writer, level verbosity) {
	report.printScenarios(w, level)
	report.printedEarly = true
	bugs, _ := distinctBugs(report.Findings)
	if len(bugs) == 0 {
		return
	}
	fmt.Fprintln(w, "The scenarios have found the following. The random schedules run next, unless you press Ctrl-C.")
	for i, f := range bugs {
		fmt.Fprintln(w, strings.Join(f.entry(entryNumber(i+1), shortForm), "\n"))
	}
	fmt.Fprintln(w)
}

func (report *Report) printScenarios(w io.Writer, level verbosity) {
	if level == allScenarios {
		for _, s := range report.Scenarios {
			fmt.Fprintf(w, "%s  %-35s %-25s %s\n", s.Part, s.Name, s.Rule, strings.TrimSuffix(s.Result+": "+s.Reason, ": "))
		}
		fmt.Fprintln(w)
	}
	report.printUnreached(w)
	report.printDetails(w, level, false)
}

// printDetails prints the findings and the advice of either the random schedules or the scenarios.
func (report *Report) printDetails(w io.Writer, level verbosity, random bool) {
	isOther := func(f *Finding) bool { return f.isRandom() != random }
	findings := slices.Concat(distinctBugs(slices.DeleteFunc(slices.Clone(report.Findings), isOther)))
	advice := slices.DeleteFunc(slices.Clone(report.Advice), isOther)
	for i, f := range findings {
		if i == 0 || level != firstFinding {
			f.print(w, fmt.Sprintf("Finding %d of %d", i+1, len(findings)))
		}
	}
	for i, f := range advice {
		if level != firstFinding {
			f.print(w, fmt.Sprintf("Advice %d of %d", i+1, len(advice)))
		}
	}
}

func (report *Report) print(w io.Writer, level verbosity) {
	if !report.printedEarly {
		report.printScenarios(w, level)
	}
	report.printDetails(w, level, true)
	bugs, repeats := distinctBugs(report.Findings)
	var verdict strings.Builder
	report.printVerdict(&verdict)
	if report.noticesTimers && !report.Interrupted {
		testcmd.PrintTimerNotices(&verdict, report.OldTimers)
	}
	last := splitLines(verdict.String())
	room := screenLines - len(last)
	if report.count(failed)+report.count(advised) > 0 {
		room-- // with those numbers, the last line can be wider than the screen
	}
	summary := summaryLines(bugs, len(repeats), report.Advice, room)
	fmt.Fprintln(w, strings.Join(append(summary, last...), "\n"))
}

// printVerdict prints what was not checked, and the last line.
func (report *Report) printVerdict(w io.Writer) {
	if n := len(report.Unfinished); n > 0 {
		first := report.Unfinished[0]
		wrap(w, "", fmt.Sprintf("%s did not finish, which may hide a finding. The first was %s with seed %d: %s.", layout.Count(n, "run"), first.Scenario, first.Seed, first.Reason))
	}
	report.Schedules.print(w, slices.ContainsFunc(report.Findings, (*Finding).isRandom))
	var parts []string
	for _, p := range report.Parts {
		switch p.Status {
		case checked:
			parts = append(parts, p.Part)
		case unwritten:
			fmt.Fprintf(w, "%s (%v) is not written yet: %s.\n", p.Part, p.part, p.Reason)
		case unsupported:
			fmt.Fprintf(w, "%s (%v) was not checked: %s.\n", p.Part, p.part, p.Reason)
		case unknown:
			fmt.Fprintf(w, "%s (%v) was not checked, because labrun could not tell whether it is written: %s.\n", p.Part, p.part, p.Reason)
		}
	}
	verdict := "FAIL"
	if report.Passed {
		verdict = "ok"
	} else if report.Interrupted {
		verdict = "interrupted"
	}
	if parts == nil {
		fmt.Fprintf(w, "%s\tnothing was checked\n", verdict)
		return
	}
	if report.raceNotice != "" {
		fmt.Fprintln(w, report.raceNotice)
	}
	found := fmt.Sprintf("%s\t%s: %s, %d advice", verdict, strings.Join(parts, " "),
		layout.Count(len(report.Findings), "finding"), len(report.Advice))
	if n := len(report.Unfinished) + len(report.Schedules.Unfinished); n > 0 {
		found += fmt.Sprintf(", %s unfinished", layout.Count(n, "run"))
	}
	if len(report.Scenarios) == 0 {
		fmt.Fprintf(w, "%s (%.1fs)\n", found, report.Wall)
		return
	}
	fmt.Fprintf(w, "%s%s (%s, %.1fs)\n", found, report.tally(), report.extent(), report.Wall)
}

// tally counts the results of the scenarios for the last line. If the check has failed although they all passed,
// it gives the reason instead, unless that line has it already.
func (report *Report) tally() string {
	if !report.Passed && !report.Interrupted && report.count(passed) == len(report.Scenarios) {
		switch {
		case len(report.Findings) > 0:
			return "; only the random schedules failed"
		case len(report.Unfinished)+len(report.Schedules.Unfinished) > 0:
			return ""
		}
		return "; another part could not be checked"
	}
	left := fmt.Sprintf("%d not reached", report.count(unreached))
	if n := report.count(advised); n > 0 {
		left = fmt.Sprintf("%d gave advice, %s", n, left)
	}
	if n := report.count(failed); n > 0 {
		left = fmt.Sprintf("%d failed, %s", n, left)
	}
	if n := report.count(notRun); n > 0 {
		left += fmt.Sprintf(", %d not run", n)
	}
	return fmt.Sprintf("; %d of %s passed, %s", report.count(passed), layout.Count(len(report.Scenarios), "scenario"), left)
}

func (s ScheduleRecord) print(w io.Writer, haveFinding bool) {
	if s.Runs == 0 {
		return
	}
	text := fmt.Sprintf("Random schedules: %d of %s showed a fault", s.Failed, layout.Count(s.Runs, "run"))
	if s.Failed > 0 && !haveFinding {
		text += ", but gave no new finding"
	}
	if s.NotReached > 0 {
		text += fmt.Sprintf(". %d ended early (%s)", s.NotReached, s.Reason)
	}
	if n := len(s.Unfinished); n > 0 {
		first := s.Unfinished[0]
		text += fmt.Sprintf(". %d did not finish, which may hide a finding; the first was %s with seed %d: %s", n, first.Scenario, first.Seed, first.Reason)
	}
	wrap(w, "", text+".")
}

// extent returns the number of seeds if each scenario ran with all of them, and otherwise the number of runs.
func (report *Report) extent() string {
	runs, planned := 0, report.Seeds*len(report.Scenarios)
	for _, s := range report.Scenarios {
		runs += s.Runs
	}
	if runs < planned {
		return fmt.Sprintf("%d of %s", runs, layout.Count(planned, "run"))
	}
	return layout.Count(report.Seeds, "seed")
}

func (f *Finding) print(w io.Writer, heading string) {
	kind := "scenario "
	if f.isRandom() {
		kind = "the random "
	}
	fmt.Fprintf(w, "%s, in %s%s (%s)\n", heading, kind, f.Scenario, f.Part)
	label := "did:"
	steps := f.Steps
	if from, to := f.harmlessRounds(); from < to {
		omission := Step{steps[from].At, "(Earlier rounds showed no such fault, and are left out.)"}
		steps = slices.Concat(steps[:from], []Step{omission}, steps[to:])
	}
	for _, step := range steps {
		wrap(w, fmt.Sprintf("  %-9s %6.2fs  ", label, step.At), step.Text)
		label = ""
	}
	field := func(label, text string) { wrap(w, fmt.Sprintf("  %-9s ", label), text) }
	line := func(label, text string) { // a command or a path stays in one piece
		if text != "" {
			fmt.Fprintf(w, "  %-9s %s\n", label, text)
		}
	}
	field("saw:", f.Seen)
	for _, detail := range f.Details {
		line("", "  "+detail)
	}
	if f.Line != "" && !f.crashed() {
		field("where:", f.place.String())
	}
	guide := ""
	for _, rule := range []struct {
		label string
		*RuleRecord
	}{{"violates:", f.Violated}, {"tests:", f.blamedRule()}} {
		if rule.RuleRecord == nil {
			continue
		}
		field(rule.label, fmt.Sprintf("%s: %s (%s)", rule.ID, rule.Text, rule.Source))
		if rule.Guide != "" && guide == "" { // the violated rule is the closer one
			guide = "labrun guide " + rule.Guide
		}
	}
	if len(f.Also) > 0 {
		field("also in:", some(f.Also))
	}
	label = "lines:"
	for _, row := range f.Lines {
		field(label, row)
		label = ""
	}
	line("read:", guide)
	line("replay:", f.Replay)
	line("page:", f.Page)
	fmt.Fprintln(w)
}

// blamedRule returns the rule that a finding's scenario tests, or nil. A rule that is only advice explains no finding.
func (f *Finding) blamedRule() *RuleRecord {
	if f.Tested != nil && f.Tested.ID != f.ID && f.shown.scenario.Rule.Advice {
		return nil
	}
	return f.Tested
}

// printUnreached lists the scenarios that were not reached, by reason, unless a finding already names them.
func (report *Report) printUnreached(w io.Writer) {
	var reasons []string
	names := map[string][]string{}
	for _, s := range report.Scenarios {
		if s.Result != unreached || slices.ContainsFunc(report.Findings, func(f *Finding) bool { return f.Scenario == s.Name }) {
			continue
		}
		if names[s.Reason] = append(names[s.Reason], s.Name); !slices.Contains(reasons, s.Reason) {
			reasons = append(reasons, s.Reason)
		}
	}
	if reasons == nil {
		return
	}
	fmt.Fprintln(w, "These scenarios did not reach the state that they test, so they say nothing about their rules:")
	for _, reason := range reasons {
		wrap(w, "  - ", reason+": "+some(names[reason]))
	}
	fmt.Fprintln(w)
}

// some lists the first few names.
func some(names []string) string {
	const most = 4
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most-1], ", "), len(names)-most+1)
}

// wrap prints a text after a prefix, and indents its further lines as far.
func wrap(w io.Writer, prefix, text string) {
	fmt.Fprintln(w, strings.Join(wrapped(prefix, text), "\n"))
}
