package mutants

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/gotool"
)

var headings = map[string]string{"paper": "paper tests", "sim": "simulator", "lab": "lab, the course's tests"}

// cell is what the table says of one suite and one mutant.
func cell(suite, mutant string, r Result) string {
	if !r.Killed {
		tried := map[string]string{"paper": "tests", "sim": "seeds in every range", "lab": "passes"}[suite]
		return fmt.Sprintf("*survived* %d %s", r.Tries, tried)
	}
	if r.How == "hang" && suite != "lab" {
		return "hang"
	}
	switch suite {
	case "paper":
		return fmt.Sprintf("%d of %d, %s, %.1f s", r.Count, r.Tries, r.By, r.Seconds)
	case "sim":
		return fmt.Sprintf("%d seeds, %.2f s: %s", r.Tries, r.Seconds, r.By)
	}
	return fmt.Sprintf("%s (%s), pass %d, %.1f s", r.By, r.How, r.Tries, r.Seconds)
}

func (o *options) columns() []string {
	columns := []string{"mutant"}
	for _, name := range o.suites {
		columns = append(columns, headings[name])
		if name == "lab" {
			columns = append(columns, "lab, our own tests")
		}
	}
	return columns
}

func (o *options) cells(row Row) []string {
	cells := []string{row.Name}
	for _, name := range o.suites {
		r := row.Suites[name]
		cells = append(cells, cell(name, row.Name, r))
		if name == "lab" {
			own := r.Own
			if own == "" {
				own = "-"
			}
			cells = append(cells, own)
		}
	}
	return cells
}

func writeText(out io.Writer, rows []Row, o *options) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(o.columns(), "\t"))
	for _, row := range rows {
		fmt.Fprintln(table, strings.Join(o.cells(row), "\t"))
	}
	_ = table.Flush()
	for _, line := range append(o.totals(rows), o.missed(rows)...) {
		fmt.Fprintln(out, line)
	}
}

const markdownHead = `# Mutants: which tests detect which bug

A mutant is a deliberate bug in the core. The Cargo feature ~mutants~ builds them all, and ~PONTOON_MUTANT=NAME~ selects
one at run time. ~rust/core/mutants/mutant.rs~ lists them, and ~rust/core/mutants/substitutions.txt~ has their code:
each row replaces one expression of the sources, and the build fails unless it matches exactly once. The last column
cites the [rules](../rust/core/RULES.md).

"The course's tests" are the bundled adaptations in ~labtests/src/raft~, in virtual time; the original files were not run.
Some kills depend on chance, so the lab columns vary between runs. The explanations come from reading the code and the
tests. Times are CPU time. ~make mutants~ runs all suites. This page was generated at commit %s by

    labrun mutants %s

`

func writeMarkdown(out io.Writer, rows []Row, o *options, commit string, args []string) {
	fmt.Fprintf(out, strings.ReplaceAll(markdownHead, "~", "`"), commit, strings.Join(args, " "))
	for _, line := range o.totals(rows) {
		fmt.Fprintf(out, "- %s\n", line)
	}
	columns := append(o.columns(), "rule")
	fmt.Fprintf(out, "\n| %s |\n|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for _, row := range rows {
		fmt.Fprintf(out, "| %s |\n", strings.Join(append(o.cells(row), row.Rule), " | "))
	}
	for _, name := range o.suites {
		writeSurvivors(out, rows, name)
	}
}

// writeSurvivors prints the mutants that a suite missed, grouped by the reason.
func writeSurvivors(out io.Writer, rows []Row, suite string) {
	var order []string
	names := map[string][]string{}
	for _, row := range rows {
		if why := reason(suite, row.Name); !row.Suites[suite].Killed {
			if names[why] == nil {
				order = append(order, why)
			}
			names[why] = append(names[why], row.Name)
		}
	}
	if len(order) > 0 {
		fmt.Fprintf(out, "\n## Survivors: %s\n\n| mutants | why they survive |\n|---|---|\n", headings[suite])
	}
	for _, why := range order {
		fmt.Fprintf(out, "| %s | %s |\n", strings.Join(names[why], ", "), why)
	}
}

func reason(suite, mutant string) string {
	return cmp.Or(reasons[suite][mutant], "no explanation is known")
}

// totals is a line for each suite.
func (o *options) totals(rows []Row) []string {
	var lines []string
	for _, name := range o.suites {
		killed, own := 0, 0
		var seconds []float64
		for _, row := range rows {
			r := row.Suites[name]
			if r.Killed {
				killed++
				seconds = append(seconds, r.Seconds)
			} else if r.Own != "" {
				own++
			}
		}
		line := fmt.Sprintf("%s: %d of %d killed", headings[name], killed, len(rows))
		if killed > 0 {
			line += fmt.Sprintf(", in %.2f s at the median", benchreport.Median(seconds))
		}
		if name == "lab" {
			line += fmt.Sprintf("; our own tests kill %d more", own)
		}
		lines = append(lines, line)
	}
	return lines
}

// missed is a line for each survivor of a suite.
func (o *options) missed(rows []Row) []string {
	var lines []string
	for _, name := range o.suites {
		for _, row := range rows {
			if r := row.Suites[name]; !r.Killed {
				why := reason(name, row.Name)
				if r.Own != "" {
					why += "; killed by our own " + r.Own
				}
				lines = append(lines, fmt.Sprintf("%s survives the %s: %s", row.Name, headings[name], why))
			}
		}
	}
	return lines
}

// commit names what was tested; a change that is not committed is told.
func commit(ctx context.Context, root string) string {
	var text strings.Builder
	cmd := gotool.Command(ctx, root, gotool.Environ(), "git", "describe", "--always", "--dirty", "--abbrev=10")
	cmd.Stdout = &text
	if err := gotool.Run(ctx, cmd); err != nil {
		return "unknown"
	}
	return strings.TrimSpace(text.String())
}
