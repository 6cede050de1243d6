package explain_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/explain"
)

// record reads the recorded state of a finding's servers without the code under test in this package.
type record struct {
	*trace.Trace
	explain.Finding
	numbers []int64 // those that the claim's pattern captured
}

// values returns the values that some fields of a server had before an event, over all its incarnations.
func (r record) values(server, before int, fields ...trace.StateField) (all []int64) {
	constructing := map[trace.StateField]bool{}
	for _, l := range r.Trace.Lines {
		if l.Server != server || l.Before > before || !slices.Contains(fields, l.Field) {
			continue
		}
		// Of the values that Make assigns, only the last counts.
		inMake := l.Kind == trace.LineInitial || strings.HasSuffix(l.Stack, " Make")
		if inMake && constructing[l.Field] && l.Kind == trace.LineWrite {
			all = all[:len(all)-1]
		}
		all, constructing[l.Field] = append(all, l.Value), inMake
	}
	return all
}

func (r record) last(server int64, field trace.StateField) int64 {
	all := r.values(int(server), len(r.Events), field)
	return all[len(all)-1]
}

// fell reports whether a field of one of the finding's servers ever went down.
func (r record) fell(fields ...trace.StateField) bool {
	return slices.ContainsFunc(r.Servers, func(id int) bool { return !slices.IsSorted(r.values(id, len(r.Events), fields...)) })
}

func (r record) has(matches func(trace.Line) bool) bool {
	return slices.ContainsFunc(r.Trace.Lines, matches)
}

func (r record) restarted() bool {
	starts := map[int]int{}
	return slices.ContainsFunc(r.Events, func(e trace.Event) bool {
		if e.Kind == trace.Make && slices.Contains(r.Servers, e.Server) {
			starts[e.Server]++
		}
		return starts[e.Server] > 1
	})
}

// claims has passages of headlines and questions, each with what the recorded state must show for it to stand.
var claims = map[string]func(r record) bool{
	`did not commit it.*Server (\d+), leader.* had index (\d+)`:  func(r record) bool { return r.last(r.numbers[0], trace.StateCommit) < r.numbers[1] },
	`did not tell.*Server (\d+), leader.* committed index (\d+)`: func(r record) bool { return r.last(r.numbers[0], trace.StateCommit) >= r.numbers[1] },
	`A leader committed an entry (?:that no|of an).*Server (\d+), leader of term \d+, \D+ (\d+)`: func(r record) bool {
		return slices.Max(r.values(int(r.numbers[0]), r.At, trace.StateCommit)) >= r.numbers[1]
	},
	`Server (\d+) knew that.* up to index (\d+).*Is the applier woken`: func(r record) bool { return r.last(r.numbers[0], trace.StateCommit) > r.numbers[1] },
	`did not follow leaderCommit.*Server (\d+) knew that index (\d+)`:  func(r record) bool { return r.last(r.numbers[0], trace.StateCommit) < r.numbers[1] },
	`truncated the log|were lost in a restart`:                         func(r record) bool { return r.fell(trace.StateLogLength, trace.StateLogIndex) },
	`term went down|term was not restored`:                             func(r record) bool { return r.fell(trace.StateTerm) },
	`commitIndex went down|commitIndex fell`:                           func(r record) bool { return r.fell(trace.StateCommit) },
	`had currentTerm = \d+ instead of`:                                 func(r record) bool { return r.fell(trace.StateTerm) },
	`lastApplied fell`:                                                 func(r record) bool { return r.fell(trace.StateApplied) },
	`No server started an election`: func(r record) bool {
		return !r.has(func(l trace.Line) bool { return l.Field == trace.StateRole && l.Value == int64(trace.Candidate) })
	},
	`did not act as leader.*Server (\d+) had the votes`: func(r record) bool {
		return !r.has(func(l trace.Line) bool {
			return int64(l.Server) == r.numbers[0] && l.Field == trace.StateRole && l.Value == int64(trace.Leader) && l.At == r.Events[r.At].At
		})
	},
	`denied votes.*Server (\d+) denied.*(?:Is votedFor cleared when|value of an earlier term)`: func(r record) bool {
		votes := r.values(int(r.numbers[0]), r.At, trace.StateVote)
		return votes[len(votes)-1] >= 0
	},
	`Does Make set lastApplied`: func(r record) bool {
		return slices.ContainsFunc(r.Servers, func(id int) bool {
			return r.last(int64(id), trace.StateApplied) < r.last(int64(id), trace.StateSnapshot)
		})
	},
	`restored in Make|Does Make read|survive a restart`: record.restarted,
	`Give the channel a buffer`:                         func(r record) bool { return r.has(func(l trace.Line) bool { return l.Text == "chan send" }) },
	// The recorded variables always answer these.
	`resent unchanged.*Does every rejection lower nextIndex|Is the receiver of applyCh blocked|can a late reply lower it|%!`: func(record) bool { return false },
}

// contradictions returns the passages of the findings that the recorded lines of their trace contradict or answer.
func contradictions(t *trace.Trace, found []explain.Finding) (all []string) {
	if !slices.ContainsFunc(t.Lines, func(l trace.Line) bool { return l.Field == trace.StateCommit }) {
		return nil
	}
	for _, f := range found {
		text := f.Rule.Title + ". " + f.Because + " " + f.Rule.Check
		for pattern, stands := range claims {
			m := regexp.MustCompile(pattern).FindStringSubmatch(text)
			if m == nil {
				continue
			}
			r := record{Trace: t, Finding: f}
			for _, number := range m[1:] {
				n, _ := strconv.ParseInt(number, 10, 64) // the patterns capture only digits
				r.numbers = append(r.numbers, n)
			}
			if !stands(r) {
				all = append(all, fmt.Sprintf("the recorded state contradicts %q in: %s", pattern, text))
			}
		}
	}
	return all
}
