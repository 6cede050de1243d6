package seeds

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/virtual"
)

// Once runs a test once, with settings added to its environment.
type Once = func(ctx context.Context, test string, settings ...string) virtual.Outcome

// maxCompared bounds the memory of a comparison.
const maxCompared = 1_000_000

// Twice returns a Once that runs the test a second time, recording below work, and reports
// the first difference in the outcome's Diverged. The settings must name a trace directory.
func Twice(once Once, work string) Once {
	return func(ctx context.Context, test string, settings ...string) virtual.Outcome {
		first := once(ctx, test, settings...)
		if first.Verdict == virtual.Stopped || first.Obstacle != "" || first.Late {
			return first
		}
		dir, err := os.MkdirTemp(work, "second-")
		if err != nil {
			first.Diverged = fmt.Sprintf("the second run cannot be recorded: %v", err)
			return first
		}
		defer os.RemoveAll(dir)
		// Other collections move addresses, finalizers and preemptions.
		second := once(ctx, test, append(slices.Clone(settings), trace.DirEnv+"="+dir, "GOGC=40")...)
		if second.Verdict == virtual.Stopped {
			return second
		}
		first.Diverged = compareFiles(TraceDir(settings), dir)
		if first.Diverged == "" && (first.Verdict != second.Verdict || first.Ended && first.Clock != second.Clock) {
			first.Diverged = fmt.Sprintf("the first run ended with %s after %v, the second with %s after %v", first.How(), first.Clock, second.How(), second.Clock)
		}
		return first
	}
}

// TraceDir returns the directory in which a run with these settings records its trace, or "".
func TraceDir(settings []string) string {
	for _, setting := range settings {
		if dir, found := strings.CutPrefix(setting, trace.DirEnv+"="); found {
			return dir
		}
	}
	return ""
}

func compareFiles(first, second string) string {
	var traces [2]*trace.Trace
	for i, path := range []string{first, second} {
		var err error
		if traces[i], _, err = trace.ReadFirst(path, maxCompared); err != nil {
			return fmt.Sprintf("the runs cannot be compared: %v", err)
		}
	}
	return Difference(traces[0], traces[1])
}

// Difference describes the first event in which two traces differ, or returns "". It ignores prints.
func Difference(first, second *trace.Trace) string {
	a, b := first.Events, second.Events
	i := 0
	for i < len(a) && i < len(b) && reflect.DeepEqual(&a[i], &b[i]) {
		i++
	}
	if i == len(a) && i == len(b) {
		return ""
	}
	text := fmt.Sprintf("the traces differ at event %d", i+1)
	if i > 0 {
		text += "\nlast in both: " + describe(a, i-1)
	}
	return text + "\nfirst run:    " + describe(a, i) + "\nsecond run:   " + describe(b, i)
}

func describe(events []trace.Event, i int) string {
	if i == len(events) {
		return "the end of the trace"
	}
	e := events[i]
	text := fmt.Sprintf("%.9f s %v, server %d, peer %d", e.At.Seconds(), e.Kind, e.Server, e.Peer) + fields(e, "At", "Kind", "Server", "Peer", "Message")
	if e.Message != nil {
		text += fields(*e.Message, "Type", "Known")
	}
	return text
}

// fields lists the fields of a struct that are not zero.
func fields(value any, except ...string) string {
	v, text := reflect.ValueOf(value), ""
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; !v.Field(i).IsZero() && !slices.Contains(except, name) {
			text += fmt.Sprintf(", %s %v", name, v.Field(i))
		}
	}
	return text
}
