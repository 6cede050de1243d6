package hook

import (
	"cmp"
	"reflect"
	"slices"

	"pontoon.dev/go-shim/trace"
)

// matcher selects the fields of a struct that may be a given field of the paper.
type matcher func(leaf) bool

func number(is func(name) bool) matcher {
	return func(l leaf) bool { return l.isNumber() && is(l.name) }
}

func numberCalled(names ...string) matcher {
	return number(func(n name) bool { return n.is(names...) })
}

func boolWith(stems ...string) matcher {
	return func(l leaf) bool { return l.isBool() && l.name.has(stems...) && !l.name.has(negations...) }
}

// negations occur in the names of flags that are true in a rejection.
var negations = []string{"reject", "refus", "deny", "denied", "fail", "mismatch", "unsuccess"}

// take removes and returns the field that the first unambiguous matcher selects.
func (l *layout) take(matchers ...matcher) *leaf {
	for _, matches := range matchers {
		if at := slices.IndexFunc(l.rest, matches); at >= 0 && !slices.ContainsFunc(l.rest[at+1:], matches) {
			found := l.rest[at]
			l.rest = slices.Delete(l.rest, at, at+1)
			return &found
		}
	}
	return nil
}

// findMapped assigns the fields that the user has named.
func (l *layout) findMapped(fields ...trace.Field) {
	for _, m := range mapped.Fields {
		if _, done := l.found[m.Field]; done || !slices.Contains(fields, m.Field) {
			continue
		}
		fits := leaf.isNumber
		switch m.Field {
		case trace.FieldEntries:
			fits = leaf.isEntries
		case trace.FieldSuccess, trace.FieldVoteGranted:
			fits = func(f leaf) bool { return f.isBool() || m.Value != "" }
		}
		if found := l.take(func(f leaf) bool { return f.path == m.Path && fits(f) }); found != nil {
			l.found[m.Field], l.yes = *found, cmp.Or(m.Value, l.yes)
		}
	}
}

// find assigns a field unless it is assigned already, and reports whether it is now.
func (l *layout) find(field trace.Field, matchers ...matcher) bool {
	if _, done := l.found[field]; done {
		return true
	}
	found := l.take(matchers...)
	if found != nil {
		l.found[field] = *found
	}
	return found != nil
}

// need is find for a field without which the message is not Known.
func (l *layout) need(field trace.Field, matchers ...matcher) {
	if !l.find(field, matchers...) {
		l.missing = append(l.missing, field)
	}
}

var termMatchers = []matcher{
	numberCalled("term"), numberCalled("currentterm"), numberCalled("leaderterm", "candidateterm"),
	number(func(n name) bool {
		return n.has("term") && !n.ofEntry() && !n.isHint() && !n.has("commit", "arg", "args", "req", "request")
	}),
}

// entryPosition are the two fields of each request that identify a log entry, and the
// word that distinguishes them from similar fields.
var entryPosition = map[trace.Type]struct {
	index, term trace.Field
	stem        string
}{
	trace.AppendEntries:   {trace.FieldPrevLogIndex, trace.FieldPrevLogTerm, "prev"},
	trace.RequestVote:     {trace.FieldLastLogIndex, trace.FieldLastLogTerm, "last"},
	trace.InstallSnapshot: {trace.FieldLastIncludedIndex, trace.FieldLastIncludedTerm, "includ"},
}

func (l *layout) findRequest() {
	at := entryPosition[l.kind]
	l.findMapped(trace.FieldTerm, at.index, at.term)
	if l.kind == trace.AppendEntries {
		l.findMapped(trace.FieldEntries, trace.FieldLeaderCommit)
	}
	l.need(trace.FieldTerm, termMatchers...)
	l.take(numberCalled("leaderid", "candidateid"), numberCalled("leader", "candidate", "id"))
	l.need(at.index, l.entryMatchers("index", at.stem)...)
	l.need(at.term, l.entryMatchers("term", at.stem)...)
	switch l.kind {
	case trace.AppendEntries:
		l.findEntries()
		l.need(trace.FieldLeaderCommit, numberCalled("leadercommit"), number(func(n name) bool { return n.has("commit") && !n.has("term") }))
	case trace.RequestVote:
		l.preVote = l.take(boolWith("prev", "trial"))
	case trace.InstallSnapshot:
		l.take(leaf.isBytes)
		l.tail = l.take(func(f leaf) bool { return f.isEntries() && f.typ.Kind() == reflect.Slice })
		l.take(numberCalled("offset"))
		l.take(boolWith("done"))
	}
}

// entryMatchers select the index or the term of the entry that a request refers to.
func (l *layout) entryMatchers(word, stem string) []matcher {
	plain := func(n name) bool { return n.has(word) && !n.has("commit", "appl") && !n.isHint() }
	matchers := []matcher{
		numberCalled(stem+"log"+word, stem+word, "lastincluded"+word),
		number(func(n name) bool { return plain(n) && n.has(stem) && n.has("log") }),
		number(func(n name) bool { return plain(n) && n.has(stem, "before", "preced") }),
	}
	if l.kind == trace.AppendEntries {
		// LastLogIndex may be the end of the leader's log. Its values decide, later.
		matchers[0] = numberCalled(stem+"log"+word, stem+word)
		return matchers
	}
	return append(matchers, number(func(n name) bool { return plain(n) && n.ofEntry() }))
}

func (l *layout) findEntries() {
	called := func(f leaf) bool { return f.isEntries() && f.name.has("entries") }
	if !l.find(trace.FieldEntries, called, leaf.isEntries) {
		// A heartbeat RPC has only scalars. Anything else may hold entries.
		if slices.ContainsFunc(l.rest, func(f leaf) bool { return !f.isNumber() && !f.isBool() || f.name.has("entry") }) {
			l.missing = append(l.missing, trace.FieldEntries)
		}
		return
	}
	entry := &layout{found: l.found, rest: leavesOf(l.found[trace.FieldEntries].typ.Elem())}
	entry.findMapped(trace.FieldEntryTerm)
	entry.find(trace.FieldEntryTerm, numberCalled("term"), number(func(n name) bool { return n.has("term") }),
		number(func(n name) bool { return !n.has("index", "id", "seq", "pos", "type", "kind") }))
}

func (l *layout) findReply() {
	verdict := map[trace.Type]trace.Field{trace.AppendEntries: trace.FieldSuccess, trace.RequestVote: trace.FieldVoteGranted}[l.kind]
	l.findMapped(trace.FieldTerm, verdict)
	// A reply without any integer has no term. That is read as a term of 0.
	if slices.ContainsFunc(l.rest, leaf.isNumber) {
		l.need(trace.FieldTerm, termMatchers...)
	}
	called := func(names ...string) matcher {
		return func(f leaf) bool { return f.isBool() && f.name.is(names...) }
	}
	var matchers []matcher
	switch l.kind {
	case trace.InstallSnapshot:
		return
	case trace.AppendEntries:
		l.match = l.take(numberCalled("matchindex"))
		matchers = []matcher{called("success"), boolWith("succ"), boolWith("accept"), called("ok", "isok")}
	case trace.RequestVote:
		matchers = []matcher{called("votegranted"), boolWith("grant"), boolWith("vote", "agree", "accept"), boolWith("succ"), called("ok", "isok")}
	}
	if l.find(verdict, matchers...) {
		return
	}
	l.yes = "false"
	l.need(verdict, func(f leaf) bool { return f.isBool() && f.name.has(negations...) })
}
