package source

import (
	"testing"

	"pontoon.dev/go-shim/trace"
)

// labrun check runs several clusters in one process, so the only group of a trace can have any number.
func TestSubjectNamesTheGroupOnlyIfThereAreSeveral(t *testing.T) {
	run := &trace.Trace{Events: []trace.Event{{Kind: trace.Group, Group: 4}}}
	line := &trace.Line{Server: 1, Group: 4}
	if got := subject(run, line); got != "server 1" {
		t.Errorf("with one group: %q", got)
	}
	run.Events = append(run.Events, trace.Event{Kind: trace.Group, Group: 5})
	if got := subject(run, line); got != "server 1 of group 4" {
		t.Errorf("with two groups: %q", got)
	}
}
