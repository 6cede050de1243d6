package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/hints"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/source"
)

// ofLibrary matches the name of a Raft that is a shared library. It has no goroutines, locks or channels.
var ofLibrary = regexp.MustCompile(`^(the Rust Raft|the library|TiKV)`)

var (
	sentence      = regexp.MustCompile(`.+?([.?]\s+|$)`)
	aboutRestart  = regexp.MustCompile(`restore|readPersist|Does Make (read|set)|survive a restart`)
	aboutSnapshot = regexp.MustCompile(`(?i)snapshot|lastIncluded`)
	aboutGroups   = regexp.MustCompile(`\bshards?\b|\bgroup\b`)
	onlyGo        = regexp.MustCompile(`(?i)goroutine|\block|unlock|killed\(\)|gob\b|\bnil\b|\bmade with|receiver of applyCh`)
	inRust        = strings.NewReplacer(
		"Does Make start a goroutine that begins an election when no leader has sent anything for a while?",
		"Does tick start an election when its deadline has passed? Take the time from Host::now, because std::time::Instant does not follow the test's clock.",
		"Is the applier woken", "Is Host::apply called", "Does the applier stop", "Do the calls of Host::apply stop",
		"sent on applyCh promptly, without holding the lock", "passed to Host::apply promptly",
		" Make ", " make ", " Make?", " make?", " Start ", " start ", " Start's ", " start's ", " GetState ", " get_state ", "Does Snapshot ", "Does snapshot ",
	)
)

// neverFall leaves out commitIndex and matchIndex, which many Rafts lower without harm. The hints that need them check them.
var neverFall = []trace.StateField{trace.StateTerm, trace.StateSnapshot, trace.StateApplied}

// answer adds to a finding the restarts and the falling variables of its servers, and removes the questions about
// things that did not happen in the run.
func answer(r model.Run, f *Finding) {
	r.Group = f.Group
	at, raft, restarted := f.At, f.Rule.Read != finding.PageServices && !(f.Fatal && r.PanicInService()), false
	if r.Failed() && f.Suspicion {
		at = r.FailedAt // an observation holds until then
	}
	for _, id := range f.Servers {
		started, restart := r.Recorded.Started(f.Group, id, at+1)
		restarted = restarted || restart
		if lost := lostInRestart(&r, id, started); restart && raft && lost != "" && !strings.Contains(f.Because, "After its restart") {
			f.Because += fmt.Sprintf(" After its restart at %s, server %d had %s.", r.When(started), id, lost)
			if !aboutRestart.MatchString(f.Rule.Check) {
				f.Rule.Check = "Is that persisted after every change, and restored in Make? " + f.Rule.Check
			}
		} else if restart && id == decode.Owner(r.EventAt(f.At).Event) && !strings.Contains(f.Because, "start") {
			f.Because += fmt.Sprintf(" Server %d had restarted at %s.", id, r.When(started))
		}
		for _, field := range source.Fields(f.Rule) {
			if fact, check := hints.Fall(&r, r.Value(id, field, at), at); raft && fact != "" && slices.Contains(neverFall, field) && !strings.Contains(f.Because, " fell from ") {
				f.Because += fact
				if !f.Fatal { // a fall does not show why the process ended
					f.Rule.Check = check
				}
			}
		}
	}
	library := raft && slices.ContainsFunc(r.Events[:min(len(r.Events), 100)], func(e trace.Event) bool { return e.Kind == trace.Run && ofLibrary.MatchString(e.Text) })
	if library {
		f.Rule.Says, f.Rule.Check = inRust.Replace(f.Rule.Says), inRust.Replace(f.Rule.Check)
	}
	snapshots := r.HiddenSnapshots || f.Rule.Read == finding.PageSnapshots || r.Compacted(r.End)
	sharded := slices.ContainsFunc(r.Events, func(e trace.Event) bool { return e.Kind == trace.Group })
	open := slices.DeleteFunc(sentence.FindAllString(f.Rule.Check, -1), func(s string) bool {
		return library && onlyGo.MatchString(s) || raft && !restarted && aboutRestart.MatchString(s) || raft && !snapshots && aboutSnapshot.MatchString(s) || !sharded && aboutGroups.MatchString(s)
	})
	if f.Rule.Check = strings.TrimSpace(strings.Join(open, "")); f.Rule.Check == "" {
		f.Rule.Check = f.Rule.Says
	}
}

// lostInRestart compares a server's persistent variables before a restart with those at its first call after it.
func lostInRestart(r *model.Run, id, started int) string {
	var lost []string
	calls := []trace.Kind{trace.Send, trace.Handle, trace.State, trace.Propose, trace.Kill}
	for e := range r.After(max(started, r.Begin)) {
		if decode.Owner(e.Event) != id || e.Group != r.Group || e.At == r.EventAt(max(started, 0)).At && e.Kind != trace.Handle || !slices.Contains(calls, e.Kind) {
			continue
		}
		for _, field := range []trace.StateField{trace.StateTerm, trace.StateVote, trace.StateLogLength, trace.StateSnapshot} {
			if was, is := r.Value(id, field, started), r.Value(id, field, e.Pos); was.AtLeast(0) && is.Below(uint64(was.Value)) && (field != trace.StateVote || is.Value < 0) {
				lost = append(lost, fmt.Sprintf("%s = %s instead of %s", is.Name, is.Text, was.Text))
			}
		}
		break
	}
	return strings.Join(lost, ", and ")
}
