// Package service checks the key/value services on top of Raft from the history of their clerks.
package service

import (
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/model"
)

// field is a Name:value pair in the recorded text of a message or a command.
type field struct{ name, value string }

// fieldStart matches the name of a field. The group is the last part of a nested name.
var fieldStart = regexp.MustCompile(`(?:^|[ {])(?:\w+\.)*([A-Z]\w*):`)

func fieldsOf(text string) []field {
	starts := fieldStart.FindAllStringSubmatchIndex(text, -1)
	all := make([]field, len(starts))
	for i, s := range starts {
		end := len(text)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		all[i] = field{text[s[2]:s[3]], strings.TrimRight(text[s[1]:end], "}")}
		if all[i].value == `""` {
			all[i].value = ""
		}
	}
	return all
}

// The names that students give to the fields of requests, replies and commands.
var (
	keyName   = regexp.MustCompile(`(?i)^(k|(op|cmd|req)?_?key)$`)
	valueName = regexp.MustCompile(`(?i)^(v|(op|cmd|req)?_?val(ue)?|result)$`)
	kindName  = regexp.MustCompile(`(?i)^(op|method|action|command|cmd|operat\w+|\w*type|\w*kind)$`)
	errName   = regexp.MustCompile(`(?i)^(err|error|status|code|wrongleader)$`)
	idName    = regexp.MustCompile(`(?i)(id|seq\w*|serial\w*|nonce)$`)
)

func lookup(all []field, name *regexp.Regexp) (string, bool) {
	at := slices.IndexFunc(all, func(f field) bool { return name.MatchString(f.name) })
	if at < 0 {
		return "", false
	}
	return all[at].value, true
}

// selected returns the fields with matching names as text.
func selected(all []field, name *regexp.Regexp) string {
	var parts []string
	for _, f := range all {
		if name.MatchString(f.name) {
			parts = append(parts, f.name+":"+f.value)
		}
	}
	return strings.Join(parts, " ")
}

// clientCall is one RPC of a clerk. Positions are -1 for events that did not happen.
type clientCall struct {
	Member
	sent, replied, returned int
	key, value, kind, ids   string
	result, status          string // from the reply
	read                    bool
}

// Member is a server of a group.
type Member struct {
	Group  uint16
	Server int
}

// write is one Put or Append of the test, with all RPCs that its clerk sent for it.
type write struct {
	calls []*clientCall
	acked *clientCall // the first one whose successful reply arrived
	put   bool
}

func (w *write) value() string { return w.calls[0].value }

// before reports whether w was acknowledged before the event at a position.
func (w *write) before(at int) bool { return w.acked != nil && w.acked.returned < at }

// history is what the clerks of a key/value service did in a failed test.
type history struct {
	*model.Run
	reads   []*clientCall       // successful Gets, in the order of their replies
	writes  map[string][]*write // by key, in the order of their first RPCs
	names   map[uint16]string   // of groups
	success map[string]bool     // reply statuses that mean success
}

func newHistory(r *model.Run) *history {
	h := &history{Run: r, writes: map[string][]*write{}, names: map[uint16]string{}, success: map[string]bool{"Err:OK": true, "WrongLeader:false Err:OK": true}}
	calls := h.clientCalls()
	if !slices.ContainsFunc(calls, func(k *clientCall) bool { return h.success[k.status] }) {
		if at := slices.IndexFunc(calls, func(k *clientCall) bool { return k.read && k.result != "" }); at >= 0 {
			h.success[calls[at].status] = true
		}
	}
	open := map[[2]string]*write{}
	for _, k := range calls {
		ok := k.returned >= 0 && (h.success[k.status] || k.read && strings.Contains(k.status, "NoKey"))
		if k.read {
			if ok {
				h.reads = append(h.reads, k)
			}
			continue
		}
		// Tests reuse values. After an acknowledgement, only an RPC with the same IDs is a retry.
		w := open[[2]string{k.key, k.value}]
		if w == nil || w.before(k.sent) && (k.ids == "" || k.ids != w.acked.ids) {
			w = &write{put: k.kind == "put"}
			open[[2]string{k.key, k.value}], h.writes[k.key] = w, append(h.writes[k.key], w)
		}
		if w.calls = append(w.calls, k); ok && w.acked == nil {
			w.acked = k
		}
	}
	slices.SortFunc(h.reads, func(a, b *clientCall) int { return a.replied - b.replied })
	h.inferPuts()
	return h
}

func (h *history) clientCalls() []*clientCall {
	var all []*clientCall
	byID := map[uint64]*clientCall{}
	for at := h.Begin; at < h.FailedAt; at++ {
		e := &h.Trace.Events[at]
		switch m := e.Message; {
		case e.Kind == trace.Group:
			h.names[e.Group] = e.Text
		case m == nil:
		case e.Kind == trace.Send && !decode.IsRaft(m) && e.Peer >= 0:
			if k := newClientCall(at, e); k != nil {
				byID[m.ID], all = k, append(all, k)
			}
		case byID[m.ID] == nil:
		case e.Kind == trace.Reply:
			k, fields := byID[m.ID], fieldsOf(m.Text)
			k.result, _ = lookup(fields, valueName)
			k.replied, k.status = at, selected(fields, errName)
		case e.Kind == trace.Return && e.Flag && byID[m.ID].replied >= 0:
			byID[m.ID].returned = at
		}
	}
	return all
}

// newClientCall returns nil if the request is not a Get, Put or Append.
func newClientCall(at int, e *trace.Event) *clientCall {
	fields := fieldsOf(e.Message.Text)
	key, keyed := lookup(fields, keyName)
	if !keyed {
		return nil
	}
	k := &clientCall{Member: Member{e.Group, e.Peer}, sent: at, replied: -1, returned: -1, key: key, ids: selected(fields, idName)}
	k.value, _ = lookup(fields, valueName)
	k.kind, _ = lookup(fields, kindName)
	method := strings.ToLower(e.Message.Method[strings.LastIndexByte(e.Message.Method, '.')+1:])
	if method == "get" || method == "put" || method == "append" {
		k.kind = method
	}
	k.kind = strings.ToLower(k.kind)
	for _, name := range []string{"get", "put", "append"} {
		if strings.Contains(k.kind, name) {
			k.kind = name
		}
	}
	k.read = k.kind == "get" || k.kind != "put" && k.kind != "append" && k.value == "" && method != "putappend"
	return k
}

// inferPuts decides which numeric operation codes mean Put: those whose values never follow other text.
func (h *history) inferPuts() {
	appends := map[string]bool{"append": true}
	for _, r := range h.reads {
		for _, w := range h.writes[r.key] {
			if kind := w.calls[0].kind; !appends[kind] && kind != "put" && len(w.value()) > 3 && strings.Index(r.result, w.value()) > 0 {
				appends[kind] = true
			}
		}
	}
	for _, all := range h.writes {
		for _, w := range all {
			w.put = !appends[w.calls[0].kind]
		}
	}
}

// logEntry is a log entry that holds a write, with its first delivery on applyCh.
type logEntry struct {
	model.Step
	ids string
}

// entriesOf returns the log entries that hold w and were applied before a position.
func (h *history) entriesOf(w *write, until int) []logEntry {
	var all []logEntry
	for at := w.calls[0].sent; at < until; at++ {
		e := &h.Trace.Events[at]
		if e.Kind != trace.Receive || !hasWrite(e.Text, w) ||
			slices.ContainsFunc(all, func(l logEntry) bool { return l.Group == e.Group && l.Index == e.Index }) {
			continue
		}
		all = append(all, logEntry{model.Step{Pos: at, Event: e}, selected(fieldsOf(e.Text), idName)})
	}
	return all
}

// hasWrite reports whether the text of a command has the key and the value of w.
func hasWrite(command string, w *write) bool {
	if !strings.Contains(command, w.value()) {
		return false
	}
	fields := fieldsOf(command)
	key, keyed := lookup(fields, keyName)
	value, _ := lookup(fields, valueName)
	kind, _ := lookup(fields, kindName)
	return keyed && key == w.calls[0].key && value == w.value() && !strings.EqualFold(kind, "get")
}

// replica is what one incarnation of a server had received from applyCh at some moment.
type replica struct {
	applied uint64 // the latest index
	// restored is its latest restart or snapshot delivery, if any. Its state up to
	// index base comes from a snapshot.
	restored model.Step
	base     uint64
	// rolledBack is true if that snapshot was older than the server's state.
	rolledBack bool
}

func (h *history) replicaAt(m Member, until int) replica {
	var r replica
	made, fresh := false, false
	for at := h.Begin; at < until; at++ {
		switch e := &h.Trace.Events[at]; {
		case e.Group != m.Group || e.Server != m.Server:
		case e.Kind == trace.Make && !e.Flag:
			if made {
				r, fresh = replica{restored: model.Step{Pos: at, Event: e}}, true
			}
			made = true
		case e.Kind == trace.Receive && e.Flag:
			r, fresh = replica{e.Index, model.Step{Pos: at, Event: e}, e.Index, e.Index > 0 && e.Index < r.applied}, e.Index == 0
		case e.Kind == trace.Receive:
			if fresh && e.Index > 0 {
				r.base = e.Index - 1
			}
			r.applied, fresh = e.Index, false
		}
	}
	return r
}

func containsValue(result string, w *write) bool {
	return w.value() != "" && strings.Contains(result, w.value())
}
