package benchreport

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"
)

// withoutFirst is a document whose first implementation did not run, and whose last one failed.
func withoutFirst() *Document {
	var runs []Run
	for repeat, speeds := range [][2]float64{{300, 100}, {1000, 500}, {200, 400}} {
		for i, speed := range speeds {
			runs = append(runs, Run{Implementation: i + 1, Repeat: repeat, Values: map[string]float64{Throughput.Key: speed, "others": 0.5}})
		}
	}
	runs = append(runs, Run{Implementation: 3, Failure: "no\nleader"})
	return &Document{
		Implementations: []Implementation{{Name: "absent"}, {Name: "a"}, {Name: "b|c"}, {Name: "d"}},
		Sections:        []Section{{Title: "Writes", Figures: []Figure{Throughput, CPU}, Rows: []Row{NewRow("write 1", 4, runs)}}},
	}
}

func TestMarkdownPairsRunsOfOneRepeat(t *testing.T) {
	var out bytes.Buffer
	withoutFirst().Markdown(&out)
	// The ratios are 3, 2 and 0.5. The ratio of the medians would be 0.75.
	want := "\n### Writes\n\n| row | metric | a | b\\|c | d | ÷ b\\|c | ÷ d |\n|---|---|--:|--:|--:|--:|--:|\n" +
		"| `write 1` | throughput, ops/s | 300 | 400 | failed | 2.00× | – |\n" +
		"\n### Failures\n\n- d, write 1, 1 of 1 runs: no; leader\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", &out, want)
	}
}

func TestMarkdownOfDocumentWithoutSamples(t *testing.T) {
	var out bytes.Buffer
	sample(t).Markdown(&out)
	if want := "| 40,000 | 81,000 | TO 13,000 | 0.49× | 3.08× |\n"; !strings.Contains(out.String(), want) {
		t.Errorf("%q is missing in\n%s", want, &out)
	}
}

func TestBenchfmtHasEveryPassedRun(t *testing.T) {
	var out bytes.Buffer
	if err := withoutFirst().Benchfmt(&out); err != nil {
		t.Fatal(err)
	}
	got := map[string][]float64{}
	for in := benchfmt.NewReader(&out, "out"); in.Scan(); {
		result, ok := in.Result().(*benchfmt.Result)
		if !ok || result.Name.String() != "Raft/write_1" || len(result.Values) != 1 {
			t.Fatalf("unexpected record %+v", in.Result())
		}
		speed, _ := result.Value(Throughput.Key)
		got[result.GetConfig("impl")] = append(got[result.GetConfig("impl")], speed)
	}
	if want := map[string][]float64{"a": {300, 1000, 200}, "b|c": {100, 500, 400}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestStandingsDoNotCountTheSumOfRows(t *testing.T) {
	runs := []Run{{Values: map[string]float64{Throughput.Key: 2}}, {Implementation: 1, Values: map[string]float64{Throughput.Key: 1}}}
	rows := []Row{NewRow("a", 2, runs), NewRow("b", 2, runs), NewRow("sum of the tests that passed on all", 2, Sum([][]Run{runs, runs}))}
	d := &Document{Sections: []Section{{ID: "s", Figures: []Figure{Throughput}, Rows: rows}}}
	if got, want := d.Standings(), []Standing{{Section: "s", Figure: Throughput.Name, Won: 2}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStandingsSkipMetricsThatARowLacks(t *testing.T) {
	runs := []Run{{Values: map[string]float64{Throughput.Key: 2}}, {Implementation: 1, Values: map[string]float64{Throughput.Key: 1}}}
	d := &Document{Sections: []Section{{ID: "s", Figures: []Figure{Throughput, PeakMemory}, Rows: []Row{NewRow("r", 2, runs)}}}}
	if got, want := d.Standings(), []Standing{{Section: "s", Figure: Throughput.Name, Won: 1}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
