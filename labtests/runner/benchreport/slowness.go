package benchreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

const (
	// heartbeatKey is the key of a value that only labrun's probe reports.
	heartbeatKey = "heartbeat_ms"
	// shortestPollMS is the least idle time of a command that suggests a timer. Polling loops usually sleep for 10 or 20 ms.
	shortestPollMS = 4
	// slowFactor is how many times as long as another Raft a slow one takes for a command.
	slowFactor = 2
)

const timerAdvice = "Check that Start sends the entry, and that a reply commits and applies it, without waiting for the next tick. " +
	"See slow-replication in: labrun guide other-findings"

// slownessRemark returns advice for a slow Raft, or else the textbook Raft's result. It returns "" if it has neither.
func (d *Document) slownessRemark(yours int) string {
	r, ok := d.sequentialRow(MedianLatency.Key, yours)
	if !ok {
		return ""
	}
	return cmp.Or(d.heartbeatRemark(yours), d.pollingRemark(r, yours), d.textbookRemark(r, yours))
}

// heartbeatRemark returns a sentence if each command seems to wait for heartbeats, and otherwise "".
func (d *Document) heartbeatRemark(yours int) string {
	r, ok := d.sequentialRow(heartbeatKey, yours)
	if !ok {
		return ""
	}
	values := r.Cells[yours].Values
	multiple := ""
	switch intervals := values[MedianLatency.Key] / values[heartbeatKey]; {
	case intervals >= 0.7 && intervals < 1.5:
	case intervals >= 1.5 && intervals < 2.5:
		multiple = "twice "
	default:
		return ""
	}
	return fmt.Sprintf("Its latency is about %sits heartbeat interval of %s ms, so each command probably waits for a timer. %s",
		multiple, rounded(values[heartbeatKey]), timerAdvice)
}

// pollingRemark returns a sentence if the servers are idle for most of each command, and otherwise "".
func (d *Document) pollingRemark(r Row, yours int) string {
	// A slow network or a busy machine makes other Rafts wait too.
	freeCPUs := (1 - d.Others) * float64(max(d.CPUs, 1))
	waitsAsLong := func(other int) bool { return r.Cells[other].isMostlyIdle(freeCPUs) && !r.isSlower(yours, other) }
	if !r.Cells[yours].isMostlyIdle(freeCPUs) || slices.ContainsFunc(d.references(r, yours), waitsAsLong) {
		return ""
	}
	values := r.Cells[yours].Values
	return fmt.Sprintf("A command takes %s ms, but only %s ms of CPU time, so it probably waits for a timer, such as the time.Sleep of a polling loop. %s",
		rounded(values[MedianLatency.Key]), rounded(values[CPU.Key]/1000), timerAdvice)
}

// isMostlyIdle reports whether most of a command's latency is not CPU time, and is long enough for a timer. CPU time
// takes longer if other processes leave less than one CPU.
func (c Cell) isMostlyIdle(freeCPUs float64) bool {
	cpuMS := c.Values[CPU.Key] / 1000
	busyMS := cpuMS / min(max(freeCPUs, 0.1), 1)
	return cpuMS > 0 && c.Values[MedianLatency.Key]-busyMS >= max(cpuMS, shortestPollMS)
}

// isSlower reports whether an implementation takes much longer for a command than another.
func (r Row) isSlower(one, other int) bool {
	ratio, ok := r.onEqualWork().quotient(one, other, MedianLatency.Key)
	return ok && ratio.value >= slowFactor
}

// textbookRemark says what a Raft in the usual style achieves, if the user's is slow and the row has the textbook Raft.
func (d *Document) textbookRemark(r Row, yours int) string {
	textbook := slices.IndexFunc(d.Implementations, func(impl Implementation) bool { return impl.Name == "textbook" })
	if textbook < 0 || r.Cells[textbook].whyNoRatio() != "" {
		return ""
	}
	equal := r.onEqualWork()
	latency, ok := equal.Cells[textbook].value(MedianLatency.Key)
	isFaster := func(other int) bool { return r.isSlower(yours, other) }
	isSlow := r.Cells[yours].partial() || slices.ContainsFunc(d.references(r, yours), isFaster)
	if !ok || latency <= 0 || !isSlow {
		return ""
	}
	ending := ""
	switch {
	case r.Cells[textbook].partial() && r.Cells[yours].partial():
		ending = ", and timed out too"
	case r.Cells[textbook].partial():
		ending = ", and timed out"
	}
	return fmt.Sprintf("For comparison, the textbook Raft, which is written in the usual student style, took %s ms for a command%s%s.",
		rounded(latency), d.conditions(r, yours, textbook, equal.commands), ending)
}

// sequentialRow returns the first row with one client in which an implementation has a value.
func (d *Document) sequentialRow(key string, implementation int) (Row, bool) {
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			if _, ok := r.Cells[implementation].value(key); ok && strings.HasPrefix(r.Name, "seq/") {
				return r, true
			}
		}
	}
	return Row{}, false
}

// conditions says in parentheses if a ratio covers only the first commands, or two networks.
func (d *Document) conditions(r Row, yours, other, commands int) string {
	var all []string
	if commands > 0 {
		all = append(all, "first "+english.Plural(commands, "command", ""))
	}
	if !d.isSameNetwork(r, yours, other) {
		all = append(all, otherNetwork)
	}
	if all == nil {
		return ""
	}
	return " (" + strings.Join(all, ", ") + ")"
}

// references returns the implementations of a row by which a user's Raft counts as slow:
// Pontoon and the textbook Raft, or else the first other one.
func (d *Document) references(r Row, yours int) []int {
	var usual, all []int
	for i, impl := range d.Implementations {
		if i == yours || r.Cells[i].whyNoRatio() != "" {
			continue
		}
		all = append(all, i)
		if slices.Contains([]string{"pontoon", "textbook"}, impl.Name) {
			usual = append(usual, i)
		}
	}
	if usual == nil {
		return all[:min(len(all), 1)]
	}
	return usual
}
