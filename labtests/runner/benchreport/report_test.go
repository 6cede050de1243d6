package benchreport

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func sample(t *testing.T) *Document {
	t.Helper()
	d, err := Read("testdata/sample.json")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestWriteAndRead(t *testing.T) {
	d := sample(t)
	file := filepath.Join(t.TempDir(), "again.json")
	if err := d.Write(file); err != nil {
		t.Fatal(err)
	}
	again, err := Read(file)
	if err != nil || !reflect.DeepEqual(again, d) {
		t.Errorf("read again: %v\n%+v, want\n%+v", err, again, d)
	}
}

func TestReadSaysWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"":             "not a result file",
		"[]":           "not a result file",
		`{"format":1}`: "format 1",
		`{"format":2}`: "without an implementation",
		`{"format":2,"implementations":[{"name":"a"}],"sections":[{"id":"x","rows":[{"name":"r"}]}]}`: `row "r" of section "x" has 0 cells`,
	} {
		file := filepath.Join(t.TempDir(), "d.json")
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Read of %q: %v, want an error with %q", text, err, want)
		}
	}
}

func TestText(t *testing.T) {
	var out bytes.Buffer
	sample(t).Text(&out)
	for _, want := range []string{
		`other processes used up to 25 %`,
		`BasicAgree +pontoon +3 +0\.50 +16\n`,
		`\n +etcd +3 +1\.30 +2\.60× +18 +1\.12×`,
		`\n +hashicorp +FAILED 2 of 3 +– +–\n`,
		`1 outstanding +pontoon +3 +40,000\n +etcd +3 +81,000 +2\.02×`,
		`hashicorp +3 +TO 13,000\n`,
		`hashicorp +not run`,
		`\n1 outstanding: pontoon is 2\.0 times worse than etcd`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("the text does not match %s", want)
		}
	}
	if t.Failed() {
		t.Log(out.String())
	}
}

// broken is the sample with a Raft beside it that was not built.
func broken(t *testing.T) *Document {
	t.Helper()
	d := sample(t)
	d.Implementations = append(d.Implementations, Implementation{Name: "mine", About: "a <Raft>", Failure: "raft.go:1: undefined: <x>"})
	for _, s := range d.Sections {
		for i := range s.Rows {
			s.Rows[i].Cells = append(s.Rows[i].Cells, Cell{})
		}
	}
	return d
}

// One that is not built takes nothing from the others, and is named.
func TestNotBuilt(t *testing.T) {
	d := broken(t)
	var out, page bytes.Buffer
	d.Text(&out)
	if err := d.HTML(&page); err != nil {
		t.Fatal(err)
	}
	for text, wants := range map[string][]string{
		out.String(): {
			"  mine: not built: raft.go:1: undefined: <x>\n", "  Not run: mine.\n",
			"FAILED: mine, not built: raft.go:1: undefined: <x>\n",
			"FAILED: hashicorp, Figure8Unreliable, 2 of 3 runs: one(5216) failed to reach agreement <i>\n",
			"TO: timed out",
		},
		page.String(): {
			"<strong>Not built: raft.go:1: undefined: &lt;x&gt;</strong>",
			"<tr><th>mine</th><td>not built</td><td>raft.go:1: undefined: &lt;x&gt;</td></tr>",
			"<tr><th>hashicorp</th><td>Figure8Unreliable, 2 of 3 runs</td><td>one(5216) failed to reach agreement &lt;i&gt;</td></tr>",
			"TO: timed out",
		},
	} {
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%q is missing in\n%s", want, text[:min(len(text), 5000)])
			}
		}
	}
	if regexp.MustCompile(`\n +mine +not run`).MatchString(out.String()) {
		t.Error("it has rows in the tables")
	}
	if d.FailedFirst() {
		t.Error("the first one failed")
	}
	last := len(d.Implementations) - 1
	d.Implementations[0], d.Implementations[last] = d.Implementations[last], d.Implementations[0]
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			r.Cells[0], r.Cells[last] = r.Cells[last], r.Cells[0]
		}
	}
	out.Reset()
	d.Text(&out)
	if !d.FailedFirst() || !strings.Contains(out.String(), "\nmine does not build:\n") || strings.Contains(out.String(), " times ") {
		t.Errorf("the first one is not built:\n%s", out.String())
	}
}

func page(t *testing.T) string {
	t.Helper()
	var out bytes.Buffer
	if err := sample(t).HTML(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// The page must work without a network, and whatever names are in a document.
func TestPageIsSelfContained(t *testing.T) {
	text := page(t)
	for _, bad := range []string{
		`(?i)\b(src|href|action|poster|data)\s*=\s*["']?\s*(https?:|//)`, `(?i)url\(\s*["']?(https?:|//)`, `(?i)@import`,
		`(?i)<link\b`, `sourceMappingURL`, `\bimport\s*\(`, `\bfetch\s*\(`, `XMLHttpRequest`,
	} {
		if found := regexp.MustCompile(bad).FindString(text); found != "" {
			t.Errorf("the page has %q, which matches %s", found, bad)
		}
	}
	if got := strings.Count(text, "<script"); got != 3 {
		t.Errorf("there are %d scripts, want the data, Chart.js and the page's own", got)
	}
	for _, bad := range []string{"<b>not bold", "alert(1)</script>", "agreement <i>"} {
		if strings.Contains(text, bad) {
			t.Errorf("%q of the document is in the page as it is", bad)
		}
	}
	for _, want := range []string{"Chart.js v4", "MIT License", "prefers-color-scheme: dark"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestPageHasAllFigures(t *testing.T) {
	text := page(t)
	if got := strings.Count(text, "<canvas"); got != 3 {
		t.Errorf("there are %d plots, want one for each figure", got)
	}
	for _, want := range []string{
		`<td class="n ">0.50</td><td class="n "></td>`, `<td class="n ">1.30</td><td class="n ">2.60×</td>`, `<td class="n better">81,000</td><td class="n better">2.02×</td>`,
		`<td class="n failed" title="one(5216) failed to reach agreement &lt;i&gt;">failed</td>`, `<td class="n none">not run</td>`,
		`<p>1 outstanding: pontoon is 2.0 times worse than etcd`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

// A machine that is twice as fast in the second repeat changes no ratio.
func TestRowOfRuns(t *testing.T) {
	run := func(implementation, repeat int, ops float64) Run {
		return Run{Implementation: implementation, Repeat: repeat, Values: map[string]float64{"ops": ops}}
	}
	runs := []Run{
		run(0, 0, 100), run(1, 0, 50), run(0, 1, 200), run(1, 1, 100), run(1, 2, 70), run(0, 2, 140),
		run(2, 0, 1), run(2, 1, 1), {Implementation: 2, Repeat: 2, Failure: "one"}, {Implementation: 2, Repeat: 3, Failure: "two"},
	}
	runs[1].TimedOut, runs[3].TimedOut, runs[0].TimedOut = true, true, true
	want := Row{Name: "r", Cells: []Cell{
		{Runs: 3, Passed: 3, Values: map[string]float64{"ops": 140}, Timeouts: 1, Samples: map[string][]float64{"ops": {100, 200, 140}}},
		{Runs: 3, Passed: 3, Values: map[string]float64{"ops": 70}, Ratios: map[string]float64{"ops": 0.5}, TimedOut: true, Timeouts: 2, Samples: map[string][]float64{"ops": {50, 100, 70}}},
		{Runs: 4, Passed: 2, Values: map[string]float64{"ops": 1}, Ratios: map[string]float64{"ops": 0.0075}, Failure: "one", Samples: map[string][]float64{"ops": {1, 1}}},
		{},
	}}
	if got := NewRow("r", 4, runs); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want\n%+v", got, want)
	}
}

func TestSum(t *testing.T) {
	run := func(implementation int, failure string, rpcs float64) Run {
		return Run{Implementation: implementation, Failure: failure, Values: map[string]float64{"rpcs": rpcs}}
	}
	row := NewRow("sum", 3, Sum([][]Run{
		{run(0, "", 1), run(2, "", 2)},
		{run(0, "", 10), run(2, "", 20)},
		{run(0, "", 100), run(2, "it broke", 200)},
		{run(0, "", 1000)}, // a test that the other one's tree does not have
	}))
	if row.Cells[0].Values["rpcs"] != 11 || row.Cells[2].Values["rpcs"] != 22 || row.Cells[1].Runs != 0 {
		t.Errorf("got %+v, want the sums of the rows that both passed", row)
	}
}

func TestNumber(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 0.0123: "0.012", 0.5: "0.50", 12.34: "12.3", 999.6: "1,000", 1234567: "1,234,567", -1234: "-1,234"} {
		if got := number(x); got != want {
			t.Errorf("number(%v) = %s, want %s", x, got, want)
		}
	}
}
