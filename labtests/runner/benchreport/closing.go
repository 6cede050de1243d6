package benchreport

import (
	"fmt"
	"io"
	"strings"
)

// closing ends a summary with one line for each workload. A higher ratio is always better for the first implementation.
func (d *Document) closing(w io.Writer) {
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
	wrap(w, "", fmt.Sprintf("Summary: %s against each of the others. A ratio above 1 means that %[1]s is better.", d.Implementations[0].Name))
	for _, line := range lines {
		wrap(w, "  ", line)
	}
}

// advantages compares the first implementation with each other one that ran in a row.
func (d *Document) advantages(r Row, f Figure) (ratios []string) {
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

func (r Row) advantage(other int, name string, f Figure) string {
	q, ok := r.quotient(0, other, f.Key)
	if !f.More {
		q, ok = r.quotient(other, 0, f.Key)
	}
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
