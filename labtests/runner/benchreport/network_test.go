package benchreport

import (
	"io"
	"regexp"
	"strings"
	"testing"
)

// threeRafts has one row, in which the first implementation has twice the values of b, and four times those of c.
func threeRafts(row string) *Document {
	return &Document{
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}, {Name: "c"}},
		Sections: []Section{{
			Figures: []Figure{MedianLatency},
			Rows:    []Row{rowOf(row, []float64{8, 8}, []float64{4, 4}, []float64{2, 2})},
		}},
	}
}

// reports returns the document in every format that prints ratios.
func reports(t *testing.T, d *Document) map[string]string {
	t.Helper()
	html := func(w io.Writer) {
		if err := d.HTML(w); err != nil {
			t.Fatal(err)
		}
	}
	summary := func(w io.Writer) { d.Summary(w, Files{}) }
	all := map[string]string{}
	for format, write := range map[string]func(io.Writer){"summary": summary, "text": d.Text, "markdown": d.Markdown, "html": html} {
		var out strings.Builder
		write(&out)
		report, _, _ := strings.Cut(out.String(), "<script")
		all[format] = strings.Join(strings.Fields(report), " ")
	}
	return all
}

// printedRatio matches a ratio with its range or word, and its mark if it has one.
var printedRatio = regexp.MustCompile(`(\d\.\d\d?)×(?: \([\d.–]+\)| better)?( †)?`)

func TestExactlyTheRatiosAcrossNetworksAreMarked(t *testing.T) {
	const seq, direct = "seq/3x2000x16", "direct1/3x10000x16"
	for name, c := range map[string]struct {
		row            string
		moved          []int
		labs           [3]string
		marksB, marksC bool
	}{
		"one lab":                {row: seq},
		"one is moved":           {row: seq, moved: []int{2}, marksC: true},
		"the first is moved":     {row: seq, moved: []int{0}, marksB: true, marksC: true},
		"two are moved":          {row: seq, moved: []int{0, 2}, marksB: true},
		"another checkout":       {row: seq, labs: [3]string{2: "/c"}, marksC: true},
		"two other checkouts":    {row: seq, labs: [3]string{"/a", "/b", "/a"}, marksB: true},
		"a row without the labs": {row: direct, moved: []int{2}},
	} {
		d := threeRafts(c.row)
		d.Moved = c.moved
		for i, lab := range c.labs {
			d.Implementations[i].Lab = lab
		}
		wantsMark := map[string]bool{"2.0": c.marksB, "4.0": c.marksC, "2.00": c.marksB, "0.50": c.marksB, "4.00": c.marksC, "0.25": c.marksC}
		for format, report := range reports(t, d) {
			ratios := printedRatio.FindAllStringSubmatch(report, -1)
			if len(ratios) < 2 {
				t.Errorf("%s, %s: too few ratios in: %s", name, format, report)
			}
			for _, ratio := range ratios {
				if want := wantsMark[ratio[1]]; (ratio[2] != "") != want {
					t.Errorf("%s, %s: %q needs a mark: %t", name, format, ratio[0], want)
				}
			}
			if want := c.marksB || c.marksC; strings.Contains(report, "†: on another network") != want {
				t.Errorf("%s, %s: needs the mark's legend: %t", name, format, want)
			}
		}
	}
}

func TestAnswerMarksRatiosOfAUsersRaftThatWasMoved(t *testing.T) {
	for want, moved := range map[string][]int{"yours is better than a †;": {1}, "yours is better than a;": {0, 1}} {
		d := threeRafts("seq/3x2000x16")
		d.Yours, d.Moved = []int{1}, moved
		if summary := reports(t, d)["summary"]; !strings.Contains(summary, want) {
			t.Errorf("%q is missing in: %s", want, summary)
		}
	}
}

func TestBenchfmtNamesAnotherLab(t *testing.T) {
	d := threeRafts("seq/3x2000x16")
	d.Moved = []int{1}
	var out strings.Builder
	if err := d.Benchfmt(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"impl: a\n", "impl: b (in the bundled lab)\n", "impl: c\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &out)
		}
	}
}

func TestSummaryNamesTheRaftsThatWereNotCompared(t *testing.T) {
	d := threeRafts("seq/3x2000x16")
	d.Sections[0].Rows[0].Cells[2] = Cell{}
	d.Implementations[2].Failure = "no cargo"
	if summary := reports(t, d)["summary"]; !strings.Contains(summary, "FAILED: c, not built: no cargo") {
		t.Error(summary)
	}
}

func TestTestsOfTwoLabsGetNoRatio(t *testing.T) {
	d := threeRafts("test/BasicAgree")
	d.Sections[0].Figures = []Figure{TestRPCs}
	d.Moved = []int{2}
	for format, report := range reports(t, d) {
		hasRatioOfC := strings.Contains(report, "4.00×") || strings.Contains(report, "0.25×") || strings.Contains(report, "2*")
		hasRatioOfB := strings.Contains(report, "2.00×") || strings.Contains(report, "0.50×") || strings.Contains(report, "4*")
		if hasRatioOfC || !hasRatioOfB || !strings.Contains(report, "other test") {
			t.Errorf("%s: %s", format, report)
		}
	}
	d.DropRatiosOfOtherWork()
	if cells := d.Sections[0].Rows[0].Cells; cells[1].Ratios == nil || cells[2].Ratios != nil {
		t.Errorf("got %+v", cells)
	}
}
