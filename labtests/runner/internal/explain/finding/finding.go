// Package finding defines rules, and the findings that the other packages report about them.
package finding

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Rule is something that Raft or a service must do. Programs may read its ID, which keeps its meaning.
type Rule struct {
	ID      string // such as "election-safety"
	Title   string // states what went wrong
	Section string // of the paper: "§5.2, Figure 3"
	Says    string // the rule in a sentence or two
	Read    string // a page under docs/, or ""
}

// Is reports whether r has the ID of one of the rules.
func (r Rule) Is(rules ...Rule) bool {
	return slices.ContainsFunc(rules, func(other Rule) bool { return other.ID == r.ID })
}

// Finding is a violation of a rule, or an observation about it.
type Finding struct {
	Rule     Rule
	At       int       // the position in Trace.Events of the event that shows it
	Servers  []int     // the servers that it concerns
	Group    uint16    // their group
	Because  string    // what happened, with names and numbers
	Context  []int     // the positions of the events to show with it, in order
	Evidence []int     // those of them that Because rests on
	Sections []Section // further evidence, printed after Because
	Lines    Section   // the lines of the code under test that did it, printed last
	Brief    []string  // the rows of lines that a short report shows, the most important first

	// Time is when a recorded line did what the title says. It is 0 if the event at At did.
	Time time.Duration

	Suspicion bool // it is an observation, and not a proven violation
	Fatal     bool // it reports the panic or the exit that ended the process
	Blocks    bool // it is an observation, but proves that the test could not go on
	Harmless  bool // the trace does not tie it to the failure
}

// Section is a titled list of facts. Leading spaces indent a line.
type Section struct {
	Title string
	Lines []string
	// Places has the source lines that Lines are about, such as "raft.go:80", without their callers.
	Places []string
}

// Moved returns f with the positions of its events translated.
func (f Finding) Moved(place func(at int) int) Finding {
	f.At, f.Context, f.Evidence = place(f.At), slices.Clone(f.Context), slices.Clone(f.Evidence)
	for _, positions := range [][]int{f.Context, f.Evidence} {
		for i, at := range positions {
			positions[i] = place(at)
		}
	}
	return f
}

// Adjustment is an argument of a report that adapts the rule's texts to one finding.
type Adjustment func(*Rule)

// Retitle replaces the title, unless the new one is empty.
func Retitle(title string) Adjustment { return func(r *Rule) { r.Title = cmp.Or(title, r.Title) } }

// Guide returns the command that prints the usual causes of a rule's findings.
func (r Rule) Guide() string {
	return "labrun guide " + strings.TrimSuffix(filepath.Base(cmp.Or(r.Read, PageOthers)), ".md")
}
