package benchreport

import (
	"html"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pacedRun is a run whose first n commands took firstMS each, and the later ones ten times as long.
func pacedRun(implementation, repeat, finished int, firstMS float64) Run {
	values := func(ms float64) map[string]float64 {
		return map[string]float64{Throughput.Key: 1000 / ms, MedianLatency.Key: ms, RPCs.Key: float64(2 + 2*implementation)}
	}
	run := Run{Implementation: implementation, Repeat: repeat, TimedOut: finished < 2000, Prefixes: map[int]map[string]float64{}}
	for _, n := range []int{10, 90, 1000, 2000} {
		if n > finished {
			break
		}
		run.Values = values(firstMS)
		if n > 90 {
			run.Values = values(10 * firstMS)
		}
		run.Prefixes[n] = run.Values
	}
	return run
}

func documentOf(runs ...Run) *Document {
	return &Document{
		Format: Format, Yours: []int{1}, Implementations: []Implementation{{Name: "pontoon"}, {Name: "/home/me/6.5840"}},
		Sections: []Section{{Figures: []Figure{Throughput, MedianLatency}, Rows: []Row{NewRow("seq/3", 2, runs)}}},
	}
}

func TestRatiosCompareEqualWork(t *testing.T) {
	for name, c := range map[string]struct {
		runs []Run
		want string
	}{
		"the other timed out": {
			[]Run{pacedRun(0, 0, 2000, 1), pacedRun(0, 1, 2000, 1), pacedRun(1, 0, 99, 100)},
			"seq/3: yours is 100 times slower than pontoon (one run).",
		},
		"both timed out":      {[]Run{pacedRun(0, 0, 1500, 1), pacedRun(1, 0, 12, 4)}, "first 10 ops/s p50 ms yours TO 250 4 pontoon 4.0× faster TO 1,000 1 "},
		"the first timed out": {[]Run{pacedRun(0, 0, 95, 3), pacedRun(1, 0, 2000, 1)}, "first 90 ops/s p50 ms yours 1,000 1 pontoon 3.0× slower TO 333 3 "},
		"one repeat timed out": {
			[]Run{pacedRun(0, 0, 2000, 1), pacedRun(0, 1, 2000, 1), pacedRun(1, 0, 2000, 1), pacedRun(1, 1, 1999, 1)},
			"first 1,000 ops/s p50 ms yours TO 100 10 pontoon tied 100= 10= ",
		},
		"none timed out":   {[]Run{pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 2000, 2)}, "pontoon 2.0× faster 100 "},
		"nothing finished": {[]Run{pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 0, 1)}, "seq/3: yours timed out."},
		"a run failed":     {[]Run{pacedRun(0, 0, 2000, 1), {Implementation: 1, Failure: "panic"}}, "seq/3: yours failed."},
	} {
		file := filepath.Join(t.TempDir(), "results.json")
		if err := documentOf(c.runs...).Write(file); err != nil {
			t.Fatal(err)
		}
		d, err := Read(file)
		if err != nil {
			t.Fatal(err)
		}
		if text := summaryOf(d); !strings.Contains(text, c.want) {
			t.Errorf("%s: %q is missing in: %s", name, c.want, text)
		}
	}
}

func TestAnswerBlamesHeartbeatsOnlyIfTheLatencyFits(t *testing.T) {
	for latency, want := range map[float64]string{
		20: "", 70: "about its heartbeat interval of 100 ms", 104: "about its heartbeat", 201: "about twice its heartbeat", 500: "",
	} {
		slow := pacedRun(1, 0, 10, latency)
		slow.Values[heartbeatKey] = 100
		text := summaryOf(documentOf(pacedRun(0, 0, 2000, 1), slow))
		if !strings.Contains(text, want) || strings.Contains(text, "commits and applies it, without waiting for the next tick. See slow-replication in: labrun guide") != (want != "") {
			t.Errorf("%v ms: want %q in: %s", latency, want, text)
		}
	}
}

func TestAnswerBeginsWithTheBuildError(t *testing.T) {
	d := documentOf(pacedRun(0, 0, 2000, 1))
	d.Implementations[1].Failure = "/lab/raft.go:7:2: undefined: x"
	if text := summaryOf(d); !strings.HasPrefix(text, "yours does not build: /lab/raft.go:7:2: undefined: x") {
		t.Error(text)
	}
}

func TestRatioAcrossTwoNetworksIsMarked(t *testing.T) {
	d := documentOf(pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 2000, 2))
	d.Moved = []int{0}
	for _, want := range []string{"2.0 times slower than pontoon † (one run).", "2.0× faster †", "†: on another network"} {
		if text := summaryOf(d); !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}

// slowOfThree has a user's Raft and a third one that time out after different numbers of commands.
func slowOfThree() *Document {
	runs := []Run{pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 99, 100), pacedRun(2, 0, 1500, 4)}
	runs[1].Values = map[string]float64{Throughput.Key: 9, MedianLatency.Key: 100, PeakMemory.Key: 12, heartbeatKey: 100}
	d := documentOf()
	d.Implementations = append(d.Implementations, Implementation{Name: "etcd"})
	d.Sections = []Section{{Figures: []Figure{Throughput, PeakMemory}, Rows: []Row{NewRow("seq/3", 3, runs)}}}
	return d
}

var markup = regexp.MustCompile(`(?s)<head>.*</head>|<[^>]*>`)

// pageText returns the words of a document's page.
func pageText(t *testing.T, d *Document) string {
	return strings.Join(strings.Fields(html.UnescapeString(markup.ReplaceAllString(reports(t, d)["html"], " "))), " ")
}

func TestPageBeginsWithTheAnswerOfTheScreen(t *testing.T) {
	d := slowOfThree()
	lines := linesOf(d)
	answer := strings.Join(strings.Fields(strings.Join(lines[:slices.Index(lines, "")], " ")), " ")
	if !strings.Contains(answer, "yours is 25 to 100 times slower") || !strings.Contains(answer, "waits for a timer") {
		t.Fatalf("the screen says: %s", answer)
	}
	if page := pageText(t, d); !strings.HasPrefix(page, "Rafts compared "+answer+" Details ") {
		t.Errorf("the page does not begin with %q: %s", answer, page)
	}
	if d.Implementations[1].Name == YourName || d.Sections[0].Rows[0].Cells[1].Values[Throughput.Key] != 9 {
		t.Errorf("the reports have changed the document: %+v", d)
	}
}

func TestRatiosFollowFromTheValuesBesideThem(t *testing.T) {
	d := slowOfThree()
	for report, want := range map[string]string{
		summaryOf(d):          "against yours, first 90 ops/s yours TO 10 pontoon 100× faster 1,000 etcd 25× faster TO 250 ",
		pageText(t, d):        "yours pontoon etcd seq/3, first 90 TO 10 1,000 100.00× TO 250 25.00×",
		reports(t, d)["text"]: "seq/3, first 90 pontoon 1 1,000 100.00× /home/me/6.5840 1 TO 10 etcd 1 TO 250 25.00× ",
	} {
		if !strings.Contains(report, want) || strings.Contains(report, "MB") {
			t.Errorf("want %q, and no column for memory, in: %s", want, report)
		}
	}
}

// A student's Raft has no transport of its own, so some rows of labrun bench are without it.
func TestRowWithoutYoursHasRatiosToTheFirst(t *testing.T) {
	d := documentOf()
	d.Implementations = append(d.Implementations, Implementation{Name: "etcd"})
	d.Sections[0].Rows = []Row{NewRow("direct64/3", 3, []Run{pacedRun(0, 0, 2000, 1), pacedRun(2, 0, 2000, 4)})}
	var text strings.Builder
	d.Text(&text)
	for name, report := range map[string]string{"text": text.String(), "page": pageText(t, d)} {
		if !strings.Contains(report, "0.25×") || !strings.Contains(report, "In a row without it, the divisor is the value of pontoon.") {
			t.Errorf("%s:\n%.1500s", name, report)
		}
	}
}
