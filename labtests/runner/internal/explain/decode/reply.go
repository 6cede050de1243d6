package decode

import (
	"regexp"
	"slices"
	"sort"
	"time"

	"pontoon.dev/go-shim/trace"
)

// inferReplies completes replies whose term or outcome was not recognised by name.
func (d *Decoded) inferReplies() {
	unread := func(k *rpc) bool {
		if k.replied < 0 || d.Message(k.sent).Term == 0 {
			return false
		}
		missing, _ := d.Message(k.replied).Missing()
		return len(missing) > 0
	}
	for _, calls := range d.byMethod(unread) {
		missing, _ := d.Message(calls[0].replied).Missing()
		if slices.Contains(missing, trace.FieldTerm) {
			d.inferReplyTerms(calls)
		}
		var outcomes map[string]bool
		lacksOutcome := slices.Contains(missing, trace.FieldSuccess) || slices.Contains(missing, trace.FieldVoteGranted)
		if lacksOutcome {
			outcomes = d.outcomes(calls)
		}
		for _, k := range calls {
			yes, known := outcomes[status(d.Message(k.replied))]
			// A handler of a killed server may return without filling in anything.
			if empty := len(outcomes) > 0 && d.Message(k.replied).Term == 0; known || empty || !lacksOutcome {
				m := d.edit(k.replied)
				_, m.Text = m.Missing()
				m.Known, m.OK = true, m.OK || yes
			}
		}
	}
}

// inferReplyTerms finds the integer that usually equals the request's term and is hardly
// ever lower. If there is none, the replies keep the term 0.
func (d *Decoded) inferReplyTerms(calls []*rpc) {
	values := make([][]int64, len(calls))
	for i, k := range calls {
		values[i] = integers(d.Message(k.replied))
	}
	best, most := -1, len(calls)/2
	for column := range values[0] {
		equal, lower := 0, 0
		for i, k := range calls {
			switch term := int64(d.Message(k.sent).Term); {
			case column >= len(values[i]) || values[i][column] < term:
				lower++
			case values[i][column] == term:
				equal++
			}
		}
		if equal > most && lower*4 <= len(calls) {
			best, most = column, equal
		}
	}
	for i, k := range calls {
		if best >= 0 && best < len(values[i]) {
			d.edit(k.replied).Term = uint64(values[i][best])
		}
	}
}

// statusName matches the name of a field that holds a status code.
var statusName = regexp.MustCompile(`(?i)(status|state|err|error|code|result|outcome|ret|type|ok|success|granted)$`)

// status returns the field of a reply that holds its outcome, as Name:value. That is its
// only boolean, or else its only status code. It returns "" if there is no such field.
func status(m *trace.Message) string {
	_, text := m.Missing()
	var flags, codes []string
	for _, field := range shownField.FindAllStringSubmatch(text, -1) {
		if field[2] == "true" || field[2] == "false" {
			flags = append(flags, field[1]+":"+field[2])
		} else if statusName.MatchString(field[1]) {
			codes = append(codes, field[1]+":"+field[2])
		}
	}
	if all := append(flags, codes...); len(all) == 1 {
		return all[0]
	}
	return ""
}

// outcomes returns which statuses mean yes and which mean no, judging by when they were
// returned and by what the caller did next. A status with mixed evidence is left out.
func (d *Decoded) outcomes(calls []*rpc) map[string]bool {
	vote := d.Message(calls[0].sent).Type == trace.RequestVote
	evidence := d.appendEvidence
	if vote {
		evidence = d.voteEvidence
	}
	yes, no := map[string]int{}, map[string]int{}
	evidence(calls, func(k *rpc, accepted bool) {
		if accepted {
			yes[status(d.Message(k.replied))]++
		} else {
			no[status(d.Message(k.replied))]++
		}
	})
	outcomes := map[string]bool{}
	for _, k := range calls {
		switch s := status(d.Message(k.replied)); {
		case s == "":
		case yes[s] > 3*no[s]:
			outcomes[s] = true
		case no[s] > 3*yes[s], vote && len(yes) == 1 && yes[s] == 0: // only one status grants a vote
			outcomes[s] = false
		}
	}
	return outcomes
}

// maxRepeats is how many requests appendEvidence skips to find the leader's reaction.
const maxRepeats = 8

// appendEvidence reports the AppendEntries calls whose outcome can be told from outside.
func (d *Decoded) appendEvidence(calls []*rpc, report func(k *rpc, accepted bool)) {
	type link struct {
		from, to int
		term     uint64
	}
	linkOf := func(k *rpc) link { return link{d.Events[k.sent].Server, d.Events[k.sent].Peer, d.Message(k.sent).Term} }
	sent := map[link][]int{}
	for _, k := range d.rpcs {
		if m := d.Message(k.sent); m.Known && m.Type != trace.RequestVote {
			sent[linkOf(k)] = append(sent[linkOf(k)], k.sent)
		}
	}
	for _, k := range calls {
		request, reply, later := d.Message(k.sent), d.Message(k.replied), sent[linkOf(k)]
		next, _ := slices.BinarySearch(later, k.returned)
		movedOn := next > 0 && d.Message(later[next-1]).Index != request.Index // because of another reply
		// Requests that were prepared before the reply was handled repeat the index.
		for limit := next + maxRepeats; next < min(limit, len(later)-1) && d.Message(later[next]).Index == request.Index; {
			next++
		}
		switch {
		case reply.Term > request.Term:
			report(k, false)
		case !request.Known:
		case int64(request.Index) <= 0 && int64(request.LogTerm) <= 0 && reply.Term == request.Term: // nothing can conflict
			report(k, true)
		case k.returned < 0 || movedOn || next == len(later):
		case int64(d.Message(later[next]).Index) < int64(request.Index), d.Message(later[next]).Type == trace.InstallSnapshot:
			report(k, false)
		case request.Entries > 0 && d.Message(later[next]).Index >= LastCovered(request):
			report(k, true)
		}
	}
}

// voteEvidence reports the RequestVote calls whose outcome can be told from outside: a
// rival or a server of a later term rejects, and while all logs are empty a sole
// candidate gets every vote.
func (d *Decoded) voteEvidence(calls []*rpc, report func(k *rpc, accepted bool)) {
	firstEntry := slices.IndexFunc(d.Events, func(e trace.Event) bool { return e.Kind == trace.Propose && e.Flag })
	electing := d.electingCall()
	candidates := map[uint64]map[int]bool{}
	for _, k := range calls {
		term := d.Message(k.sent).Term
		if candidates[term] == nil {
			candidates[term] = map[int]bool{}
		}
		candidates[term][d.Events[k.sent].Server] = true
	}
	for _, k := range calls {
		request, reply := d.Message(k.sent), d.Message(k.replied)
		switch rivals := candidates[request.Term]; {
		case reply.Term > request.Term, rivals[d.Events[k.sent].Peer]:
			report(k, false)
		case firstEntry >= 0 && k.replied > firstEntry:
		case len(rivals) == 1, k == electing:
			report(k, true)
		}
	}
}

// electingCall returns the call whose reply was the last that the first leader received before its first
// AppendEntries, or nil.
func (d *Decoded) electingCall() (last *rpc) {
	at := slices.IndexFunc(d.rpcs, func(k *rpc) bool { return d.Message(k.sent).Type == trace.AppendEntries })
	if at < 0 {
		return nil
	}
	first := d.rpcs[at].sent
	for _, k := range d.rpcs[:at] {
		before := d.Events[k.sent].Server == d.Events[first].Server && k.returned >= 0 && k.returned < first
		if before && (last == nil || k.returned > last.returned) {
			last = k
		}
	}
	return last
}

// TermLag is how long a server may be in a new term before a message shows it.
const TermLag = 50 * time.Millisecond

// fillReplyTerms gives the request's term to replies that leave Term at 0. Many Rafts set
// it only when they reject an older term, which is all that the sender needs.
func (d *Decoded) fillReplyTerms() {
	termless := func(k *rpc) bool {
		return k.replied >= 0 && d.Message(k.replied).Known && int64(d.Message(k.replied).Term) <= 0 && d.Message(k.sent).Term > 0
	}
	var knows map[int][]termSeen
	for _, calls := range d.byMethod(termless) {
		if knows == nil {
			knows = d.termsSeen()
		}
		// If other rejections do carry the term, one without it is an early return.
		habit := !slices.ContainsFunc(d.rpcs, func(k *rpc) bool {
			return k.replied >= 0 && d.Message(k.sent).Method == d.Message(calls[0].sent).Method &&
				!d.Message(k.replied).OK && d.Message(k.replied).Term == d.Message(k.sent).Term
		}) && slices.ContainsFunc(calls, func(k *rpc) bool { return d.Message(k.replied).OK })
		for _, k := range calls {
			request, e := d.Message(k.sent), &d.Events[k.replied]
			later := sort.Search(len(knows[e.Peer]), func(i int) bool { return knows[e.Peer][i].term > request.Term })
			stale := later < len(knows[e.Peer]) && knows[e.Peer][later].at <= e.At+TermLag
			if e.Message.OK || habit && !stale && request.Type == trace.AppendEntries {
				d.edit(k.replied).Term = request.Term
			} else if habit && stale && knows[e.Peer][later].certain(d.Events[k.sent].At) {
				d.termless = true
			}
		}
	}
}

// termSeen is the first time at which a server sent or received a term.
type termSeen struct {
	term uint64
	at   time.Duration
	// until is when the server was next killed, which may have lost the term; 0 for never.
	until time.Duration
}

// certain reports whether the server had that term at the given time.
func (s termSeen) certain(at time.Duration) bool {
	return s.at+TermLag < at && (s.until == 0 || at+TermLag < s.until)
}

// termsSeen returns the increasing terms of each server. It leaves out the calls of
// killed instances, which may keep running.
func (d *Decoded) termsSeen() map[int][]termSeen {
	all, terms := map[int][]termSeen{}, map[uint64]uint64{}
	incarnations, killed, fromKilled := map[int]uint64{}, map[int]bool{}, map[uint64]bool{}
	for i := range d.Events {
		e := &d.Events[i]
		term := uint64(0)
		switch {
		case e.Kind == trace.Make && !e.Flag:
			incarnations[e.Server]++
			killed[e.Server] = false
		case e.Kind == trace.Kill:
			killed[e.Server] = true
			for i := len(all[e.Server]) - 1; i >= 0 && all[e.Server][i].until == 0; i-- {
				all[e.Server][i].until = e.At
			}
		case e.Kind == trace.State:
			term = e.Term
		case e.Message == nil:
		case e.Kind == trace.Send && (killed[e.Server] || e.Last != 0 && e.Last < incarnations[e.Server]):
			fromKilled[e.Message.ID], terms[e.Message.ID] = true, e.Message.Term
		case e.Kind == trace.Return && fromKilled[e.Message.ID]:
		case e.Kind == trace.Send, e.Kind == trace.Reply:
			term, terms[e.Message.ID] = e.Message.Term, e.Message.Term
		case e.Kind == trace.Handle, e.Kind == trace.Return && e.Flag:
			term = terms[e.Message.ID]
		}
		if seen := all[Owner(e)]; int64(term) > 0 && (len(seen) == 0 || term > seen[len(seen)-1].term) {
			all[Owner(e)] = append(seen, termSeen{term: term, at: e.At})
		}
	}
	return all
}
