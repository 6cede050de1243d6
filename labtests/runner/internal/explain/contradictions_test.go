package explain_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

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
	return append([]int64{0}, all...)[len(all)]
}

// wrote reports whether a variable of one of the finding's servers was set to a value at a place.
func (r record) wrote(name, value, place string) bool {
	return r.has(func(l trace.Line) bool {
		return slices.Contains(r.Servers, l.Server) && l.Name == name && l.Text == value && strings.HasPrefix(l.Stack, place)
	})
}

// quotes match the recorded values in a finding, and capture the variable, the value and the place of its write.
var quotes = []*regexp.Regexp{
	regexp.MustCompile(`(\S+) = (\S+(?: \(last entry[^)]*\))?) \(set at (\S+)`),
	regexp.MustCompile(`(\S+) (?:fell|moved|changed) from [^.]*? to (\S+(?: \(last entry[^)]*\))?) at (\S+)`),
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

// claims has passages of findings, each with what the recorded state must show for it to stand.
var claims = map[string]func(r record) bool{
	`stayed below it.*Server (\d+) received acknowledgements of index (\d+)`: record.commitBelow,
	`did not follow leaderCommit.*Server (\d+) \D+ leaderCommit (\d+)`:       record.commitBelow,
	`did not tell.*Server (\d+) committed index (\d+)`:                       func(r record) bool { return !r.commitBelow() },
	`A leader committed an entry.*server (\d+) sent leaderCommit (\d+)`: func(r record) bool {
		return slices.Max(r.values(int(r.numbers[0]), r.At, trace.StateCommit)) >= r.numbers[1]
	},
	`truncated the log|were lost in a restart`: func(r record) bool {
		return r.fell(trace.StateLogLength, trace.StateLogIndex)
	},
	`term went down|had currentTerm = \d+ instead of`: func(r record) bool { return r.fell(trace.StateTerm) },
	`commitIndex went down|commitIndex fell`:          func(r record) bool { return r.fell(trace.StateCommit) },
	`lastApplied fell`:                                func(r record) bool { return r.fell(trace.StateApplied) },
	`did not act as leader.*Server (\d+) had the votes`: func(r record) bool {
		return !r.has(func(l trace.Line) bool {
			leads := l.Field == trace.StateRole && l.Value == int64(trace.Leader)
			return leads && int64(l.Server) == r.numbers[0] && l.At == r.Events[r.At].At
		})
	},
	`restarted|After (?:a|its) restart`: record.restarted,
	// Questions, guesses, states that a message only suggests, and broken formats.
	`\?|probably|may have|voted for itself|knew that|%!`: func(record) bool { return false },
}

// commitBelow reports whether the last commitIndex of the captured server is below the captured index.
func (r record) commitBelow() bool { return r.last(r.numbers[0], trace.StateCommit) < r.numbers[1] }

var compiled = sync.OnceValue(func() map[string]*regexp.Regexp {
	all := map[string]*regexp.Regexp{}
	for pattern := range claims {
		all[pattern] = regexp.MustCompile(pattern)
	}
	return all
})

// contradictions returns the passages of the findings that the recorded lines of their trace contradict.
func contradictions(t *trace.Trace, found []explain.Finding) (all []string) {
	if !slices.ContainsFunc(t.Lines, func(l trace.Line) bool { return l.Field == trace.StateCommit }) {
		return nil
	}
	for _, f := range found {
		text := f.Rule.Title + ". " + f.Because
		for _, quote := range quotes {
			for _, m := range quote.FindAllStringSubmatch(text, -1) {
				if !(record{Trace: t, Finding: f}).wrote(m[1], m[2], m[3]) {
					all = append(all, fmt.Sprintf("the recorded state lacks %q in: %s", m[0], text))
				}
			}
		}
		for pattern, stands := range claims {
			m := compiled()[pattern].FindStringSubmatch(text)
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

// givenUp returns the start of a trace, as if its test had stopped waiting for an agreement before an event.
func givenUp(t *trace.Trace, at int) *trace.Trace {
	end := trace.Event{At: t.Events[at].At, Kind: trace.Failure, Server: trace.None, Peer: trace.None, Text: "one(1) failed to reach agreement"}
	events := append(slices.Clone(t.Events[:at]), end)
	end.Kind, end.Text = trace.TestEnd, ""
	return &trace.Trace{Events: append(events, end), Lines: slices.DeleteFunc(slices.Clone(t.Lines), func(l trace.Line) bool { return l.Before >= at })}
}

func TestContradictionsAreDetected(t *testing.T) {
	write := func(field trace.StateField, name string, value int64) trace.Line {
		return trace.Line{Kind: trace.LineWrite, Field: field, Name: name, Value: value, Text: fmt.Sprint(value), Stack: "raft.go:7 step"}
	}
	run := &trace.Trace{Events: []trace.Event{{Kind: trace.Make}}, Lines: []trace.Line{write(trace.StateTerm, "currentTerm", 1), write(trace.StateCommit, "commitIndex", 2)}}
	for text, contradicted := range map[string]bool{
		"leaderCommit stayed below it. Server 0 received acknowledgements of index 2.":              true,
		"leaderCommit stayed below it. Server 0 received acknowledgements of index 3.":              false,
		"It did not tell its followers. Server 0 committed index 3.":                                true,
		"commitIndex did not follow leaderCommit. Server 0 accepted a request with leaderCommit 2.": true,
		"Server 0 had commitIndex = 2 (set at raft.go:7 step).":                                     false,
		"Server 0 had commitIndex = 1 (set at raft.go:7 step).":                                     true,
		"Server 0 had commitIndex = 2 (set at raft.go:8 step).":                                     true,
		"commitIndex fell from 3 to 2 at raft.go:7 step.":                                           true,

		"Is it restored in Make?": true,
	} {
		if got := contradictions(run, []explain.Finding{{Because: text, Servers: []int{0}}}); len(got) > 0 != contradicted {
			t.Errorf("%s: %q", text, got)
		}
	}
}
