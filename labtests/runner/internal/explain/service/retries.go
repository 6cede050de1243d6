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

var (
	rejection = regexp.MustCompile(`:Err|(?i:(success|ok):false|WrongLeader:true)`)
	// finalError matches the replies that a clerk returns to its caller.
	finalError = regexp.MustCompile(`:Err(Version|NoKey|Maybe)`)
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
	keys := map[string]bool{}
	for _, op := range t.operations {
		keys[op.Key] = true
	}
	ofOperation := func(k *request) bool { return keyField.MatchString(k.text) && keys[fields(k.text)["key"]] }
	byText := map[string]*retries{}
	for _, k := range t.requests {
		key := k.method + k.text
		waiting := slices.ContainsFunc(pending, func(op trace.Operation) bool { return k.sent > op.Invoked && hasArguments(k.text, &op) })
		if !waiting && (k.arrived && !rejection.MatchString(k.reply) || finalError.MatchString(k.reply) || ofOperation(k)) {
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
		Because: fmt.Sprintf("%s was retried for %v, and got %s.", k.method, (t.BeforeFailure(stuck[0].first.sent) - t.BeforeFailure(k.sent)).Round(time.Second), k.outcome()),
	}
}

func (k *request) fromLeader() bool { return k.arrived && !leaderless.MatchString(k.reply) }
