package benchreport

import (
	"slices"
	"strings"
)

// Each lab has its own labrpc and Persister, so a ratio between two labs measures these too. Every such ratio is marked.
// Each lab also has its own tests. Two of one name can differ even in the number of servers, so they get no ratio.

const (
	otherNetwork     = "on another network" // the mark in a sentence
	otherNetworkSign = "†"                  // the mark in a table

	otherTest = "other test" // in place of a ratio

	directPrefix = "direct" // begins the name of a row that uses no lab
)

// labOf names the lab in which an implementation ran a row. It is empty for the benchmark's own lab, and for no lab.
func (d *Document) labOf(r Row, implementation int) string {
	switch {
	case strings.HasPrefix(r.Name, directPrefix):
		return ""
	case slices.Contains(d.Moved, implementation):
		return "the bundled lab"
	default:
		return d.Implementations[implementation].Lab
	}
}

func (d *Document) isSameNetwork(r Row, a, b int) bool { return d.labOf(r, a) == d.labOf(r, b) }

// isSameWork reports whether two implementations did the same in a row.
func (d *Document) isSameWork(r Row, a, b int) bool { return !r.isTest() || d.isSameNetwork(r, a, b) }

// withSameWork returns the row without the cells whose work differs from an implementation's.
func (d *Document) withSameWork(r Row, implementation int) Row {
	r.Cells = slices.Clone(r.Cells)
	for i := range r.Cells {
		if !d.isSameWork(r, implementation, i) {
			r.Cells[i] = Cell{}
		}
	}
	return r
}

// DropRatiosOfOtherWork deletes the Ratios between the tests of two labs. Call it after the labs are recorded.
func (d *Document) DropRatiosOfOtherWork() {
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			for i := range r.Cells {
				if !d.isSameWork(r, 0, i) {
					r.Cells[i].Ratios = nil
				}
			}
		}
	}
}

// HasSeveralNetworks reports whether any row has runs in different labs.
func (d *Document) HasSeveralNetworks() bool {
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			labs := map[string]bool{}
			for i, c := range r.Cells {
				if c.Runs > 0 {
					labs[d.labOf(r, i)] = true
				}
			}
			if len(labs) > 1 {
				return true
			}
		}
	}
	return false
}

// marked adds the sign to a text that compares two implementations, if they ran the row in different labs.
func (d *Document) marked(ratio string, r Row, a, b int) string {
	if ratio == "" || d.isSameNetwork(r, a, b) {
		return ratio
	}
	return ratio + " " + otherNetworkSign
}

// ratio prints the quotient of two cells for a table.
func (d *Document) ratio(r Row, a, b int, key string) string {
	ratio := r.ratio(a, b, key)
	if ratio != "" && !d.isSameWork(r, a, b) {
		return otherTest
	}
	return d.marked(ratio, r, a, b)
}

// notes returns the document's notes, and the legend of the sign if the report needs it.
func (d *Document) notes() []string {
	if !d.HasSeveralNetworks() {
		return d.Notes
	}
	return append(slices.Clone(d.Notes), otherNetworkSign+": "+otherNetwork+". The two Rafts ran in different labs, "+
		"each with its own labrpc and Persister, so the ratio compares the labs too. Verdicts include such ratios. "+
		"The tests of two labs can differ, so they get no ratio.")
}
