package service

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

// stuckHandler finds a caller that waits for a handler although the handler's index was applied long ago.
func (t *test) stuckHandler() *finding.Finding {
	last := map[string]*request{} // a caller that has sent its request again is not waiting for this handler
	for _, k := range t.requests {
		last[k.text] = k
	}
	for _, k := range t.requests {
		if k.handled == 0 || k.replied > 0 || k.returned > 0 || last[k.text] != k {
			continue
		}
		var start, applied, earlier model.Step
		for e := range t.between(t.Begin, t.FailedAt) {
			switch {
			case (member{e.Group, e.Server}) != k.member:
			case e.Kind == trace.Kill && e.Pos > k.handled && t.BeforeFailure(e.Pos) > 0:
				applied, start = model.Step{}, e // no index matches a Kill
			case e.Kind == trace.Propose && e.Flag && e.Pos > k.handled && start.Event == nil && carries(e.Text, k.text):
				start = e
			case e.Kind != trace.Receive || e.Flag:
			case start.Event != nil && e.Index == start.Index:
				applied = e
			case applied.Event == nil && carries(e.Text, k.text):
				earlier = e
			}
		}
		if applied.Event == nil || t.BeforeFailure(applied.Pos) < model.TestWait {
			continue
		}
		f := &finding.Finding{Rule: handlerStuck, At: applied.Pos, Servers: []int{k.server}, Group: k.group, Context: []int{k.sent, start.Pos}, Suspicion: true}
		f.Because = fmt.Sprintf("On %s, %s began, and Start returned index %d for a matching command. That index was applied at %s, but the handler had not replied %v later.",
			t.name(k.member), k.method, start.Index, t.When(applied.Pos), t.BeforeFailure(applied.Pos).Round(time.Second))
		if applied.Text != start.Text {
			f.Because += " Another command took that index."
		} else if earlier.Event != nil {
			f.Because += fmt.Sprintf(" A matching command was already applied at index %d.", earlier.Index)
		}
		if at, state, found := t.Output.BlockedHandler(k.method); found {
			f.Because += fmt.Sprintf(" The handler waits at %s (%s).", at.Place, state)
		}
		return f
	}
	return nil
}

var (
	rejection = regexp.MustCompile(`:Err|(?i:(success|ok):false|WrongLeader:true)`)
	// leaderless matches the replies of a group without a leader, which findings about Raft explain better.
	leaderless = regexp.MustCompile(`(?i)(WrongLeader|Not_?Leader|Time_?Out)\w*($|[ }]|:true)`)
)

// retries are the copies of one request since it last succeeded.
type retries struct {
	first *request
	shown *request // the latest with a reply from a leader, or else the latest
	count int
}

// repeatedRequests finds the requests that failed for a long time, until the failure. Without all,
// only those count that a leader rejected.
func (t *test) repeatedRequests(all bool) *finding.Finding {
	pending := slices.DeleteFunc(slices.Clone(t.operations), func(op trace.Operation) bool { return op.Returned >= 0 })
	byText := map[string]*retries{}
	for _, k := range t.requests {
		key := k.method + k.text
		waiting := slices.ContainsFunc(pending, func(op trace.Operation) bool { return k.sent > op.Invoked && hasArguments(k.text, &op) })
		if k.arrived && !waiting && !rejection.MatchString(k.reply) {
			delete(byText, key)
		} else if k.arrived || waiting {
			r := cmp.Or(byText[key], &retries{first: k, shown: k})
			if byText[key], r.count = r, r.count+k.count; k.fromLeader() || !r.shown.fromLeader() {
				r.shown = k
			}
		}
	}
	var stuck []*retries
	for _, r := range byText {
		if r.count >= model.MaxRejections && t.BeforeFailure(r.first.sent) >= model.TestWait/2 && t.BeforeFailure(r.shown.sent) <= model.TestWait/2 && (all || r.shown.fromLeader()) {
			stuck = append(stuck, r)
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	slices.SortFunc(stuck, func(a, b *retries) int { return a.first.sent - b.first.sent })
	k, section := stuck[0].shown, finding.Section{Title: "Requests that were still being retried, oldest first:"}
	for _, r := range stuck[:min(len(stuck), maxShown)] {
		section.Lines = append(section.Lines, fmt.Sprintf("%s {%s}, sent %s from %s on. At %s, %s sent %s.",
			r.first.method, r.first.text, phrase.Times(r.count), t.When(r.first.sent), t.When(r.shown.sent), t.name(r.shown.member), r.shown.outcome()))
	}
	return &finding.Finding{
		Rule: requestRepeated, At: max(k.sent, k.replied), Servers: []int{k.server}, Group: k.group, Context: []int{k.sent}, Suspicion: true, Sections: []finding.Section{section},
		Because: fmt.Sprintf("%s was retried for %v, and got %s.", k.method, t.BeforeFailure(stuck[0].first.sent).Round(time.Second), k.outcome()),
	}
}

func (k *request) fromLeader() bool { return k.arrived && !leaderless.MatchString(k.reply) }
