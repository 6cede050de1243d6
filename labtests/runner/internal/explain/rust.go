package explain

import (
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
)

// ofLibrary matches the name of a Raft that is a shared library. It has no goroutines, locks or channels.
var ofLibrary = regexp.MustCompile(`^(the Rust Raft|the library|TiKV)`)

var (
	sentence = regexp.MustCompile(`[^.?]+[.?]+\s*`)
	onlyGo   = regexp.MustCompile(`(?i)goroutine|\block|unlock|killed\(\)|gob\b|\bnil\b|\bmade with|receiver of applyCh`)
	inRust   = strings.NewReplacer(
		"Does Make start a goroutine that begins an election when no leader has sent anything for a while?",
		"Does tick start an election when its deadline has passed? Take the time from Host::now, because std::time::Instant does not follow the test's clock.",
		"Is the applier woken", "Is Host::apply called", "Does the applier stop", "Do the calls of Host::apply stop",
		"sent on applyCh promptly, without holding the lock", "passed to Host::apply promptly",
		" Make ", " make ", " Make?", " make?", " Start ", " start ", " Start's ", " start's ", " GetState ", " get_state ", "Does Snapshot ", "Does snapshot ",
	)
)

// adaptAdvice rewrites what the findings about a shared library's Raft say to check, in the terms of its interface.
func adaptAdvice(t *trace.Trace, found []Finding) {
	if !slices.ContainsFunc(t.Events[:min(len(t.Events), 100)], func(e trace.Event) bool { return e.Kind == trace.Run && ofLibrary.MatchString(e.Text) }) {
		return
	}
	for i := range found {
		if r := &found[i].Rule; r.Read != finding.PageServices {
			r.Says = inRust.Replace(r.Says)
			r.Check = strings.TrimSpace(sentence.ReplaceAllStringFunc(inRust.Replace(r.Check), func(s string) string {
				if onlyGo.MatchString(s) {
					return ""
				}
				return s
			}))
			if r.Check == "" {
				r.Check = r.Says
			}
		}
	}
}
