package benchreport

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// A duel compares the subject of a summary with another implementation, in the first metric of a row.
type duel struct {
	quotient
	verdict verdict // unlike a table's marks, it is also given for a single run
}

// duel returns the reason instead if the two cannot be compared.
func (s summary) duel(r Row, other int, f Figure) (result duel, whyNot string) {
	if why := r.Cells[other].whyNoRatio(); why != "" {
		return duel{}, "it " + why
	}
	if why := r.Cells[s.subject].whyNoRatio(); why != "" {
		return duel{}, s.name(s.subject) + " " + why
	}
	q, ok := r.quotient(s.subject, other, f.Key)
	if !ok || q.value == 0 {
		return duel{}, "no ratio"
	}
	repeated := q
	repeated.isSingle = false
	return duel{q, repeated.verdict(f)}, ""
}

// times returns the factor between the two values, which is at least 1.
func (d duel) times() float64 { return max(d.value, 1/d.value) }

// comparative says what an implementation is if it has won or lost in a metric.
func comparative(v verdict, f Figure) string {
	if f.Key == Throughput.Key {
		return map[verdict]string{won: "faster", lost: "slower"}[v]
	}
	return map[verdict]string{won: "better", lost: "worse"}[v]
}

// answer says for each workload how the subject compares with every other implementation, and ends with advice
// if the user's Raft is slow. Every report except Markdown has these paragraphs.
func (s summary) answer() (paragraphs []string) {
	name := s.name(s.subject)
	if failure := s.Implementations[s.subject].Failure; failure != "" {
		return []string{name + " does not build:\n  " + failure}
	}
	for r, figures := range s.workloads() {
		if len(figures) > 0 && r.Cells[s.subject].Runs > 0 {
			paragraphs = append(paragraphs, fmt.Sprintf("%s: %s %s.", r.title(), name, s.answerFor(r, figures[0])))
		}
	}
	if remark := s.wholeRuns.slownessRemark(s.subject); remark != "" && len(s.Yours) > 0 {
		paragraphs = append(paragraphs, remark)
	}
	return paragraphs
}

// answerLines returns the answer for a terminal.
func (s summary) answerLines() (lines []string) {
	if s.Implementations[s.subject].Failure != "" {
		return strings.Split(s.answer()[0], "\n") // an editor finds the position only if it is on one line
	}
	for _, paragraph := range s.answer() {
		lines = append(lines, wrap(paragraph)...)
	}
	return lines
}

// answerFor returns what follows the subject's name in its sentence about a row.
func (s summary) answerFor(r Row, f Figure) string {
	if why := r.Cells[s.subject].whyNoRatio(); why != "" {
		return why
	}
	names := map[verdict][]string{}
	var factors []float64
	singles := 0
	for other := range r.Cells {
		if d, whyNot := s.duel(r, other, f); whyNot == "" {
			names[d.verdict] = append(names[d.verdict], s.marked(s.name(other), r, s.subject, other))
			factors = append(factors, d.times())
			if d.isSingle {
				singles++
			}
		}
	}
	var clauses []string
	for _, v := range []verdict{won, tied, lost} {
		switch group := names[v]; {
		case group == nil:
		case v == tied:
			clauses = append(clauses, "ties with "+english.WordSeries(group, "and"))
		case len(group) < len(factors):
			clauses = append(clauses, fmt.Sprintf("is %s than %s", comparative(v, f), english.WordSeries(group, "and")))
		default:
			clauses = append(clauses, fmt.Sprintf("is %s times %s than %s", span(factors), comparative(v, f), s.everyOther(r, group)))
		}
	}
	if clauses == nil {
		return fmt.Sprintf("has %s %s, and no other Raft to compare with", r.Cells[s.subject].text(f), f.Unit)
	}
	switch text := strings.Join(clauses, "; "); singles {
	case 0:
		return text
	case len(factors):
		return text + " (one run)"
	default:
		return text + " (some ran once)"
	}
}

// everyOther names the implementations that were compared in a row, and only counts them if they are many and none is missing.
func (s summary) everyOther(r Row, names []string) string {
	const mostNames = 2
	if len(names) > mostNames && len(names) == len(r.Cells)-1 {
		return fmt.Sprintf("the %d others", len(names))
	}
	return english.WordSeries(names, "and")
}

// span prints the lowest and the highest of some factors.
func span(factors []float64) string {
	return strings.Join(slices.Compact([]string{rounded(slices.Min(factors)), rounded(slices.Max(factors))}), " to ")
}

// rounded prints a positive number with two significant digits.
func rounded(x float64) string {
	exponent := math.Floor(math.Log10(x)) - 1
	if exponent < 0 {
		return fmt.Sprintf("%.*f", int(-exponent), x)
	}
	unit := math.Pow(10, exponent)
	return number(math.Round(x/unit) * unit)
}
