package service

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// The rules of a key/value service on top of Raft.
var (
	appliedTwice = finding.Rule{
		ID: "applied-twice", Title: "A request was executed twice", Section: "§8", Read: finding.PageServices,
		Says:  "A service executes each request once, even if it is in the log several times.",
		Check: "Does the service check for duplicates when it applies an entry, and not only in the RPC handler?",
	}
	writeLost = finding.Rule{
		ID: "write-lost", Title: "An acknowledged write was lost", Section: "§8", Read: finding.PageServices,
		Says:  "A write that was acknowledged is visible to every later Get.",
		Check: "Can the service skip this command and still reply OK, for example as a false duplicate?",
	}
	putNotReplacing = finding.Rule{
		ID: "put-not-replacing", Title: "A Put did not replace the old value", Section: "§8", Read: finding.PageServices,
		Says:  "A Put replaces the value of its key. Only an Append adds to it.",
		Check: "Does the applier treat Put and Append differently? Does the operation's type reach the log?",
	}
	staleRead = finding.Rule{
		ID: "stale-read", Title: "A Get returned a stale value", Section: "§8", Read: finding.PageServices,
		Says:  "A Get sees every write that was acknowledged before it began.",
		Check: "Does Get go through the log? Does the service read the value when it applies that entry, and not before?",
	}
	replicasDiverge = finding.Rule{
		ID: "replicas-diverge", Title: "Replicas have different states after the same log", Section: "§2", Read: finding.PageServices,
		Says:  "Replicas that apply the same log reach the same state.",
		Check: "Does applying a command depend on anything outside the log, such as leadership, time or the order of a map?",
	}
	ServiceFault = finding.Rule{
		ID: "service-fault", Title: "Raft looks correct, so the fault is probably in the service", Section: "§8", Read: finding.PageServices,
		Says:  "If Raft delivers the same commands in the same order to every server, a wrong result comes from the service or its clerk.",
		Check: "Check duplicate detection, the contents of snapshots, and how a reply is matched to its request.",
	}
	Rules = []finding.Rule{
		appliedTwice, writeLost, putNotReplacing, staleRead, replicasDiverge, getAbandoned, wrongOperation,
		handlerStuck, requestRejected, shardUnserved, snapshotUnwanted, serviceIndex, decodeFailed, ServiceFault,
	}
)

// ExplainResult adds the explanation of a wrong result to the findings about Raft. It comes
// first, unless a violation in Raft can be the cause.
func ExplainResult(r *model.Run, found []finding.Finding) []finding.Finding {
	if model.SymptomOf(r.Failure()) != model.WrongResult {
		return found
	}
	raftAtFault := len(found) > 0 && !found[0].Harmless
	h := newHistory(r)
	if f, abandoned := h.abandonedRead(); abandoned {
		return headline(f, found)
	}
	f, explained := h.explain()
	difference := ""
	if m, named := mismatchOf(r.Failure()); named {
		difference = m.String() + " "
	}
	switch {
	case explained:
	case raftAtFault, !slices.ContainsFunc(r.Events, func(e trace.Event) bool { return e.Kind == trace.Receive }):
		return found
	default:
		f = finding.Finding{Rule: ServiceFault, At: r.FailedAt, Because: "The trace does not show which request went wrong."}
	}
	f.Suspicion, f.Because = true, difference+f.Because
	f.Context = slices.DeleteFunc(append(f.Context, f.At), func(at int) bool { return at < 0 })
	slices.Sort(f.Context)
	if f.Context = slices.Compact(f.Context); raftAtFault {
		return append(found, f)
	}
	return append([]finding.Finding{f}, found...)
}

func (h *history) explain() (finding.Finding, bool) {
	a, wrong := h.firstAnomaly()
	if !wrong {
		w := h.abandoned()
		if w == nil {
			return finding.Finding{}, false
		}
		k := w.calls[len(w.calls)-1]
		f := finding.Finding{Rule: writeLost, At: k.sent, Servers: []int{k.Server}, Group: k.Group, Context: []int{k.replied}}
		f.Rule.Title, f.Rule.Check = "The clerk gave up on a write", "Does the clerk retry until a server replies OK? A timeout or a lost reply is not a success."
		f.Because = fmt.Sprintf("The clerk sent %s %s and got no successful reply. The test still counts the write as done.", h.describe(w), phrase.Times(len(w.calls)))
		return f, true
	}
	r := a.read
	f := finding.Finding{At: r.replied, Servers: []int{r.Server}, Group: r.Group, Context: []int{r.sent, a.write.calls[0].sent}}
	entries := h.entriesOf(a.write, r.replied)
	for _, l := range entries {
		f.Context = append(f.Context, l.Pos)
	}
	if a.twice {
		f.Rule = appliedTwice
		f.Because = fmt.Sprintf("%s is twice in the value that %s returned at %s. ", quoted(a.write.value()), h.who(r.Member), h.When(r.replied))
		f.Because += h.whyTwice(&f, a, entries)
		return f, true
	}
	ack := a.write.acked
	f.Rule, f.Context = writeLost, append(f.Context, ack.replied)
	if a.old != nil && (a.write.value() != "" || h.appliedLast(a, entries)) {
		f.Rule = putNotReplacing
		f.Because = fmt.Sprintf("%s was acknowledged by %s at %s. The value that %s returned at %s still starts with %s, which was written before it.",
			h.describe(a.write), h.who(ack.Member), h.When(ack.replied), h.who(r.Member), h.When(r.replied), quoted(a.old.value()))
		return f, true
	}
	f.Because = fmt.Sprintf("%s was acknowledged by %s at %s. It is missing from the value that %s returned at %s. ",
		h.describe(a.write), h.who(ack.Member), h.When(ack.replied), h.who(r.Member), h.When(r.replied))
	if a.count > 1 {
		f.Because += fmt.Sprintf("In total, %d writes are missing. ", a.count)
	}
	f.Because += h.whyMissing(&f, a, entries)
	return f, true
}

// appliedLast reports whether the reading server applied a write, and then the Get, with no
// snapshot or shard move in between.
func (h *history) appliedLast(a anomaly, entries []logEntry) bool {
	if len(entries) == 0 || entries[0].Group != a.read.Group || h.moved(a) || h.readBefore(a.read, entries[0]) {
		return false
	}
	state := h.replicaAt(a.read.Member, a.read.sent)
	return state.applied >= entries[0].Index && state.base < entries[0].Index
}

// filtered counts the other writes that are in the log more than once, and only once in a later Get's result.
func (h *history) filtered(except *write) int {
	type command struct {
		key, value string
		group      uint16
	}
	first, again := map[command]uint64{}, map[[2]string]int{} // the first index of a write, and the position of its repeat
	for at := h.Begin; at < h.FailedAt; at++ {
		e := &h.Trace.Events[at]
		if e.Kind != trace.Receive || e.Flag {
			continue
		}
		fields := fieldsOf(e.Text)
		key, _ := lookup(fields, keyName)
		value, _ := lookup(fields, valueName)
		if is := (command{key, value, e.Group}); first[is] == 0 {
			first[is] = e.Index
		} else if pair := [2]string{key, value}; first[is] != e.Index && again[pair] == 0 {
			again[pair] = at
		}
	}
	count := 0
	for key, writes := range h.writes {
		for _, w := range writes {
			at := again[[2]string{key, w.value()}]
			if at == 0 || w.put || w == except || w.value() == "" || slices.ContainsFunc(writes, func(o *write) bool { return o != w && o.value() == w.value() }) {
				continue
			}
			if slices.ContainsFunc(h.reads, func(r *clientCall) bool {
				return r.key == key && r.sent > at && !strings.HasSuffix(r.result, "…") && strings.Count(r.result, w.value()) == 1
			}) {
				count++
			}
		}
	}
	return count
}

func (h *history) whyTwice(f *finding.Finding, a anomaly, entries []logEntry) string {
	switch len(entries) {
	case 0:
		return "The command could not be identified in the log."
	case 1:
		f.Rule.Check = "Does a snapshot or a shard contain this write while its entry is applied again? Check the index passed to Snapshot, and copy maps before sharing them."
		return fmt.Sprintf("It is in the log only once, at %s.", h.place(entries[0]))
	}
	first, last := entries[0], entries[len(entries)-1]
	text := fmt.Sprintf("The request is in the log at %s and at %s.", h.place(first), h.place(last))
	calls, state := a.write.calls, h.replicaAt(a.read.Member, a.read.replied)
	switch retry := calls[len(calls)-1]; {
	case retry.ids != calls[0].ids && first.ids != last.ids:
		f.Rule.Check = "Does the clerk keep the same sequence number when it retries a request?"
		return text + fmt.Sprintf(" The clerk sent it with different IDs: %s, then %s.", calls[0].ids, retry.ids)
	case first.Group != last.Group:
		f.Rule.Check = "Does the duplicate table move with the shard? When tables are merged, does the higher sequence number win? Does a group reject a write for a shard that it has given away?"
		return text + " The shard moved between the two."
	case state.restored.Event != nil && first.Index <= state.base && state.base < last.Index:
		f.Rule.Check = "Is the duplicate table saved in the snapshot and restored from it?"
		return text + " Between the two, " + h.restoredWords(f, a.read.Member, state)
	}
	others := h.filtered(a.write)
	if others == 0 {
		return text
	}
	text += fmt.Sprintf(" The service did skip other duplicates (%d), so its check works for some requests.", others)
	f.Rule.Check = "Is every applied request entered in the duplicate table, on every path? Can an older request overwrite a newer entry there?"
	if strings.HasPrefix(a.read.result, a.write.value()) {
		f.Rule.Title = "The Append that created a key was executed twice"
		f.Rule.Check = "When an Append finds no old value, is the request still entered in the duplicate table? Look for an early return."
		text += " This one was the first write to its key."
	}
	return text
}

func (h *history) whyMissing(f *finding.Finding, a anomaly, entries []logEntry) string {
	r, ack := a.read, a.write.acked
	at := slices.IndexFunc(entries, func(l logEntry) bool { return l.Group == ack.Group })
	if at < 0 {
		return h.whyNotInLog(f, a)
	}
	entry, state := entries[at], h.replicaAt(r.Member, r.replied)
	text := fmt.Sprintf("The write is in the log at %s.", h.place(entry))
	if again, found := h.secondInstall(f, a, entry); found {
		return text + again
	}
	witness := h.lastReadWith(a)
	switch {
	case h.moved(a):
		if early, found := h.earlyHandover(f, a); found {
			return text + early
		}
		f.Rule.Title = "An acknowledged write was lost when its shard moved"
		f.Rule.Check = "Does the old group stop accepting writes before it sends the shard? Is the shard installed only once for each configuration? Is the configuration in the snapshot?"
		return text + " The shard moved between groups in that time."
	case state.applied < entry.Index:
		f.Rule = staleRead
		return text + fmt.Sprintf(" The server had applied only up to index %d when it replied.", state.applied)
	case h.readBefore(r, entry):
		f.Rule = staleRead
		return text + " The server did not apply a new entry for this Get."
	case state.restored.Event != nil && state.restored.Pos > entry.Pos && state.base > 0:
		f.Rule.Title = "An acknowledged write was lost after a snapshot was restored"
		f.Rule.Check = "Does the snapshot contain all state that decides how a command is applied, such as the configuration and the duplicate table?"
		if state.rolledBack {
			f.Rule.Check = "Does the service ignore a snapshot that is older than its last applied index?"
		} else if state.base >= entry.Index {
			f.Rule.Check = "Does the snapshot contain the whole state at its index, with exported fields? Does the service restore it when it starts and when applyCh delivers it?"
		}
		return text + " Later, " + h.restoredWords(f, r.Member, state)
	case h.replicaAt(r.Member, r.sent).applied < entry.Index:
		f.Rule = staleRead
		return text + " The server applied that index only after the Get was sent, so it probably read the value too early."
	case witness != nil && witness.Member != r.Member:
		f.Rule, f.Context = replicasDiverge, append(f.Context, witness.replied)
		return text + fmt.Sprintf(" Both servers applied that index, and %s returned the write at %s.", h.who(witness.Member), h.When(witness.replied))
	case witness != nil:
		f.Context = append(f.Context, witness.replied)
		f.Rule.Check = "Can a later command overwrite newer data, such as a repeated Put or a shard that arrives a second time?"
		return text + fmt.Sprintf(" The same server still returned it at %s.", h.When(witness.replied))
	case len(h.names) > 0:
		f.Rule.Check += " Can a shard that arrives a second time overwrite newer data?"
	}
	return text + " The server applied that index."
}

func (h *history) whyNotInLog(f *finding.Finding, a anomaly) string {
	ack := a.write.acked
	readable := slices.ContainsFunc(h.writes[a.read.key], func(w *write) bool { return len(h.entriesOf(w, h.FailedAt)) > 0 })
	for at := ack.sent; at < ack.replied; at++ {
		if e := &h.Trace.Events[at]; e.Kind == trace.Propose && e.Flag && e.Group == ack.Group && hasWrite(e.Text, a.write) {
			f.Context = append(f.Context, at)
			f.Rule.Check = "Does the handler wait until its entry is applied? Does it verify that the entry at that index is its own request?"
			return fmt.Sprintf("Start returned index %d in term %d, but the write was not applied there.", e.Index, e.Term)
		}
	}
	if !readable {
		return "The command could not be identified in the log."
	}
	f.Rule.Check = "Does the handler take a new request for a duplicate? Check that client IDs are unique and that sequence numbers increase."
	return "The write never reached the log."
}

// moved reports whether another group served the key after the write was acknowledged.
func (h *history) moved(a anomaly) bool {
	ack := a.write.acked
	elsewhere := func(k *clientCall) bool {
		return k != nil && k.key == ack.key && k.Group != ack.Group && k.replied > ack.replied && k.replied <= a.read.replied
	}
	return slices.ContainsFunc(h.reads, elsewhere) || slices.ContainsFunc(h.writes[ack.key], func(w *write) bool { return elsewhere(w.acked) })
}

// readBefore reports whether a server replied to a Get without applying anything after
// the request arrived, although it had applied the write.
func (h *history) readBefore(r *clientCall, write logEntry) bool {
	return write.Pos < r.sent && h.replicaAt(r.Member, r.sent).applied == h.replicaAt(r.Member, r.replied).applied
}

// lastReadWith returns the last earlier Get whose result has the missing write.
func (h *history) lastReadWith(a anomaly) *clientCall {
	for _, r := range slices.Backward(h.reads) {
		if r.key == a.read.key && r.replied < a.read.replied && r.replied > a.write.calls[0].sent && containsValue(r.result, a.write) {
			return r
		}
	}
	return nil
}

func (h *history) restoredWords(f *finding.Finding, m Member, state replica) string {
	f.Context = append(f.Context, state.restored.Pos)
	verb := "installed"
	if state.restored.Kind == trace.Make {
		verb = "restarted from"
	}
	return fmt.Sprintf("%s %s a snapshot up to index %d (%s).", h.who(m), verb, state.base, h.When(state.restored.Pos))
}

func (h *history) describe(w *write) string {
	name := "Append"
	if w.put {
		name = "Put"
	}
	return fmt.Sprintf("%s(%q, %s)", name, w.calls[0].key, quoted(w.value()))
}

func (h *history) who(m Member) string {
	return fmt.Sprintf("server %d%s", m.Server, h.ofGroup(m.Group))
}

func (h *history) place(l logEntry) string {
	return fmt.Sprintf("index %d%s", l.Index, h.ofGroup(l.Group))
}

func (h *history) ofGroup(group uint16) string {
	if name := h.names[group]; name != "" {
		return " of group " + name
	}
	return ""
}
