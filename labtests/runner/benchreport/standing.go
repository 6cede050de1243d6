package benchreport

import (
	"fmt"
	"io"
	"strings"
)

// Standing is how often the first implementation was better and worse in a
// figure than the best of the others.
type Standing struct {
	Section, Figure string
	Won, Even       int
	Lost            []string // rows, with the first one's figure as a multiple of the others' best
	Far             int      // of those, how many were lost by more than a tenth
}

const (
	same = 0.005 // a ratio this near to 1 is printed as 1.00
	far  = 1.1   // what a figure may be worse by without being counted in Standing.Far
)

// sumPrefix begins the name of a row that adds up other rows, and so is no result of its own.
const sumPrefix = "sum of "

// Standings has one for each figure in which the first implementation can be
// compared with another one.
func (d *Document) Standings() []Standing {
	var all []Standing
	for _, s := range d.Sections {
		if ran := s.ran(); len(ran) == 0 || !ran[0] {
			continue
		}
		for _, f := range s.Figures {
			st := Standing{Section: s.ID, Figure: f.Name}
			for _, r := range s.Rows {
				if !strings.HasPrefix(r.Name, sumPrefix) {
					st.add(r, f)
				}
			}
			if st.Won+st.Even+len(st.Lost) > 0 {
				all = append(all, st)
			}
		}
	}
	return all
}

func (st *Standing) add(r Row, f Figure) {
	ran, counts, better := false, false, 0.0 // by what factor the best of the others is better
	for i, c := range r.Cells[1:] {
		_, ok := c.value(f.Key)
		ran, counts = ran || c.Runs > 0, counts || ok
		if ratio, ok := r.quotient(i+1, 0, f.Key); ok && f.More {
			better = max(better, ratio)
		} else if ok && ratio > 0 {
			better = max(better, 1/ratio)
		}
	}
	_, mine := r.Cells[0].value(f.Key)
	switch {
	case !ran || r.Cells[0].Runs == 0: // nobody to compare
	case !mine && !counts: // no implementation has this metric in this row
	case !mine && counts:
		st.Lost = append(st.Lost, r.Name+" failed")
		st.Far++
	case better >= 1+same:
		multiple := better
		if f.More {
			multiple = 1 / better
		}
		st.Lost = append(st.Lost, r.Name+" "+factor(multiple)+"×")
		if better > far {
			st.Far++
		}
	case mine && !counts || better > 0 && better <= 1-same:
		st.Won++
	default:
		st.Even++
	}
}

// standing lists lost rows in the same words as won ones.
func (d *Document) standing(w io.Writer) {
	lines := [][]string{}
	for _, st := range d.Standings() {
		lines = append(lines, []string{st.Section, st.Figure,
			fmt.Sprintf("won %d, even %d, lost %d (%d by over 10 %%)", st.Won, st.Even, len(st.Lost), st.Far), strings.Join(st.Lost, ", ")})
	}
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s against the best of the others\n", d.Implementations[0].Name)
		align(w, lines, 4)
	}
}
