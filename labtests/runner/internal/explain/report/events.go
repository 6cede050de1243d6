package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// events writes the events around f: in two columns if there are two servers.
func (w *writer) events(f finding.Finding, v View) {
	servers := f.Servers
	if v.Servers != nil {
		servers = v.Servers
	}
	indices := w.choose(f, v, servers)
	if len(servers) == 2 {
		w.line("    %10s  %-*s  %s", "time", column, fmt.Sprintf("server %d", servers[0]), fmt.Sprintf("server %d", servers[1]))
	}
	last, sent := -1, w.requests(indices)
	for _, at := range indices {
		e := &w.t.Events[at]
		mark := "   "
		if at == f.At {
			mark = "==>"
		}
		if last >= 0 && e.At-w.t.Events[last].At > time.Second {
			w.line("    %10s", "...")
		}
		last = at
		var request *trace.Message
		if e.Message != nil {
			request = sent[e.Message.ID]
		}
		w.event(e, request, mark, servers)
	}
	w.line("")
}

// requests returns the requests that some events belong to, by ID.
func (w *writer) requests(indices []int) map[uint64]*trace.Message {
	sent := map[uint64]*trace.Message{}
	for _, at := range indices {
		if m := w.t.Events[at].Message; m != nil {
			sent[m.ID] = nil
		}
	}
	for i := range w.t.Events {
		e := &w.t.Events[i]
		if e.Kind != trace.Send || e.Message == nil {
			continue
		}
		if _, wanted := sent[e.Message.ID]; wanted {
			sent[e.Message.ID] = e.Message
		}
	}
	return sent
}

func (w *writer) event(e *trace.Event, request *trace.Message, mark string, servers []int) {
	text, owner := phrase.Event(e, request), decode.Owner(e)
	if len(servers) != 2 || !slices.Contains(servers, owner) {
		whose := ""
		if owner >= 0 {
			whose = fmt.Sprintf("server %d ", owner)
		}
		w.line("%s %10s  %s%s", mark, phrase.Clock(e.At), whose, text)
		return
	}
	indent := 0
	if owner == servers[1] {
		indent = column + 2
	}
	for i, line := range wrapped(text, column) {
		if i == 0 {
			w.line("%s %10s  %s%s", mark, phrase.Clock(e.At), strings.Repeat(" ", indent), line)
		} else {
			w.line("%16s%s  %s", "", strings.Repeat(" ", indent), line)
		}
	}
}

// choose returns the events to show.
func (w *writer) choose(f finding.Finding, v View, servers []int) []int {
	if v.Around == 0 && v.Servers == nil {
		return f.Context
	}
	around := v.Around
	if around == 0 {
		around = model.Around
	}
	chosen := map[int]bool{f.At: true}
	for _, at := range f.Context {
		chosen[at] = slices.Contains(servers, decode.Owner(&w.t.Events[at])) || at == f.At
	}
	here := w.t.Events[f.At].At
	for at := range w.t.Events {
		e := &w.t.Events[at]
		if gap := e.At - here; gap <= around && gap >= -around && e.Group == f.Group && slices.Contains(servers, decode.Owner(e)) {
			chosen[at] = true
		}
	}
	maps.DeleteFunc(chosen, func(_ int, show bool) bool { return !show })
	return model.SortedIDs(chosen)
}
