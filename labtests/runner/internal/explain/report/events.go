package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/layout"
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
	last, requests := -1, w.requests(indices)
	for _, at := range indices {
		e := &w.t.Events[at]
		mark := map[bool]string{false: "   ", true: "==>"}[at == f.At]
		if last >= 0 && e.At-w.t.Events[last].At > time.Second {
			w.line("    %10s", "...")
		}
		last = at
		w.event(e, requests[at], mark, servers)
	}
	w.line("")
}

// requests returns, by position, the request that each of some events belongs to.
func (w *writer) requests(positions []int) map[int]*trace.Message {
	found, waiting := map[int]*trace.Message{}, map[uint64][]int{} // waiting is by call ID
	rest := slices.Sorted(slices.Values(positions))
	for at := 0; len(rest) > 0 || (len(waiting) > 0 && at >= 0); at-- {
		if len(waiting) == 0 {
			at = rest[len(rest)-1]
		}
		e := &w.t.Events[at]
		for ; len(rest) > 0 && rest[len(rest)-1] == at; rest = rest[:len(rest)-1] {
			if e.Message != nil {
				waiting[e.Message.ID] = append(waiting[e.Message.ID], at)
			}
		}
		if e.Kind == trace.Send && e.Message != nil {
			for _, later := range waiting[e.Message.ID] {
				found[later] = e.Message
			}
			delete(waiting, e.Message.ID)
		}
	}
	return found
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
	indent, lines := slices.Index(servers, owner)*(column+2), layout.Wrap(text, "", "", column)
	w.line("%s %10s  %*s%s", mark, phrase.Clock(e.At), indent, "", strings.Join(lines, "\n"+strings.Repeat(" ", 18+indent)))
}

// choose returns the events to show.
func (w *writer) choose(f finding.Finding, v View, servers []int) []int {
	if v.Around == 0 && v.Servers == nil {
		return f.Context
	}
	around := cmp.Or(v.Around, model.Around)
	var chosen []int
	for at := range w.t.Events {
		e := &w.t.Events[at]
		near := (e.At-w.t.Events[f.At].At).Abs() <= around && e.Group == f.Group
		_, inContext := slices.BinarySearch(f.Context, at)
		if at == f.At || (near || inContext) && slices.Contains(servers, decode.Owner(e)) {
			chosen = append(chosen, at)
		}
	}
	return chosen
}
