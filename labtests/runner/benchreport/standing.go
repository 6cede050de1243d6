package benchreport

import (
	"fmt"
	"io"
	"math"
	"strings"

	"pontoon.dev/labrun/internal/layout"
)

// Standing is how often the first implementation was better and worse in a
// figure than the best of the others. A ratio whose range includes 1 is even, and so is
// a difference below 15 %. An implementation that timed out or ran only once in a row is not
// compared there, and neither is another one that failed.
type Standing struct {
	Section, Figure string
	Won, Even       int
	Lost            []string // rows, with the first one's figure as a multiple of the others' best
	Far             int      // of those, how many were lost by more than a tenth: all, because less is even
}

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
					st.add(d, r, f)
				}
			}
			if st.Won+st.Even+len(st.Lost) > 0 {
				all = append(all, st)
			}
		}
	}
	return all
}

func (st *Standing) add(d *Document, r Row, f Figure) {
	switch result := d.withSameWork(r, 0).againstBest(f); result.verdict {
	case won:
		st.Won++
	case tied:
		st.Even++
	case lost:
		st.Lost = append(st.Lost, r.Name+" "+d.marked(result.loss, r, 0, result.other))
		st.Far++
	}
}

// An outcome is how the first implementation did in one metric of a row.
type outcome struct {
	verdict verdict
	loss    string  // if it lost: its value as a multiple of the other's, or "failed"
	margin  float64 // if it lost: the factor by which the other is better
	other   int     // the implementation that decided it
}

// againstBest returns the first implementation's worst outcome against any other.
func (r Row) againstBest(f Figure) outcome {
	var worst outcome
	for other := 1; other < len(r.Cells); other++ {
		if o := r.against(other, f); o.verdict > worst.verdict || o.margin > worst.margin {
			worst = o
			worst.other = other
		}
	}
	return worst
}

func (r Row) against(other int, f Figure) outcome {
	mine, theirs := r.Cells[0], r.Cells[other]
	_, hasMine := mine.value(f.Key)
	_, hasTheirs := theirs.value(f.Key)
	switch {
	case !hasTheirs, !theirs.decides():
		return outcome{verdict: undecided}
	case mine.Passed < mine.Runs && mine.Runs > 1:
		return outcome{verdict: lost, loss: "failed", margin: math.Inf(1)}
	case !hasMine, !mine.decides():
		return outcome{verdict: undecided}
	}
	q, ok := r.quotient(0, other, f.Key)
	if !ok || q.value == 0 {
		return outcome{verdict: tied} // a value of 0 is below the resolution of the measurement
	}
	if v := q.verdict(f); v != lost {
		return outcome{verdict: v}
	}
	return outcome{verdict: lost, loss: factor(q.value) + "×", margin: max(q.value, 1/q.value)}
}

// standing lists lost rows in the same words as won ones.
func (d *Document) standing(w io.Writer) {
	lines := [][]string{}
	for _, st := range d.Standings() {
		lines = append(lines, []string{st.Section, st.Figure,
			fmt.Sprintf("won %d, even %d, lost %d", st.Won, st.Even, len(st.Lost)), strings.Join(st.Lost, ", ")})
	}
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s against the best of the others\n", d.Implementations[0].Name)
		layout.Table(w, lines, 4)
	}
}
