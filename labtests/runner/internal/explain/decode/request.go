package decode

import (
	"regexp"
	"slices"
	"strconv"

	"pontoon.dev/go-shim/trace"
)

// shownField matches a field in a message's Text.
var shownField = regexp.MustCompile(`(?:^| )([\pL\d_.]+):(\S*)`)

// integers returns the values of the integer fields in a message's Text.
func integers(m *trace.Message) []int64 {
	_, text := m.Missing()
	var values []int64
	for _, field := range shownField.FindAllStringSubmatch(text, -1) {
		if n, err := strconv.ParseInt(field[2], 10, 64); err == nil {
			values = append(values, n)
		}
	}
	return values
}

// observed is what the harness saw, against which a guess about fields is checked.
type observed struct {
	started    map[Position]bool   // the entries that Start created
	highest    int64               // the highest index among them
	led        map[ServerTerm]bool // the servers that reported leadership, by term
	replicated bool                // more than one server applied an entry
}

func observe(events []trace.Event) *observed {
	o, applier := &observed{started: map[Position]bool{}, led: map[ServerTerm]bool{}}, trace.None
	for i := range events {
		switch e := &events[i]; {
		case e.Kind == trace.Propose && e.Flag:
			o.started[Position{e.Term, e.Index}], o.led[ServerTerm{e.Server, e.Term}] = true, true
			o.highest = max(o.highest, int64(e.Index))
		case e.Kind == trace.State && e.Flag:
			o.led[ServerTerm{e.Server, e.Term}] = true
		case e.Kind == trace.Receive:
			o.replicated = o.replicated || applier != trace.None && applier != e.Server
			applier = e.Server
		}
	}
	return o
}

// partial is a request with missing fields, and the values of its unassigned integers.
type partial struct {
	at, from, to int
	message      *trace.Message
	values       []int64
}

// with returns the request with values[columns[i]] in the field missing[i].
func (p partial) with(missing []trace.Field, columns []int) trace.Message {
	m := *p.message
	for i, field := range missing {
		*m.Number(field) = uint64(p.values[columns[i]])
	}
	return m
}

// maxUnassigned bounds the integers of a request whose permutations are tried.
const maxUnassigned = 7

// inferRequests assigns integer fields whose names were not recognised.
func (d *Decoded) inferRequests() {
	var seen *observed
	for _, calls := range d.byMethod(func(k *rpc) bool { return !d.Message(k.sent).Known && d.Message(k.sent).Type != trace.Other }) {
		missing, rows := d.partials(calls)
		if len(rows) == 0 {
			continue
		}
		if seen == nil {
			seen = observe(d.Events)
		}
		columns := seen.assign(missing, rows)
		if columns == nil {
			continue
		}
		for _, row := range rows {
			m := d.edit(row.at)
			*m = row.with(missing, columns)
			_, m.Text = m.Missing()
			m.Known = true
		}
	}
}

// partials returns the requests of one method if they all lack the same integer fields.
func (d *Decoded) partials(calls []*rpc) (missing []trace.Field, rows []partial) {
	for i, k := range calls {
		e := &d.Events[k.sent]
		lacks, _ := e.Message.Missing()
		row := partial{k.sent, e.Server, e.Peer, e.Message, integers(e.Message)}
		if i == 0 {
			missing = lacks
		}
		if !slices.Equal(lacks, missing) || i > 0 && len(row.values) != len(rows[0].values) || len(row.values) > maxUnassigned {
			return nil, nil
		}
		rows = append(rows, row)
	}
	if len(missing) == 0 || slices.Contains(missing, trace.FieldEntryTerm) ||
		slices.ContainsFunc(missing, func(f trace.Field) bool { return rows[0].message.Number(f) == nil }) {
		return nil, nil
	}
	return missing, rows
}

// assign returns the column of each missing field, or nil if the values allow no
// assignment or several different ones. Among several, the paper's order wins.
func (o *observed) assign(missing []trace.Field, rows []partial) []int {
	var free []int
	for column := range rows[0].values {
		free = append(free, column)
	}
	for _, id := range []func(partial) int{func(p partial) int { return p.from }, func(p partial) int { return p.to }} {
		at := slices.IndexFunc(free, func(column int) bool {
			return !slices.ContainsFunc(rows, func(p partial) bool { return p.values[column] != int64(id(p)) })
		})
		if at >= 0 && len(free) > len(missing) { // a server ID
			free = slices.Delete(free, at, at+1)
		}
	}
	if len(free) == len(missing) && o.allows(missing, rows, free) {
		return free
	}
	var found []int
	for _, columns := range arrangements(free, len(missing)) {
		if !o.allows(missing, rows, columns) {
			continue
		}
		if found != nil && slices.ContainsFunc(rows, func(p partial) bool { return p.with(missing, found) != p.with(missing, columns) }) {
			return nil
		}
		found = columns
	}
	return found
}

// arrangements returns every ordered choice of n items.
func arrangements(items []int, n int) [][]int {
	if n == 0 {
		return [][]int{nil}
	}
	var all [][]int
	for i, first := range items {
		for _, rest := range arrangements(slices.Delete(slices.Clone(items), i, i+1), n-1) {
			all = append(all, append([]int{first}, rest...))
		}
	}
	return all
}

// allows reports whether an assignment gives every guessed field plausible values.
func (o *observed) allows(missing []trace.Field, rows []partial, columns []int) bool {
	guessesTerm, guessesCommit := slices.Contains(missing, trace.FieldTerm), slices.Contains(missing, trace.FieldLeaderCommit)
	leads, commits := !guessesTerm || len(o.led) == 0, !guessesCommit || !o.replicated
	entries := map[Position]bool{}
	for _, row := range rows {
		m := row.with(missing, columns)
		term, index, logTerm := int64(m.Term), int64(m.Index), int64(m.LogTerm)
		if guessesTerm && term < 1 || logTerm > term || guessesCommit && int64(m.Commit) > o.highest {
			return false
		}
		leads, commits = leads || o.led[ServerTerm{row.from, m.Term}], commits || int64(m.Commit) > 0
		if index > 0 || logTerm > 0 {
			entries[Position{m.LogTerm, m.Index}] = true
		}
		if m.Type == trace.AppendEntries && m.Entries > 0 {
			entries[Position{m.EntriesTerm, LastCovered(&m)}] = true
		}
	}
	guessesEntry := slices.ContainsFunc(missing, func(f trace.Field) bool { return f != trace.FieldTerm && f != trace.FieldLeaderCommit })
	return leads && commits && (!guessesEntry || o.created(entries, 0) || o.created(entries, 1))
}

// created reports whether Start created the entries, given that it counts from an index
// that is higher by offset. One in twenty may be unknown: a Start that returns after
// its server was replaced is not recorded.
func (o *observed) created(entries map[Position]bool, offset uint64) bool {
	unknown := 0
	for at := range entries {
		if int64(at.Term) <= 0 {
			return false
		}
		if !o.started[Position{at.Term, at.Index + offset}] {
			unknown++
		}
	}
	return unknown*20 <= len(entries)
}
