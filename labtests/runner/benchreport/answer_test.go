package benchreport

import (
	"path/filepath"
	"strings"
	"testing"
)

// pacedRun is a run whose first n commands took firstMS each, and the later ones ten times as long.
func pacedRun(implementation, repeat, finished int, firstMS float64) Run {
	values := func(ms float64) map[string]float64 {
		return map[string]float64{Throughput.Key: 1000 / ms, MedianLatency.Key: ms, rpcsKey: float64(2 + 2*implementation)}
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
		Format: Format, Yours: []int{1}, Implementations: []Implementation{{Name: "pontoon"}, {Name: "mine"}},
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
			"100.00× mine (first 90 commands, one run) Your Raft (mine): Latency: 100 ms for a command; pontoon is 100 times as fast (first 90 commands). " +
				"Throughput with one client: 10 commands a second; pontoon is 100 times as fast (first 90 commands). " +
				"RPCs: 4 for a command; yours sends 2.0 times as many as pontoon (first 90 commands).",
		},
		"both timed out":      {[]Run{pacedRun(0, 0, 1500, 1), pacedRun(1, 0, 12, 4)}, "4.00× mine (first 10 commands, one run)"},
		"the first timed out": {[]Run{pacedRun(0, 0, 95, 3), pacedRun(1, 0, 2000, 1)}, "pontoon takes 3.0 times as long"},
		"one repeat timed out": {
			[]Run{pacedRun(0, 0, 2000, 1), pacedRun(0, 1, 2000, 1), pacedRun(1, 0, 2000, 1), pacedRun(1, 1, 1999, 1)},
			"1.00× mine (first 1,000 commands, tie) Your Raft (mine): Latency: 10 ms for a command; pontoon is about as fast (",
		},
		"none timed out":   {[]Run{pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 2000, 2)}, "2.00× mine (one run)"},
		"nothing finished": {[]Run{pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 0, 1)}, "mine timed out Your Raft (mine): Latency: it finished no command in time."},
		"a run failed":     {[]Run{pacedRun(0, 0, 2000, 1), {Implementation: 1, Failure: "panic"}}, "Latency: no result, because seq/3 failed"},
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

func TestAnswerEndsWithTheBuildError(t *testing.T) {
	d := documentOf(pacedRun(0, 0, 2000, 1))
	d.Implementations[1].Failure = "/lab/raft.go:7:2: undefined: x"
	if text := summaryOf(d); !strings.HasSuffix(text, "Your Raft (mine) does not build: /lab/raft.go:7:2: undefined: x") {
		t.Error(text)
	}
}

func TestRatioAcrossTwoNetworksIsMarked(t *testing.T) {
	d := documentOf(pacedRun(0, 0, 2000, 1), pacedRun(1, 0, 2000, 2))
	d.Moved = []int{0}
	for _, want := range []string{"2.00× mine (one run, on another network)", "pontoon is 2.0 times as fast (on another network)."} {
		if text := summaryOf(d); !strings.Contains(text, want) {
			t.Errorf("%q is missing in: %s", want, text)
		}
	}
}
