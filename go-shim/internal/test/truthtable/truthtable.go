// Package truthtable tests a decision against a table that covers every combination of its inputs.
package truthtable

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// Inputs has a value for each input, by the name of its column.
type Inputs map[string]string

// Is reports whether an input is "yes".
func (in Inputs) Is(name string) bool { return in[name] == "yes" }

// Check calls decide for every combination of the values that a table names, and compares the results.
//
// The first line names the columns, and the last column is the result. A cell lists values with commas
// between them, or is * for any value. Each combination must match exactly one row.
func Check(t testing.TB, table string, decide func(Inputs) string) {
	t.Helper()
	var lines [][]string
	for line := range strings.SplitSeq(strings.TrimSpace(table), "\n") {
		lines = append(lines, strings.Fields(line))
	}
	names, rows := lines[0][:len(lines[0])-1], lines[1:]
	all := combinations(names, rows)
	if len(all) == 0 {
		t.Fatal("a column names no value")
	}
	for _, in := range all {
		matching := slices.DeleteFunc(slices.Clone(rows), func(row []string) bool { return !matches(row, names, in) })
		if len(matching) != 1 {
			t.Errorf("%v matches %d rows", in, len(matching))
		} else if got, want := decide(in), matching[0][len(names)]; got != want {
			t.Errorf("%v: got %s, want %s", in, got, want)
		}
	}
}

func combinations(names []string, rows [][]string) []Inputs {
	all := []Inputs{{}}
	for column, name := range names {
		var extended []Inputs
		for _, in := range all {
			for _, value := range valuesOf(column, rows) {
				in[name] = value
				extended = append(extended, maps.Clone(in))
			}
		}
		all = extended
	}
	return all
}

func valuesOf(column int, rows [][]string) (values []string) {
	for _, row := range rows {
		if row[column] != "*" {
			values = append(values, strings.Split(row[column], ",")...)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func matches(row, names []string, in Inputs) bool {
	for column, name := range names {
		if row[column] != "*" && !slices.Contains(strings.Split(row[column], ","), in[name]) {
			return false
		}
	}
	return true
}
