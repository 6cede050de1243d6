package service

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// anomaly is a Get whose result no order of the clerks' writes allows.
type anomaly struct {
	read  *clientCall
	write *write
	twice bool // the write is in the result too often; otherwise it is missing
	count int  // of missing writes
	// old is set if the write is a Put that should have replaced this earlier write.
	old *write
}

// mismatch is a wrong value as the test reports it.
type mismatch struct{ key, want, got string }

var mismatchTexts = []*regexp.Regexp{
	regexp.MustCompile(`(?s)Get\((.*?)\): expected:\n(.*?)\nreceived:\n?(.*)`),
	regexp.MustCompile(`(?s)get wrong value, key (.*?), wanted:\n(.*?)\n, got\n?(.*)`),
	regexp.MustCompile(`Get\("(?P<key>.*?)"\) returned "(?P<got>.*?)"(?: \(\w+\))?, not "(?P<want>.*?)"`),
}

func mismatchOf(failure string) (mismatch, bool) {
	for _, text := range mismatchTexts {
		if m := text.FindStringSubmatch(failure); m != nil && text.SubexpIndex("got") == 2 {
			return mismatch{m[1], m[3], m[2]}, true
		} else if m != nil {
			return mismatch{m[1], m[2], strings.TrimSpace(m[3])}, true
		}
	}
	return mismatch{}, false
}

// String describes the difference between the two values.
func (m mismatch) String() string {
	head := 0
	for head < min(len(m.want), len(m.got)) && m.want[head] == m.got[head] {
		head++
	}
	want, got := m.want[head:], m.got[head:]
	for want != "" && got != "" && want[len(want)-1] == got[len(got)-1] {
		want, got = want[:len(want)-1], got[:len(got)-1]
	}
	switch {
	case got == "":
		return fmt.Sprintf("In the value of key %q, %d characters are missing after position %d.", m.key, len(want), head)
	case want == "":
		return fmt.Sprintf("The value of key %q has %d extra characters after position %d.", m.key, len(got), head)
	}
	return fmt.Sprintf("The value of key %q is %s instead of %s.", m.key, quoted(m.got), quoted(m.want))
}

func quoted(value string) string {
	const longest = 40
	if len(value) > longest {
		return fmt.Sprintf("%q…", value[:longest])
	}
	return fmt.Sprintf("%q", value)
}

// firstAnomaly returns the first wrong Get. If the test names a value, only that key counts.
func (h *history) firstAnomaly() (anomaly, bool) {
	m, named := mismatchOf(h.Failure())
	for _, r := range slices.Backward(h.reads) {
		if prefix, cut := strings.CutSuffix(r.result, "…"); named && r.key == m.key && cut && strings.HasPrefix(m.got, prefix) {
			r.result = m.got // the trace has only the beginning of a long value
			break
		}
	}
	for _, r := range h.reads {
		if named && r.key != m.key {
			continue
		}
		if a, wrong := h.checkRead(r); wrong {
			return a, true
		}
	}
	return anomaly{}, false
}

// checkRead splits a result into the values that were written, and compares them with
// the writes that were acknowledged before the Get began.
func (h *history) checkRead(r *clientCall) (anomaly, bool) {
	writes := h.writes[r.key]
	if end := slices.IndexFunc(writes, func(w *write) bool { return w.calls[0].sent > r.replied }); end >= 0 {
		writes = writes[:end]
	}
	byValue := map[string][]*write{}
	var lengths []int
	for _, w := range writes {
		if byValue[w.value()] = append(byValue[w.value()], w); w.value() != "" && !slices.Contains(lengths, len(w.value())) {
			lengths = append(lengths, len(w.value()))
		}
	}
	slices.SortFunc(lengths, func(a, b int) int { return b - a })
	rest, cut := strings.CutSuffix(r.result, "…")
	seen, first := map[string]int{}, ""
	for rest != "" {
		at := slices.IndexFunc(lengths, func(n int) bool { return n <= len(rest) && byValue[rest[:n]] != nil })
		if at < 0 {
			return anomaly{}, false
		}
		value := rest[:lengths[at]]
		if len(seen) == 0 {
			first = value
		}
		same := byValue[value]
		if seen[value]++; seen[value] > len(same) {
			return anomaly{read: r, write: same[len(same)-1], twice: true}, true
		}
		rest = rest[len(value):]
	}
	if put := unreplaced(r, writes, byValue[first], seen); put != nil {
		return anomaly{read: r, write: put, old: byValue[first][0]}, true
	}
	if cut {
		return anomaly{}, false
	}
	// The result starts with a Put. Writes that began after its acknowledgement must be in it.
	bases := slices.DeleteFunc(slices.Concat(byValue[first], byValue[""]), func(w *write) bool { return !w.put })
	a := anomaly{read: r}
	for _, w := range writes {
		overwritten := slices.ContainsFunc(bases, func(base *write) bool { return !base.before(w.calls[0].sent) })
		if w.before(r.sent) && seen[w.value()] == 0 && !overwritten {
			if a.count++; a.write == nil {
				a.write = w
			}
		}
	}
	return a, a.write != nil
}

// unreplaced returns a Put that was acknowledged before a Get began, and began after all writes
// that can have produced the start of its result. The Put's own value must be empty or in the result.
func unreplaced(r *clientCall, writes, starts []*write, seen map[string]int) *write {
	for _, put := range slices.Backward(writes) {
		if put.calls[0].kind == "put" && put.before(r.sent) && (put.value() == "" || seen[put.value()] > 0) && len(seen) > 0 &&
			!slices.ContainsFunc(starts, func(w *write) bool { return !w.before(put.calls[0].sent) }) {
			return put
		}
	}
	return nil
}

var missingElement = regexp.MustCompile(`missing element (.+?) in Append result`)

// abandoned returns a write that the test expects in a value although no server acknowledged it.
func (h *history) abandoned() *write {
	if element := missingElement.FindStringSubmatch(h.Failure()); element != nil {
		for _, key := range slices.Sorted(maps.Keys(h.writes)) {
			for _, w := range h.writes[key] {
				if w.acked == nil && w.value() == element[1] {
					return w
				}
			}
		}
	}
	m, named := mismatchOf(h.Failure())
	for _, w := range slices.Backward(h.writes[m.key]) {
		if named && w.acked == nil && w.value() != "" && strings.Contains(m.want, w.value()) && !strings.Contains(m.got, w.value()) {
			return w
		}
	}
	return nil
}
