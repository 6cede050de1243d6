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

func TestMarkdownDividesTheValuesShown(t *testing.T) {
	var out bytes.Buffer
	withoutFirst().Markdown(&out)
	// The quotients within the repeats are 3, 2 and 0.5.
	want := "\n### Writes\n\n| row | metric | a | b\\|c | d | ÷ b\\|c | ÷ d |\n|---|---|--:|--:|--:|--:|--:|\n" +
		"| `write 1` | throughput, ops/s | 300 | 400 | failed | 0.75× (0.50–3.00) tie | – |\n" +
		"\n### Failures\n\n- d, write 1, 1 of 1 runs: no; leader\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", &out, want)
	}
}

// The values print as 1.00 and 10.0, and the median of the quotients within the repeats is 0.5.
func TestEveryReportDividesUnroundedMedians(t *testing.T) {
	var runs []Run
	for repeat, speeds := range [][2]float64{{1.004, 0.502}, {0.5, 9.96}, {40, 20}} {
		for i, speed := range speeds {
			runs = append(runs, Run{Implementation: i, Repeat: repeat, Values: map[string]float64{Throughput.Key: speed}})
		}
	}
	d := &Document{
		Implementations: []Implementation{{Name: "a"}, {Name: "b"}},
		Sections:        []Section{{Figures: []Figure{Throughput}, Rows: []Row{NewRow("r", 2, runs)}}},
	}
	var text, page bytes.Buffer
	d.Text(&text)
	if err := d.HTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, report := range []string{text.String(), page.String()} {
		if !strings.Contains(report, "9.92× (0.50–19.92) tie") || strings.Contains(report, "r 0.10×") {
			t.Errorf("wrong ratios in\n%.3000s", report)
		}
	}
	if got := d.Sections[0].Rows[0].Cells[1].Ratios[Throughput.Key]; got != 0.5 {
		t.Errorf("the JSON has the ratio %v, want 0.5", got)
	}
}

func TestMarkdownOfDocumentWithoutSamples(t *testing.T) {
	var out bytes.Buffer
	sample(t).Markdown(&out)
	if want := "| 40,000 | 81,000 | TO 13,000 | 0.49× | – |\n"; !strings.Contains(out.String(), want) {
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
