package benchreport

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// The keys of values that only labrun's probe reports.
const (
	rpcsKey      = "rpcs_per_op"
	heartbeatKey = "heartbeat_ms"
)

// A question is one line of the answer for the user's Raft.
type question struct {
	label string
	rows  string // the first row whose name starts so, and that has a value, answers it
	key   string
	unit  string
	// The words for another Raft with a lower, about the same and a higher value. The first and the last have a factor.
	// Without words for a lower value, those for a higher one are said of the user's Raft.
	lower, same, higher string
}

var questions = []question{
	{"Latency", "seq/", MedianLatency.Key, "ms for a command", "is %s times as fast", "is about as fast", "takes %s times as long"},
	{"Throughput with one client", "seq/", Throughput.Key, "commands a second", "takes %s times as long", "is about as fast", "is %s times as fast"},
	{"Throughput with many in flight", "outstanding", Throughput.Key, "commands a second", "takes %s times as long", "is about as fast", "is %s times as fast"},
	{"RPCs", "seq/", rpcsKey, "for a command", "", "sends about as many", "sends %s times as many"},
}

// answer says in plain words how one of the user's Rafts compares.
func (d *Document) answer(w io.Writer, yours int) {
	impl := d.Implementations[yours]
	if impl.Failure != "" {
		fmt.Fprintln(w)
		wrap(w, "", fmt.Sprintf("Your Raft (%s) does not build:", impl.Name))
		fmt.Fprintln(w, "  "+impl.Failure) // an editor finds the position only if it is on one line
		return
	}
	var lines []string
	for _, q := range questions {
		if line := d.answerTo(q, yours); line != "" {
			lines = append(lines, line)
		}
	}
	if lines == nil {
		return
	}
	fmt.Fprintln(w)
	wrap(w, "", fmt.Sprintf("Your Raft (%s):", impl.Name))
	for _, line := range append(lines, d.slownessRemark(yours)) {
		wrap(w, "  ", line)
	}
}

// rowWith returns the first row with a prefix in which an implementation has a value. Otherwise it returns false,
// and the first such row in which it ran, if any.
func (d *Document) rowWith(prefix, key string, implementation int) (ran Row, ok bool) {
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			c := r.Cells[implementation]
			if !strings.HasPrefix(r.Name, prefix) || c.Runs == 0 {
				continue
			}
			if _, ok := c.value(key); ok {
				return r, true
			}
			if ran.Cells == nil {
				ran = r
			}
		}
	}
	return ran, false
}

// answerTo returns "" if the Raft ran in no row that answers the question.
func (d *Document) answerTo(q question, yours int) string {
	r, ok := d.rowWith(q.rows, q.key, yours)
	switch {
	case r.Cells == nil:
		return ""
	case !ok && r.Cells[yours].Failure != "":
		return fmt.Sprintf("%s: no result, because %s failed (see above).", q.label, r.Name)
	case !ok:
		return q.label + ": it finished no command in time."
	}
	var clauses []string
	for _, other := range d.references(r, yours) {
		equal, commands := r.equalWork(other, yours)
		if ratio, ok := equal.quotient(other, yours, q.key); ok && ratio.value > 0 {
			clauses = append(clauses, q.words(shorten(d.Implementations[other].Name), ratio)+d.conditions(r, yours, other, commands))
		}
	}
	own := fmt.Sprintf("%s: %s %s", q.label, number(r.Cells[yours].Values[q.key]), q.unit)
	return strings.Join(append([]string{own}, clauses...), "; ") + "."
}

// words describes another Raft, given its value divided by the user's.
func (q question) words(other string, ratio quotient) string {
	switch {
	case ratio.isTie():
		return other + " " + q.same
	case ratio.value > 1:
		return other + " " + fmt.Sprintf(q.higher, rounded(ratio.value))
	case q.lower == "":
		return "yours " + fmt.Sprintf(q.higher, rounded(1/ratio.value)) + " as " + other
	default:
		return other + " " + fmt.Sprintf(q.lower, rounded(1/ratio.value))
	}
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

// rounded prints a positive number with two significant digits.
func rounded(x float64) string {
	exponent := math.Floor(math.Log10(x)) - 1
	if exponent < 0 {
		return fmt.Sprintf("%.*f", int(-exponent), x)
	}
	unit := math.Pow(10, exponent)
	return number(math.Round(x/unit) * unit)
}

// references returns the implementations of a row with which a user's Raft is compared in words:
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
