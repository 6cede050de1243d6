package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// contradiction is a set of operations on one key that cannot be linearized.
type contradiction struct {
	*test
	finding.Finding
	history []*trace.Operation // all operations on the key
	ops     []*trace.Operation
	last    execution // the one that returned last
}

// checkHistory returns the earliest contradiction among the clerks' operations, or nil. GaveUp is true
// if some operations could not be checked.
func (t *test) checkHistory() (first *contradiction, gaveUp bool) {
	byKey := map[string][]*trace.Operation{}
	for i, op := range t.operations {
		byKey[op.Key] = append(byKey[op.Key], &t.operations[i])
	}
	var x search
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if slices.ContainsFunc(byKey[key], func(op *trace.Operation) bool { return op.Truncated }) {
			x.gaveUp = true
		} else if ops := x.smallest(byKey[key]); ops != nil {
			last := slices.MaxFunc(ops, func(a, b *trace.Operation) int { return cmp.Compare(a.Returned, b.Returned) })
			if first == nil || last.Returned < first.last.Returned {
				first = &contradiction{test: t, history: byKey[key], ops: ops, last: execution{Operation: last}}
			}
		}
	}
	if first != nil {
		first.explain()
	}
	return first, x.gaveUp
}

func (c *contradiction) explain() {
	c.last = c.execution(c.last.Operation, c.last.Returned)
	c.Rule, c.At = notLinearizable, c.last.Returned
	if k := c.last.last; k != nil {
		c.Servers, c.Group = []int{k.server}, k.group
	}
	write := c.classify()
	proof := fmt.Sprintf(
		"No order of the %d operations below fits their results, "+
			"whether or not the other writes to key %q took effect.",
		len(c.ops), c.last.Key)
	if len(c.ops) == 1 {
		proof = fmt.Sprintf("No order of the writes to key %q explains the result of the operation below.", c.last.Key)
	}
	c.Because = proof + c.Because
	c.show("Operations that cannot be linearized:", c.ops)
	if write != nil && !slices.Contains(c.ops, write) {
		c.show("The write in question:", []*trace.Operation{write})
	}
}

// show adds a section about some operations. Of a long list it shows both ends.
func (c *contradiction) show(title string, ops []*trace.Operation) {
	section := finding.Section{Title: title}
	for i, op := range ops {
		if i < maxShown/2 || i >= len(ops)-maxShown/2 {
			x := c.execution(op, c.At)
			section.Lines = append(section.Lines, c.describe(x)...)
			c.Context = append(c.Context, op.Invoked, op.Returned)
			for _, e := range x.entries[:min(len(x.entries), 2)] {
				c.Evidence = append(c.Evidence, e.Pos)
			}
			if x.last != nil {
				c.Evidence = append(c.Evidence, x.last.sent)
			}
		} else if i == maxShown/2 {
			section.Lines = append(section.Lines, fmt.Sprintf("(%d more)", len(ops)-maxShown))
		}
	}
	c.Sections = append(c.Sections, section)
}

func (c *contradiction) add(format string, args ...any) {
	c.Because += " " + fmt.Sprintf(format, args...)
}

// classify chooses a more specific rule if one fits, and returns the write that it is about.
func (c *contradiction) classify() *trace.Operation {
	for _, op := range c.ops {
		if op.Err == errVersion && len(c.execution(op, c.At).requests) > 1 {
			c.add("%s returned ErrVersion after its request was sent more than once.", phrase.Operation(op))
			return nil
		}
	}
	if w := c.unstored(); w != nil {
		return w
	}
	output := c.last.Output
	if !c.last.HasOutput || len(output) < c.last.OutputLen {
		return nil
	}
	if c.last.Method == "Get" && c.last.abandoned() && output == "" {
		c.Rule = getAbandoned
		return nil
	}
	writes := slices.DeleteFunc(slices.Clone(c.history), func(op *trace.Operation) bool { return op.Value == "" || op.Invoked > c.At })
	for _, w := range writes {
		if n := strings.Count(output, w.Value); n > 1 && len(w.Value) > 2 && n > occurrences(writes, w.Value) {
			c.add("The last result has the value of %s %s.", phrase.Operation(w), phrase.Times(n))
			c.ops = slices.Compact([]*trace.Operation{w, c.last.Operation}) // these prove it by themselves
			c.explainTwice(c.execution(w, c.At))
			return w
		}
	}
	if own := c.last.Value; own != "" && strings.Contains(output, own) && occurrences(writes, own) == 1 {
		c.add("The result of %s contains the value that it appends.", phrase.Operation(c.last.Operation))
		return nil
	}
	for _, w := range slices.Backward(c.ops) {
		if w.Method == "Put" && !w.Versioned && w.Returned < c.last.Invoked && strings.Index(output, w.Value) > 0 {
			c.Rule = putNotReplacing
			c.add("The result has other text before the value of %s.", phrase.Operation(w))
			return w
		}
	}
	if output != "" && !slices.ContainsFunc(writes, func(w *trace.Operation) bool { return strings.HasPrefix(output, w.Value) }) {
		c.add("The result does not start with any value that was written to this key.")
		return nil
	}
	for _, w := range slices.Backward(writes) {
		if !strings.Contains(output, w.Value) && slices.ContainsFunc(c.ops, func(op *trace.Operation) bool {
			return op.Returned < c.last.Invoked && (op == w || strings.Contains(op.Output, w.Value))
		}) && c.mustShow(w) {
			c.add("The last result lacks the value of %s.", phrase.Operation(w))
			c.explainMissing(c.execution(w, c.At), slices.ContainsFunc(writes, func(later *trace.Operation) bool {
				return later.Method == "Append" && later.Invoked > w.Returned && strings.Contains(output, later.Value)
			}))
			return w
		}
	}
	return nil
}

// unstored returns an acknowledged Put with a version that the service's state shows to be lost, and explains it.
func (c *contradiction) unstored() *trace.Operation {
	for _, w := range slices.Backward(c.history) {
		if !w.Versioned || w.Method != "Put" || w.Err != errOK || !c.precedesLast(w) {
			continue
		}
		seen := c.last.OutputVersion
		if c.last.Method == "Put" {
			seen = c.last.Version
			if c.last.Err != errOK {
				seen = w.Version // it may have been rejected because of that
			}
		}
		because := c.Because
		if c.add("%s was acknowledged.", phrase.Operation(w)); seen <= w.Version && c.followStored(c.execution(w, c.At)) {
			c.Rule = writeLost
			return w
		}
		c.Because = because
		break
	}
	return nil
}

// mustShow reports whether w was acknowledged before the last operation began, and no Put that fits the result can have replaced it.
func (c *contradiction) mustShow(w *trace.Operation) bool {
	acknowledged := c.precedesLast(w) && cmp.Or(w.Err, errOK) == errOK
	return acknowledged && !slices.ContainsFunc(c.history, func(put *trace.Operation) bool {
		mayFollow := put.Invoked < c.At && (put.Returned < 0 || put.Returned > w.Invoked)
		return put.Method == "Put" && mayFollow && strings.HasPrefix(c.last.Output, put.Value)
	})
}

// occurrences counts how often the values of the writes contain a text.
func occurrences(writes []*trace.Operation, text string) (n int) {
	for _, w := range writes {
		n += strings.Count(w.Value, text)
	}
	return n
}

func (c *contradiction) explainTwice(w execution) {
	c.Rule = appliedTwice
	if len(w.entries) == 0 || w.last == nil {
		return
	}
	first, last := w.entries[0], w.entries[len(w.entries)-1]
	switch {
	case len(w.entries) == 1: // there are no copies to compare
	case w.requests[0].text != w.last.text:
		c.add("The clerk sent it as {%s}, and later as {%s}.", w.requests[0].text, w.last.text)
	case first.Group != last.Group:
		c.add("Two groups applied an entry with these arguments.")
	}
}

// explainMissing is for a result that lacks w. Skipped is true if the result has a later Append.
func (c *contradiction) explainMissing(w execution, skipped bool) {
	c.Rule = writeLost
	read := c.last.last
	if !w.abandoned() && c.followStored(w) {
		return
	}
	switch {
	case w.abandoned():
		c.add("The clerk returned from that write without a successful reply.")
	case read == nil || c.Size == 0 || len(w.entries) == 0:
	case w.entries[len(w.entries)-1].Group != read.group:
		c.add("One group applied its entry, and another replied to the last operation.")
	case c.appliedBefore(read.replied) < w.entries[0].Index:
		c.Rule = staleRead
		c.add("When it replied, %s had applied only up to index %d.", c.name(read.member), c.appliedBefore(read.replied))
	case len(c.last.entries) > 1 && !skipped:
		c.Rule = staleRead
		c.add("A Get with these arguments is in the log %s.", phrase.Times(len(c.last.entries)))
	case slices.ContainsFunc(c.replica(c.At), func(e model.Step) bool { return e.Pos > w.entries[0].Pos && (e.Flag || e.Kind == trace.Make) }):
		// It was restored, and the comparison of the replicas shows what it lost.
	case !skipped && (len(c.last.entries) == 0 || c.appliedBefore(read.sent) < w.entries[0].Index):
		c.Rule = staleRead
	}
}

// replica returns the deliveries and starts, before a position, of the server that replied to the last operation.
func (c *contradiction) replica(until int) (steps []model.Step) {
	for e := range c.Between(c.Begin, until) {
		if k := c.last.last; k != nil && (member{e.Group, e.Server}) == k.member && (e.Kind == trace.Receive || e.Kind == trace.Make) {
			steps = append(steps, e)
		}
	}
	return steps
}

// appliedBefore returns the last index that the replica had applied, or the highest possible one
// if it may have restored a snapshot that the trace does not show.
func (c *contradiction) appliedBefore(until int) uint64 {
	steps := c.replica(until)
	if n := len(steps); n == 0 || steps[n-1].Kind == trace.Make && !c.Compacted(until) {
		return 0
	} else if last := steps[n-1]; last.Kind != trace.Make && last.Index > 0 {
		return last.Index
	}
	return slices.MaxFunc(steps, func(a, b model.Step) int { return cmp.Compare(a.Index, b.Index) }).Index
}

// precedesLast reports whether op returned before the last operation began.
func (c *contradiction) precedesLast(op *trace.Operation) bool {
	return op.Returned >= 0 && op.Returned < c.last.Invoked
}
