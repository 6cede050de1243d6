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
	first, last *request
	answered    *request // the latest with a reply from a leader, or else the latest with any reply; nil if there is none
	count       int
}

func (r *retries) add(k *request) {
	r.last, r.count = k, r.count+k.count
	if k.fromLeader() || (k.arrived && !r.reachedLeader()) {
		r.answered = k
	}
}

func (r *retries) reachedLeader() bool { return r.answered != nil && r.answered.fromLeader() }

// shown returns the copy that the finding points to.
func (r *retries) shown() *request {
	if r.reachedLeader() {
		return r.answered
	}
	return r.last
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
		if !waiting && (k.isSettled() || ofOperation(k)) {
			delete(byText, key)
		} else if k.arrived || waiting {
			byText[key] = cmp.Or(byText[key], &retries{first: k})
			byText[key].add(k)
		}
	}
	var stuck []*retries
	for _, r := range byText {
		if t.lastedUntilFailure(r) && (all || r.reachedLeader()) {
			stuck = append(stuck, r)
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	slices.SortFunc(stuck, func(a, b *retries) int { return a.first.sent - b.first.sent })
	k, section := stuck[0].shown(), finding.Section{Title: "Requests that were still being retried, oldest first:"}
	for _, r := range stuck[:min(len(stuck), maxShown)] {
		section.Lines = append(section.Lines, t.describeRetries(r))
	}
	outcome := ", and got no reply"
	if a := stuck[0].answered; a != nil {
		outcome = fmt.Sprintf(". At %s, it got %s", t.When(a.returned), a.outcome())
	}
	for _, l := range slices.Backward(t.linesOf(trace.LineGuard)) {
		if t.byID[l.Call] == k && k.arrived {
			outcome += fmt.Sprintf(". Before that reply, at %s, `%s` was %s", phrase.Place(l.Stack), l.Name, l.Text)
			break
		}
	}
	return &finding.Finding{
		Rule: requestRepeated, At: max(k.sent, k.replied), Servers: []int{k.server}, Group: k.group,
		Context: []int{k.sent}, Suspicion: true, Sections: []finding.Section{section},
		Because: fmt.Sprintf("%s was retried for %v%s.",
			k.method, (t.BeforeFailure(stuck[0].first.sent) - t.BeforeFailure(k.sent)).Round(time.Second), outcome),
	}
}

func (t *test) describeRetries(r *retries) string {
	text := fmt.Sprintf("%s {%s}, sent %s from %s on.",
		r.first.method, r.first.text, phrase.Times(r.count), t.When(r.first.sent))
	if k := r.answered; k != nil {
		text += fmt.Sprintf(" At %s, %s sent %s.", t.When(k.replied), t.name(k.member), k.outcome())
	}
	if k := r.last; !k.arrived {
		text += fmt.Sprintf(" The last attempt, to %s at %s, had no reply when the test failed.",
			t.name(k.member), t.When(k.sent))
	}
	return text
}

func (k *request) fromLeader() bool { return k.arrived && !leaderless.MatchString(k.reply) }

// isSettled reports whether a request got a reply after which a clerk does not retry.
func (k *request) isSettled() bool {
	succeeded := k.arrived && !rejection.MatchString(k.reply)
	return succeeded || finalError.MatchString(k.reply)
}

// lastedUntilFailure reports whether many retries began long before the failure, and went on until shortly before it.
func (t *test) lastedUntilFailure(r *retries) bool {
	const long = model.TestWait / 2
	beganEarly := t.BeforeFailure(r.first.sent) >= long
	return r.count >= model.MaxRejections && beganEarly && t.BeforeFailure(r.shown().sent) <= long
}
