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
	"pontoon.dev/labrun/internal/explain/rules"
	"pontoon.dev/labrun/internal/explain/source"
)

// addHistory adds to a finding the restarts of its servers, and their variables that fell.
func addHistory(r model.Run, f *Finding) {
	r.Group = f.Group
	until := f.At
	if r.Failed() && f.Suspicion {
		until = r.FailedAt // an observation holds until then
	}
	ofRaft := f.Rule.Read != finding.PageServices && !(f.Fatal && r.PanicInService())
	for _, id := range f.Servers {
		if started, restart := r.Recorded.Started(f.Group, id, until+1); restart && restartMatters(f, started) {
			f.Because += describeRestart(&r, f, id, started, ofRaft)
		}
		if ofRaft && !strings.Contains(f.Because, " fell from ") {
			f.Because += describeFall(&r, f.Rule, id, until)
		}
	}
	if ofRaft && isLibrary(&r) {
		f.Rule.Says = inRust.Replace(f.Rule.Says)
	}
}

// restartMatters is false for a restart before both votes of a server that voted twice.
func restartMatters(f *Finding, started int) bool {
	return !f.Rule.Is(rules.OneVote) || slices.ContainsFunc(f.Evidence, func(at int) bool { return at < started })
}

// describeRestart returns "" if the finding already mentions the restart.
func describeRestart(r *model.Run, f *Finding, id, started int, ofRaft bool) string {
	switch lost := lostInRestart(r, id, started, f.At); {
	case ofRaft && lost != "" && !strings.Contains(f.Because, "After its restart"):
		return fmt.Sprintf(" After its restart at %s, server %d had %s.", r.When(started), id, lost)
	case id != decode.Owner(r.EventAt(f.At).Event) || strings.Contains(f.Because, "start"):
		return ""
	case started > f.At:
		return fmt.Sprintf(" Server %d restarted later, at %s.", id, r.When(started))
	}
	return fmt.Sprintf(" Server %d had restarted at %s.", id, r.When(started))
}

// neverFall leaves out commitIndex and matchIndex, which many Rafts lower without harm.
// The hints that need them check them.
var neverFall = []trace.StateField{trace.StateTerm, trace.StateSnapshot, trace.StateApplied}

// describeFall describes a decrease of one of the variables that a rule is about, or returns "".
func describeFall(r *model.Run, rule Rule, id, at int) string {
	for _, field := range source.Fields(rule) {
		if fact := hints.Fall(r, r.Value(id, field, at), at); fact != "" && slices.Contains(neverFall, field) {
			return fact
		}
	}
	return ""
}

var persistent = []trace.StateField{trace.StateTerm, trace.StateVote, trace.StateLogLength, trace.StateSnapshot}

// lostInRestart compares a server's persistent variables before a restart with those at its first call after it.
// It leaves out the vote of a term that the server had left before the event at a position.
func lostInRestart(r *model.Run, id, started, at int) string {
	first, called := firstCall(r, id, started)
	if !called {
		return ""
	}
	term := r.Value(id, trace.StateTerm, started)
	leftTerm := term.AtLeast(0) && r.Value(id, trace.StateTerm, at).AtLeast(uint64(term.Value)+1)
	var lost []string
	for _, field := range persistent {
		was, is := r.Value(id, field, started), r.Value(id, field, first)
		lower := was.AtLeast(0) && is.Below(uint64(was.Value))
		if field == trace.StateVote {
			lower = lower && is.Value < 0 && !leftTerm
		}
		if lower {
			lost = append(lost, fmt.Sprintf("%s = %s instead of %s", is.Name, is.Text, was.Text))
		}
	}
	return strings.Join(lost, ", and ")
}

// firstCall returns the position of a server's first event by which its Make has certainly read the saved state.
func firstCall(r *model.Run, id, started int) (at int, found bool) {
	for e := range r.After(max(started, r.Begin)) {
		if decode.Owner(e.Event) != id || e.Group != r.Group {
			continue
		}
		switch e.Kind {
		case trace.Handle:
			return e.Pos, true
		case trace.Send, trace.State, trace.Propose, trace.Kill:
			if r.Elapsed(started, e) != 0 {
				return e.Pos, true
			}
		}
	}
	return 0, false
}

var (
	ofLibrary = regexp.MustCompile(`^(the Rust Raft|the library|TiKV)`)
	inRust    = strings.NewReplacer(
		"sent on applyCh promptly, without holding the lock", "passed to Host::apply promptly",
		" Start ", " start ", " GetState ", " get_state ",
	)
)

// isLibrary reports whether the Raft is a shared library, which has no goroutines, locks or channels.
func isLibrary(r *model.Run) bool {
	return slices.ContainsFunc(r.Events[:min(len(r.Events), 100)], func(e trace.Event) bool {
		return e.Kind == trace.Run && ofLibrary.MatchString(e.Text)
	})
}
