package benchreport

import (
	"math"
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
			for _, f := range allMetrics {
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

var allMetrics = []Figure{Throughput, MedianLatency, TailLatency, CPU, PeakMemory}

func TestVerdictOnMemory(t *testing.T) {
	for name, c := range map[string]struct {
		values [][]float64
		want   verdict
		loss   string
	}{
		"less in every repeat":       {[][]float64{{1, 2, 3}, {2, 3, 4}}, won, ""},
		"range includes 1":           {[][]float64{{1, 2, 5}, {2, 4, 4}}, tied, ""},
		"ties one, beats another":    {[][]float64{{1, 3}, {2, 2}, {9, 9}}, tied, ""},
		"loses to two":               {[][]float64{{8, 8}, {4, 4}, {2, 2}, {9, 9}}, lost, "4.00×"},
		"the smaller one timed out":  {[][]float64{{5, 5, 5}, {1, -1, 1}, {9, 9, 9}}, won, ""},
		"the only other timed out":   {[][]float64{{5}, {-9}}, undecided, ""},
		"the first timed out once":   {[][]float64{{1, 1, -1}, {9, 9, 9}}, undecided, ""},
		"the first failed":           {[][]float64{{1, 0}, {9, 9}}, lost, "failed"},
		"the only other failed":      {[][]float64{{9, 9}, {0, 0}}, undecided, ""},
		"one run each":               {[][]float64{{1}, {9}}, undecided, ""},
		"14 % more":                  {[][]float64{{114, 114}, {100, 100}}, tied, ""},
		"15 % more":                  {[][]float64{{115, 115}, {100, 100}}, lost, "1.15×"},
		"interrupted, and unclear":   {[][]float64{{1, 5, 1}, {4, 4}}, tied, ""},
		"the only other did not run": {[][]float64{{9}, {}}, undecided, ""},
	} {
		if got := rowOf("r", c.values...).againstBest(PeakMemory); got.verdict != c.want || got.loss != c.loss {
			t.Errorf("%s: got %+v, want verdict %d and loss %q", name, got, c.want, c.loss)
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

func TestSummaryFitsAndNamesEveryResult(t *testing.T) {
	long := strings.Repeat("/directory", 15)
	d := &Document{
		CPUModel:        "Apple M2",
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}, {Name: long, About: long}},
		Notes:           []string{"c is left out."},
		Sections: []Section{{Figures: allMetrics, Rows: []Row{
			rowOf("huge", []float64{1e9, 1e9}, []float64{2e9, 2e9}, []float64{-1e12, 1e13}),
			rowOf("test/One", []float64{1}, []float64{1}, nil),
			rowOf("test/Two", []float64{1}, []float64{0}, nil),
		}}},
	}
	var out strings.Builder
	d.Summary(&out)
	if width := widest(out.String()); width > 100 {
		t.Errorf("the summary has %d columns:\n%s", width, &out)
	}
	for _, want := range []string{
		"(Apple M2)", "a wins on median, p99, CPU, memory; loses on throughput (0.50×).", "TO: timed out", "c is left out.",
		"a passed the lab tests that it ran: One, Two.", "b failed 1 of 2 lab tests: Two.",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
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
		figure            Figure
		a, b              []float64
		runs, end, absent string
	}{
		{Throughput, []float64{8}, []float64{2}, "one run each", "4.00× b (one run)", "wins"},
		{Throughput, []float64{8, 8}, []float64{-2}, "1 to 2 interleaved", "b timed out", "×"},
		{Throughput, []float64{8, 8}, []float64{2, 2}, "of 2 interleaved", "4.00× b", "loses"},
		{CPU, []float64{2, 2}, []float64{8, 8}, "of 2 interleaved", "4.00× b", "loses"},
		{Throughput, []float64{11, 11}, []float64{10, 10}, "of 2 interleaved", "1.10× b (tie)", "wins"},
	} {
		d := &Document{
			Repeats:         3,
			Implementations: []Implementation{{Name: "a"}, {Name: "b"}, {Name: "c", About: "a Raft"}},
			Sections:        []Section{{Figures: []Figure{c.figure}, Rows: []Row{rowOf("r", c.a, c.b, nil)}}},
		}
		var out strings.Builder
		d.Summary(&out)
		text := strings.Join(strings.Fields(out.String()), " ")
		hasTrueCounts := strings.Contains(text, c.runs) && strings.Contains(text, "c: not run.")
		if !hasTrueCounts || !strings.HasSuffix(text, c.end) || strings.Contains(text, c.absent) {
			t.Errorf("%+v:\n%s", c, &out)
		}
	}
}

func summaryOf(d *Document) string {
	var out strings.Builder
	d.Summary(&out)
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestEveryRatioOfTheSummaryPointsTheSameWay(t *testing.T) {
	for _, f := range allMetrics {
		for _, isFirstBetter := range []bool{true, false} {
			a, b, want := []float64{8, 8}, []float64{2, 2}, "4.00×"
			if f.More != isFirstBetter {
				a, b = b, a
			}
			if !isFirstBetter {
				want = "0.25×"
			}
			text := summaryOf(&Document{
				Implementations: []Implementation{{Name: "a"}, {Name: "b"}},
				Sections:        []Section{{Figures: []Figure{f}, Rows: []Row{rowOf("r", a, b), rowOf("test/One", a, b)}}},
			})
			if count := strings.Count(text, want); count < 3 || count != strings.Count(text, "×") {
				t.Errorf("%s: not all ratios are %s: %s", f.Name, want, text)
			}
		}
	}
}

func TestSummaryExplainsTimeoutsOnceAndBesideTheLoad(t *testing.T) {
	timedOut := []float64{-1}
	text := summaryOf(&Document{
		Others:          0.8,
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}},
		Sections:        []Section{{Figures: allMetrics, Rows: []Row{rowOf("r", timedOut, []float64{1}), rowOf("s", timedOut, timedOut)}}},
	})
	const end = "80 % of the CPUs, so repeat this on an idle machine. " +
		"r, throughput: no verdict, because a timed out s, throughput: no verdict, because a timed out"
	if strings.Count(text, "TO: timed out") != 1 || !strings.HasSuffix(text, end) {
		t.Error(text)
	}
}
