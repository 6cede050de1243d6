package tracefile

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// joinLogWrites removes the last entries that a log had only while it was being rebuilt, as between make and copy.
// They would read as a lost term. The steps of one rebuild have no event between them.
func joinLogWrites(lines []trace.Line) []trace.Line {
	kept := lines[:0]
	latest := -1 // the position in kept of the latest write of a log
	for _, l := range lines {
		if !writesLog(l) {
			kept = append(kept, l)
			continue
		}
		if latest >= 0 && step(kept[latest]) == step(l) {
			earlier := &kept[latest]
			if logLength(*earlier) == logLength(l) { // l fills in the last entry
				earlier.Value, earlier.Text = l.Value, l.Text
				continue
			}
			if strings.HasSuffix(earlier.Text, "term 0)") { // a placeholder, to which l appends
				earlier.Text = logLength(*earlier)
			}
		}
		latest = len(kept)
		kept = append(kept, l)
	}
	return slices.Clip(kept)
}

func writesLog(l trace.Line) bool {
	return l.Kind == trace.LineWrite && (l.Field == trace.StateLogLength || l.Field == trace.StateLogIndex)
}

// logLength returns the part of a log's Text before its last entry.
func logLength(l trace.Line) string {
	length, _, _ := strings.Cut(l.Text, " ")
	return length
}

// serverStep identifies what one server does between two events.
type serverStep struct {
	group          uint16
	server, before int
}

func step(l trace.Line) serverStep { return serverStep{l.Group, l.Server, l.Before} }
