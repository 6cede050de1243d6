package benchreport

import (
	"strings"
	"testing"
)

func TestSlowRaftGetsAdviceOrTheTextbookResult(t *testing.T) {
	const polls, textbook = "polling loop", "For comparison, the textbook Raft, which is written in the usual student style, took "
	for name, c := range map[string]struct {
		pontoon, mine, cpu, textbook float64 // in ms; 0 is not measured
		want                         string
	}{
		"polls every 10 ms":           {0.1, 10.2, 1.5, 1, "A command takes 10 ms, but only 1.5 ms of CPU time"},
		"polls every 20 ms":           {0.1, 20.3, 6, 0, polls},
		"polls, and is alone":         {0, 10.2, 1.5, 0, polls},
		"computes":                    {0.1, 10, 9, 1.2, textbook + "1.2 ms for a command."},
		"computes, without textbook":  {0.1, 10, 9, 0, ""},
		"is idle for a moment":        {0.1, 3, 0.5, 2.5, textbook + "2.5 ms"},
		"all wait for a slow network": {10, 11, 1, 10.5, ""},
		"the machine is busy":         {0.1, 8, 1, 7, textbook + "7.0 ms"},
		"is fast":                     {0.1, 0.15, 0.2, 1, ""},
	} {
		var runs []Run
		for i, latency := range []float64{c.pontoon, c.mine, c.textbook} {
			if latency > 0 {
				runs = append(runs, Run{Implementation: i, Values: map[string]float64{MedianLatency.Key: latency, CPU.Key: 1000 * c.cpu}})
			}
		}
		d := documentOf()
		d.Implementations = append(d.Implementations, Implementation{Name: "textbook"})
		d.Sections[0].Rows[0] = NewRow("seq/3", 3, runs)
		if got := d.slownessRemark(1); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWaitingForTheCPUIsNotPolling(t *testing.T) {
	for others, wantsAdvice := range map[float64]bool{0: true, 0.8: true, 0.9: false} {
		d := documentOf()
		d.Others, d.CPUs = others, 2
		d.Sections[0].Rows[0] = NewRow("seq/3", 2, []Run{{Implementation: 1, Values: map[string]float64{MedianLatency.Key: 31, CPU.Key: 6000}}})
		if got := d.slownessRemark(1); strings.Contains(got, "polling loop") != wantsAdvice {
			t.Errorf("with a share of %v for others: %q", others, got)
		}
	}
}

func TestTextbookResultCoversEqualWork(t *testing.T) {
	d := documentOf()
	d.Implementations = append(d.Implementations, Implementation{Name: "textbook"})
	d.Sections[0].Rows[0] = NewRow("seq/3", 3, []Run{pacedRun(0, 0, 2000, 0.1), pacedRun(1, 0, 99, 3), pacedRun(2, 0, 1500, 2)})
	if text := summaryOf(d); !strings.Contains(text, "took 2.0 ms for a command (first 90 commands), and timed out too.") {
		t.Error(text)
	}
}
