package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/timeline"
	"pontoon.dev/labrun/internal/timeline/recording"
)

// recorded is the input of a timeline page. Its methods that return a variant leave it unchanged.
type recorded struct {
	trace.Trace
	findings []explain.Finding
	title    string
}

func load(t *testing.T, name string) *recorded {
	t.Helper()
	run, findings := recording.Load(t, name)
	return &recorded{*run, findings, name}
}

func (r recorded) page(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	if err := timeline.Write(&b, &r.Trace, r.findings, r.title); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// last returns the last event that matches.
func (r recorded) last(matches func(trace.Event) bool) trace.Event {
	for _, e := range slices.Backward(r.Events) {
		if matches(e) {
			return e
		}
	}
	panic("the recording " + r.title + " lacks an event that a check needs")
}

func milliseconds(e trace.Event) float64 { return float64(e.At.Microseconds()) / 1000 }

// around is a view of span milliseconds with an event in the middle.
func around(e trace.Event, span int) view {
	return view{hash: fmt.Sprintf("#t=%v&span=%d", milliseconds(e), span)}
}

// withoutLines drops the values that labrun read from the Raft's fields, as in a run without a seed.
func (r recorded) withoutLines() *recorded {
	r.Lines = nil
	return &r
}

// withCommands replaces the title and every command by text.
func (r recorded) withCommands(text string) *recorded {
	r.Events, r.title = slices.Clone(r.Events), text
	for i, e := range r.Events {
		if e.Kind == trace.Propose || e.Kind == trace.Receive {
			r.Events[i].Text = text
		}
	}
	return &r
}

// failing adds a failure of the test at the end.
func (r recorded) failing() *recorded {
	r.Events = append(slices.Clip(r.Events), trace.Event{At: r.Events[len(r.Events)-1].At, Kind: trace.Failure, Server: trace.None, Peer: trace.None})
	return &r
}

func (r recorded) without(matches func(trace.Event) bool) *recorded {
	return &recorded{Events: slices.DeleteFunc(slices.Clone(r.Events), matches)}
}

func (r recorded) withoutClients() *recorded {
	return r.without(func(e trace.Event) bool { return e.Message != nil && e.Server == trace.None })
}

func (r recorded) firstServers(n int) *recorded {
	return r.without(func(e trace.Event) bool { return e.Server >= n || e.Peer >= n || e.Kind == trace.Run })
}

// repeated is the run n times in a row. A recording of that length would be too large to commit.
func (r recorded) repeated(n int) *recorded {
	events, length := slices.Clone(r.Events), r.Events[len(r.Events)-1].At
	for i := range (n - 1) * len(r.Events) {
		e := events[i]
		if e.At += length; e.Message != nil {
			m := *e.Message
			m.ID, e.Message = m.ID+uint64(len(r.Events)), &m
		}
		events = append(events, e)
	}
	return &recorded{Events: events}
}
