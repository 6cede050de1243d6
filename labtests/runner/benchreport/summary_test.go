package benchreport

import (
	"math"
	"slices"
	"strings"
	"testing"
)

// rowOf has each implementation's value of all metrics, by repeat. A negative value is from a run that
// timed out, and 0 is a run that failed.
func rowOf(name string, values ...[]float64) Row {
	var runs []Run
	for i, repeats := range values {
		for repeat, value := range repeats {
			run := Run{Implementation: i, Repeat: repeat, TimedOut: value < 0, Values: map[string]float64{}}
			for _, f := range append(allMetrics, TestRPCs, TestBytes) {
				run.Values[f.Key] = math.Abs(value)
			}
			if value == 0 {
				run.Failure = "one(" + strings.Repeat("x", 300) + ") failed"
			}
			runs = append(runs, run)
		}
	}
	return NewRow(name, len(values), runs)
}

var allMetrics = []Figure{Throughput, MedianLatency, TailLatency, CPU, RPCs, PeakMemory}

func TestVerdictOnMemory(t *testing.T) {
	for name, c := range map[string]struct {
		first, other []float64
		want         verdict
	}{
		"less in every repeat":     {[]float64{1, 2, 3}, []float64{2, 3, 4}, won},
		"range includes 1":         {[]float64{1, 2, 5}, []float64{2, 4, 4}, tied},
		"the other timed out":      {[]float64{5, 5, 5}, []float64{1, -1, 1}, undecided},
		"the first timed out once": {[]float64{1, 1, -1}, []float64{9, 9, 9}, undecided},
		"the other failed":         {[]float64{9, 9}, []float64{0, 0}, undecided},
		"one run each":             {[]float64{1}, []float64{9}, undecided},
		"14 % more":                {[]float64{114, 114}, []float64{100, 100}, tied},
		"15 % more":                {[]float64{115, 115}, []float64{100, 100}, lost},
		"interrupted, and unclear": {[]float64{1, 5, 1}, []float64{4, 4}, tied},
		"the other did not run":    {[]float64{9}, nil, undecided},
	} {
		got := undecided
		if q, ok := rowOf("r", c.first, c.other).quotient(0, 1, PeakMemory.Key); ok {
			got = q.verdict(PeakMemory)
		}
		if got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

// The medians print as 0.11 and 0.042, whose quotient is 2.62.
func TestRatioLiesWithinItsRange(t *testing.T) {
	r := rowOf("r", []float64{0.0424, 0.0424}, []float64{0.105, 0.106})
	if got, want := r.ratio(1, 0, CPU.Key), "2.49× (2.48–2.50)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// comparison returns a document like that of labrun compare -lab. The user's Raft has the values yours, and the others 200 to 600.
func comparison(yours ...float64) *Document {
	d := &Document{CPUs: 2, Yours: []int{1}}
	for _, name := range []string{"pontoon", "/home/me/6.5840", "etcd", "hashicorp", "tikv", "textbook"} {
		d.Implementations = append(d.Implementations, Implementation{Name: name})
	}
	row := func(name string) Row {
		return rowOf(name, []float64{600, 600}, yours, []float64{500, 500}, []float64{400, 400}, []float64{300, 300}, []float64{200, 200})
	}
	d.Sections = []Section{
		{Figures: allMetrics, Rows: []Row{row("seq/3x2000x16"), row("seq/3x2000x1024"), row("outstanding64/3x20000x16")}},
		{Figures: []Figure{TestRPCs, TestBytes}, Rows: []Row{row("test/BasicAgree"), row("test/RPCBytes"), row("sum of the tests")}},
	}
	return d
}

func linesOf(d *Document) []string {
	var out strings.Builder
	d.Summary(&out, Files{HTML: "compare.html", JSON: "compare.json"})
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

func TestSummaryFitsOneScreen(t *testing.T) {
	for _, yours := range [][]float64{{2, 2}, {400, 400}, {-2}, {0, 0}, nil} {
		for notes := range 12 {
			d := comparison(yours...)
			d.Others, d.Moved = 0.8, []int{2, 3, 4}
			d.Notes = slices.Repeat([]string{strings.Repeat("a note ", 20)}, notes)
			lines := linesOf(d)
			text, last := strings.Join(lines, "\n"), lines[len(lines)-1]
			if len(lines) > 40 || widest(lines) > 100 || !strings.HasSuffix(last, ": compare.html and compare.json") || strings.Contains(text, "6.5840") {
				t.Fatalf("%d lines of %d columns:\n%s", len(lines), widest(lines), text)
			}
			if isComplete := strings.Count(text, "\na note") == notes; !isComplete && !strings.Contains(last, "more note") {
				t.Fatalf("notes are left out in silence:\n%s", text)
			}
		}
	}
}

func TestSummaryBeginsWithYoursAgainstEveryOther(t *testing.T) {
	for want, yours := range map[string][]float64{
		"yours is 100 to 300 times slower than the 5 others.":                                           {2, 2},
		"yours is 2.0 to 6.0 times faster than the 5 others (one run).":                                 {1200},
		"yours is faster than tikv and textbook; ties with hashicorp; is slower than pontoon and etcd.": {400, 400},
		"yours failed.": {0, 0},
	} {
		if text := summaryOf(comparison(yours...)); !strings.HasPrefix(text, "seq/3x2000x16: "+want) {
			t.Errorf("want %q at the beginning of: %s", want, text)
		}
	}
}

func TestSummaryMarksEveryLossAndTie(t *testing.T) {
	text := summaryOf(comparison(400, 400))
	for _, want := range []string{
		"pontoon 1.5× faster 600* 600 600 600 600 600 etcd",
		"hashicorp tied 400= 400= 400= 400= 400= 400= tikv",
		"textbook 2.0× slower 200 200* 200* 200* 200* 200* ",
		"RPCBytes, bytes 400 600 500 400= 300* 200*",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}

func TestSummaryKeepsItsWidthAndNamesEveryResult(t *testing.T) {
	long := strings.Repeat("/directory", 15)
	d := &Document{
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}, {Name: long, About: long}},
		Notes:           []string{"c is left out."},
		Sections: []Section{{Figures: allMetrics, Rows: []Row{
			rowOf("huge", []float64{1e9, 1e9}, []float64{2e9, 2e9}, []float64{-1e12, 1e13}),
			rowOf("test/One", []float64{1}, []float64{1}, nil),
			rowOf("test/Two", []float64{1}, []float64{0}, nil),
		}}},
	}
	if lines := linesOf(d); widest(lines) > 100 {
		t.Errorf("the summary has %d columns:\n%s", widest(lines), strings.Join(lines, "\n"))
	}
	for _, want := range []string{" MB ", "TO: timed out", "c is left out.", "Two, RPCs 1 failed Two", "FAILED: b, test/Two, 1 of 1 runs: one("} {
		if text := summaryOf(d); !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}

func TestCPUModelIsFoundInListings(t *testing.T) {
	for listing, want := range map[string]string{
		"model\t\t: 85\nmodel name\t: Intel(R) Xeon(R)  CPU\nstepping\t: 3\n": "Intel(R) Xeon(R) CPU",
		"Vendor ID:  ARM\n  Model name:   Neoverse-N1\n":                      "Neoverse-N1",
		"CPU part\t: 0xd0c\n": "",
	} {
		if got := modelIn(listing); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSummarySaysOnlyWhatWasMeasured(t *testing.T) {
	for _, c := range []struct {
		figure             Figure
		a, b               []float64
		runs, want, absent string
	}{
		{Throughput, []float64{2}, []float64{8}, "one run each", "4.0 times slower than b (one run)", "8*"},
		{Throughput, []float64{8, 8}, []float64{-2}, "1 to 2 interleaved", "b (it timed out)", "×"},
		{Throughput, []float64{8, 8}, []float64{2, 2}, "of 2 interleaved", "b 4.0× slower 2 ", "times slower"},
		{Throughput, []float64{2, 2}, []float64{8, 8}, "of 2 interleaved", "b 4.0× faster 8* ", "times faster"},
		{CPU, []float64{2, 2}, []float64{8, 8}, "of 2 interleaved", "b 4.0× worse 8 ", "times worse"},
		{CPU, []float64{8, 8}, []float64{2, 2}, "of 2 interleaved", "b 4.0× better 2* ", "times better"},
		{Throughput, []float64{11, 11}, []float64{10, 10}, "of 2 interleaved", "a ties with b.", "faster"},
	} {
		text := summaryOf(&Document{
			Repeats:         3,
			Implementations: []Implementation{{Name: "a"}, {Name: "b"}, {Name: "c"}},
			Sections:        []Section{{Figures: []Figure{c.figure}, Rows: []Row{rowOf("r", c.a, c.b, nil)}}},
		})
		if !strings.Contains(text, c.runs) || !strings.Contains(text, c.want) || strings.Contains(text, c.absent) {
			t.Errorf("%+v: %s", c, text)
		}
	}
}

func summaryOf(d *Document) string {
	return strings.Join(strings.Fields(strings.Join(linesOf(d), " ")), " ")
}

func TestSummaryExplainsTimeoutsOnceAndNamesTheLoad(t *testing.T) {
	timedOut := []float64{-1}
	text := summaryOf(&Document{
		Others:          0.8,
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}},
		Sections:        []Section{{Figures: allMetrics, Rows: []Row{rowOf("r", timedOut, []float64{1}), rowOf("s", timedOut, timedOut)}}},
	})
	namesLoad := strings.Contains(text, "80 % of the CPUs, so repeat this on an idle machine.")
	if strings.Count(text, "TO: timed out") != 1 || !namesLoad || !strings.HasPrefix(text, "r: a timed out. s: a timed out.") {
		t.Error(text)
	}
}

func TestSummaryLeavesOutColumnsWithoutValues(t *testing.T) {
	d := documentOf()
	d.Sections = []Section{
		{Figures: allMetrics, Rows: []Row{NewRow("seq/3", 2, []Run{pacedRun(1, 0, 2000, 1)}), rowOf("pipe", []float64{1}, nil)}},
		{Figures: []Figure{TestRPCs}, Rows: []Row{rowOf("test/One", nil, []float64{7})}},
	}
	text := summaryOf(d)
	for _, want := range []string{"seq/3 ops/s p50 ms RPCs yours 100 10 4 ", "The lab's tests yours One, RPCs 7 "} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}
