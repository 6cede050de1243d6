package tracefile

import (
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
)

func TestRebuiltLogHasNoFalseLastEntry(t *testing.T) {
	for name, c := range map[string]struct{ writes, want string }{
		"make and copy":          {"3 (term 0); 3 (term 2)", "3 (term 2)"},
		"nil pointers at first":  {"3; 3 (term 2)", "3 (term 2)"},
		"one field at a time":    {"1 (index 5, term 0); 1 (index 5, term 2)", "1 (index 5, term 2)"},
		"the old dummy entry":    {"1 (term 1); 1 (term 2)", "1 (term 2)"},
		"placeholder and append": {"1 (term 0); 3 (term 2)", "1; 3 (term 2)"},
		"truncate and append":    {"2 (term 1); 3 (term 2)", "2 (term 1); 3 (term 2)"},
		"the term is lost":       {"1 (term 0); event; 2 (term 2)", "1 (term 0); 2 (term 2)"},
		"saved too early":        {"1 (term 0); event; 1 (term 2)", "1 (term 0); 1 (term 2)"},
	} {
		var lines []trace.Line
		events := 0
		for text := range strings.SplitSeq(c.writes, "; ") {
			if text == "event" {
				events++
				continue
			}
			lines = append(lines, trace.Line{Kind: trace.LineWrite, Field: trace.StateLogLength, Before: events, Text: text})
		}
		var texts []string
		for _, l := range joinLogWrites(lines) {
			texts = append(texts, l.Text)
		}
		if got := strings.Join(texts, "; "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
