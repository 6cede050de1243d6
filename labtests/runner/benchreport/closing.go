package benchreport

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// closing ends a summary with one line for each workload, and then says how the user's own Rafts compare.
func (d *Document) closing(w io.Writer) {
	if d.hasTimeout() {
		wrap(w, "", "TO: timed out, which is not a failed test. Such a value covers only the commands that were finished in time. "+
			"A longer log costs more, so its ratios compare equal work: the same number of first commands on both Rafts.")
	}
	d.writeAdvantages(w)
	for _, yours := range d.Yours {
		d.answer(w, yours)
	}
	if len(d.Moved) > 0 {
		fmt.Fprintln(w)
		wrap(w, "", "Caution: some Rafts ran on the bundled lab's labrpc and Persister, and not on your checkout's (see above). "+
			"If you have made yours slower, for example with a delay, these ratios are unfair to your Raft.")
	}
}

// notCompared returns the names of the implementations that have no run.
func (d *Document) notCompared() (names []string) {
	for i, impl := range d.Implementations {
		if !d.HasRun(i) {
			names = append(names, impl.Name)
		}
	}
	return names
}

// writeAdvantages writes the main ratios. A higher ratio is always better for the first implementation.
func (d *Document) writeAdvantages(w io.Writer) {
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
	if names := d.notCompared(); names != nil {
		wrap(w, "  ", "Not compared: "+strings.Join(names, ", ")+" (see above).")
	}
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
	for other := 1; other < len(r.Cells); other++ {
		if r.Cells[other].Runs == 0 {
			continue
		}
		if why := r.Cells[0].whyNoRatio(); why != "" {
			return []string{"no verdict, because " + shorten(d.Implementations[0].Name) + " " + why}
		}
		ratios = append(ratios, r.advantage(other, shorten(d.Implementations[other].Name), f, d.isSameNetwork(r, 0, other)))
	}
	return ratios
}

// advantageCells returns the cells whose quotient is above 1 if the first implementation is better than the other.
func advantageCells(other int, f Figure) (above, below int) {
	if f.More {
		return 0, other
	}
	return other, 0
}

func (r Row) advantage(other int, name string, f Figure, isSameNetwork bool) string {
	if why := r.Cells[other].whyNoRatio(); why != "" {
		return name + " " + why
	}
	above, below := advantageCells(other, f)
	equal, commands := r.equalWork(above, below)
	q, ok := equal.quotient(above, below, f.Key)
	if !ok {
		return name + " has no ratio"
	}
	var remarks []string
	if commands > 0 {
		remarks = append(remarks, "first "+english.Plural(commands, "command", ""))
	}
	if q.isSingle {
		remarks = append(remarks, "one run")
	} else if q.isTie() {
		remarks = append(remarks, "tie")
	}
	if !isSameNetwork {
		remarks = append(remarks, otherNetwork)
	}
	if remarks == nil {
		return factor(q.value) + "× " + name
	}
	return fmt.Sprintf("%s× %s (%s)", factor(q.value), name, strings.Join(remarks, ", "))
}

// whyNoRatio says why the cell cannot be compared even on equal work. It is empty if it can.
func (c Cell) whyNoRatio() string {
	switch {
	case c.Runs == 0:
		return "did not run"
	case c.Passed < c.Runs:
		return "failed"
	case c.partial() && c.Prefixes == nil:
		return "timed out"
	default:
		return ""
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
