package source

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// maxMisuses limits the complaints that are shown.
const maxMisuses = 4

// Misuses lists the complaints of labgob and gob, each once.
func Misuses(t *trace.Trace) finding.Section {
	section := finding.Section{Title: "labgob or gob complained:"}
	var seen []string
	for _, l := range t.Lines {
		if l.Kind != trace.LineMisuse || len(seen) == maxMisuses || slices.Contains(seen, l.Text) {
			continue
		}
		row := fmt.Sprintf("%s: %q", phrase.Clock(l.At), l.Text)
		if l.Stack != "" {
			row += ", at " + l.Stack
		} else if i := slices.IndexFunc(t.Lines, func(call trace.Line) bool { return call.Kind == trace.LineCall && call.Call == l.Call }); l.Call != 0 && i >= 0 {
			row += ", about the RPC that is called at " + t.Lines[i].Stack
		}
		seen, section.Lines = append(seen, l.Text), append(section.Lines, row)
	}
	return section
}

// LongestHold describes the longest hold that kept others waiting for over a second, and then ended.
func LongestHold(t *trace.Trace) finding.Section {
	ended := slices.DeleteFunc(holds(t, failedAt(t)), func(h *hold) bool { return h.released == nil })
	if len(ended) == 0 {
		return finding.Section{}
	}
	h := slices.MaxFunc(ended, func(a, b *hold) int { return cmp.Compare(a.released.Age, b.released.Age) })
	return finding.Section{Title: fmt.Sprintf("A lock was held for %v:",
		h.released.Age.Round(time.Millisecond)), Lines: h.describe(t)}
}

var delayPrint = regexp.MustCompile(`^labrun delays a goroutine for up to (\S+) `)

// Delay describes the longest of labrun's delays that reach into the second before an event, or returns "".
// It names no line, because only an experiment can show that a delay mattered.
func Delay(t *trace.Trace, at int) (text string) {
	longest, until := time.Duration(0), t.Events[at].At
	for _, p := range t.Prints {
		if m := delayPrint.FindStringSubmatch(p.Text); m != nil && p.At <= until {
			if d, _ := time.ParseDuration(m[1]); d > longest && p.At+d >= until-model.MaxStall {
				longest = d
				text = fmt.Sprintf("From %s on, labrun delayed a goroutine for up to %v, as a busy machine may.",
					phrase.Clock(p.At), d)
			}
		}
	}
	return text
}

// DeliveredAt returns a clause with the line that sent the delivery at a position on applyCh, or "".
func DeliveredAt(t *trace.Trace, at int) string {
	for i := range t.Lines {
		if l := &t.Lines[i]; l.Kind == trace.LineDelivery && l.Before == at && l.Stack != "" {
			return ", at " + phrase.Place(l.Stack)
		}
	}
	return ""
}
