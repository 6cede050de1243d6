package benchreport

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// closing ends a summary with one line for each workload. A higher ratio is always better for the first implementation.
func (d *Document) closing(w io.Writer) {
	if d.hasTimeout() {
		wrap(w, "", "TO: timed out; such a partial result decides no verdict, and is not a failed test. "+
			"For more time, use make compare LIMIT=60s, or -limit 60s.")
	}
	var lines []string
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			// The lab's tests mostly wait, so their time is not a speed.
			isTest := strings.HasPrefix(r.Name, testPrefix) || strings.HasPrefix(r.Name, sumPrefix)
			if isTest || len(s.Figures) == 0 {
				continue
			}
			if ratios := d.advantages(r, s.Figures[0]); len(ratios) > 0 {
				lines = append(lines, fmt.Sprintf("%s, %s: %s", r.Name, s.Figures[0].Name, strings.Join(ratios, ", ")))
			}
		}
	}
	if len(lines) == 0 {
		return
	}
	fmt.Fprintln(w)
	wrap(w, "", fmt.Sprintf("Summary: %s against each of the others. A ratio above 1 means that %[1]s is better. %s",
		d.Implementations[0].Name, d.load()))
	for _, line := range lines {
		wrap(w, "  ", line)
	}
}

func (d *Document) hasTimeout() bool {
	return slices.ContainsFunc(d.Sections, func(s Section) bool {
		return slices.ContainsFunc(s.Rows, func(r Row) bool { return slices.ContainsFunc(r.Cells, Cell.partial) })
	})
}

// busyShare is the share of the CPUs from which other processes distort a measurement.
const busyShare = 0.25

// load says how busy the machine was.
func (d *Document) load() string {
	text := fmt.Sprintf("Other processes used up to %.0f %% of the CPUs", 100*d.Others)
	if d.Others >= busyShare {
		return text + ", so repeat this on an idle machine."
	}
	return text + "."
}

// advantages compares the first implementation with each other one that ran in a row.
func (d *Document) advantages(r Row, f Figure) (ratios []string) {
	if r.allTimedOut() {
		return []string{"no verdict, because all timed out"}
	}
	for other := 1; other < len(r.Cells); other++ {
		if r.Cells[other].Runs == 0 {
			continue
		}
		if why := r.Cells[0].obstacle(); why != "" {
			return []string{"no verdict, because " + shorten(d.Implementations[0].Name) + " " + why}
		}
		ratios = append(ratios, r.advantage(other, shorten(d.Implementations[other].Name), f))
	}
	return ratios
}

// allTimedOut reports whether several implementations ran, and each of them timed out.
func (r Row) allTimedOut() bool {
	ran := slices.DeleteFunc(slices.Clone(r.Cells), func(c Cell) bool { return c.Runs == 0 })
	return len(ran) > 1 && !slices.ContainsFunc(ran, func(c Cell) bool { return !c.partial() })
}

// advantageCells returns the cells whose quotient is above 1 if the first implementation is better than the other.
func advantageCells(other int, f Figure) (above, below int) {
	if f.More {
		return 0, other
	}
	return other, 0
}

func (r Row) advantage(other int, name string, f Figure) string {
	above, below := advantageCells(other, f)
	q, ok := r.quotient(above, below, f.Key)
	switch why := r.Cells[other].obstacle(); {
	case why != "":
		return name + " " + why
	case !ok:
		return name + " has no ratio"
	case q.isTie():
		return factor(q.value) + "× " + name + " (tie)"
	default:
		return factor(q.value) + "× " + name
	}
}

// obstacle says why the cell's values cannot support a verdict. It is empty if they can.
func (c Cell) obstacle() string {
	switch {
	case c.Runs == 0:
		return "did not run"
	case c.Passed < c.Runs:
		return "failed"
	case c.partial():
		return "timed out"
	case c.Runs == 1:
		return "ran only once"
	default:
		return ""
	}
}
