package trace

import (
	"slices"
	"strings"
)

// joinLogWrites removes the last entries that a log had only while it was being rebuilt, as between make and copy.
// They would read as a lost term. The steps of one rebuild have no event between them.
func joinLogWrites(lines []Line) []Line {
	kept := lines[:0]
	latest := -1 // the position in kept of the latest write of a log
	for _, l := range lines {
		if !l.writesLog() {
			kept = append(kept, l)
			continue
		}
		if latest >= 0 && kept[latest].step() == l.step() {
			earlier := &kept[latest]
			if earlier.logLength() == l.logLength() { // l fills in the last entry
				earlier.Value, earlier.Text = l.Value, l.Text
				continue
			}
			if strings.HasSuffix(earlier.Text, "term 0)") { // a placeholder, to which l appends
				earlier.Text = earlier.logLength()
			}
		}
		latest = len(kept)
		kept = append(kept, l)
	}
	return slices.Clip(kept)
}

func (l *Line) writesLog() bool {
	return l.Kind == LineWrite && (l.Field == StateLogLength || l.Field == StateLogIndex)
}

// logLength returns the part of a log's Text before its last entry.
func (l *Line) logLength() string {
	length, _, _ := strings.Cut(l.Text, " ")
	return length
}

// serverStep identifies what one server does between two events.
type serverStep struct {
	group          uint16
	server, before int
}

func (l *Line) step() serverStep { return serverStep{l.Group, l.Server, l.Before} }
