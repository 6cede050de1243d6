package timeline

import (
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// Limits of a page's prints. The last ones are kept, because they lead to the failure.
const (
	maxPrints     = 50_000
	maxPrintBytes = 500
)

// printLog is the test's output. All groups of servers share it.
type printLog struct {
	At      []int64  `json:"at"` // in microseconds
	Text    []string `json:"text"`
	Omitted int      `json:"omitted"` // earlier lines
}

// newPrintLog joins the writes that make up one line.
func newPrintLog(prints []trace.Print) printLog {
	var log printLog
	marks := strings.NewReplacer("\x0e", "", "\x0f", "") // of the testing package
	open := false
	for _, p := range prints {
		for line := range strings.Lines(marks.Replace(p.Text)) {
			if !open {
				log.At, log.Text = append(log.At, p.At.Microseconds()), append(log.Text, "")
			}
			text, ended := strings.CutSuffix(line, "\n")
			last := &log.Text[len(log.Text)-1]
			if room := maxPrintBytes - len(*last); len(text) <= room {
				*last += text
			} else if room >= 0 {
				*last += text[:room] + "…"
			}
			open = !ended
		}
	}
	log.Omitted = max(0, len(log.At)-maxPrints)
	log.At, log.Text = slices.Delete(log.At, 0, log.Omitted), slices.Delete(log.Text, 0, log.Omitted)
	return log
}
