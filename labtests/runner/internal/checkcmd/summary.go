package checkcmd

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/lab/conformance/rig"
)

// screenLines leaves one line of a standard terminal for the prompt.
const screenLines = 23

// severity orders the summary. A lower value comes first.
type severity int

const (
	crash severity = iota
	deadlock
	brokenInvariant
	wrongAction
	noProgress // which any of the others can cause
)

func (f *Finding) severity() severity {
	switch {
	case f.crashed():
		return crash
	case f.brokenRule() == rig.CallsReturn.ID:
		return deadlock
	case gaveUp.MatchString(f.briefSeen()):
		return noProgress
	case f.Violated != nil:
		return brokenInvariant
	}
	return wrongAction
}

func (f *Finding) brokenRule() string {
	if f.Violated != nil {
		return f.Violated.ID
	}
	return f.ID
}

// isSameBug reports whether two findings break the same rule at the same line. Different callers make
// different bugs, because many share an accessor of the log. A line that was reached without a caller matches any.
func (f *Finding) isSameBug(other *Finding) bool {
	if f.place.Stack == "" || f.brokenRule() != other.brokenRule() {
		return false
	}
	a, b := f.place.Stack+" < ", other.place.Stack+" < "
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// distinctBugs returns the first finding of each bug, the most severe first, and the other findings.
func distinctBugs(findings []*Finding) (bugs, repeats []*Finding) {
	bySeverity := func(a, b *Finding) int { return cmp.Compare(a.severity(), b.severity()) }
	for _, f := range slices.SortedStableFunc(slices.Values(findings), bySeverity) {
		if slices.ContainsFunc(bugs, f.isSameBug) {
			repeats = append(repeats, f)
		} else {
			bugs = append(bugs, f)
		}
	}
	return bugs, repeats
}

// summaryLines returns the entries of the bugs and the advice in at most room lines. Advice gives way only
// if the first bug would otherwise lose its full entry, or another bug its only line.
func summaryLines(bugs []*Finding, repeats int, advice []*Finding, room int) []string {
	var adviceLines []string
	for _, f := range advice {
		adviceLines = append(adviceLines, f.oneLine("Advice: ", f.recommendation()))
	}
	if len(bugs) == 0 {
		return limit(adviceLines, room, "advice")
	}
	heading := "Summary. One bug can cause several entries, so fix the first and check again."
	if repeats > 0 {
		heading += fmt.Sprintf(" (%d more at these lines: see -v)", repeats)
	}
	room-- // for the heading
	needed := len(bugs[0].entry(1)) + len(bugs) - 1
	adviceLines = limit(adviceLines, room-needed, "advice")
	return slices.Concat([]string{heading}, bugLines(bugs, room-len(adviceLines)), adviceLines)
}

// bugLines gives as many bugs a full entry as leaves one line for each of the others. The first always gets one.
func bugLines(bugs []*Finding, room int) []string {
	var full, short []string
	for i, f := range bugs {
		entry, later := f.entry(i+1), len(bugs)-i-1
		fits := short == nil && len(full)+len(entry)+later <= room
		if i == 0 || fits {
			full = append(full, entry...)
		} else {
			short = append(short, f.oneLine(entryNumber(i+1), f.briefSeen()))
		}
	}
	return append(full, limit(short, room-len(full), "findings")...)
}

// limit replaces the lines that do not fit by one that counts them.
func limit(lines []string, room int, noun string) []string {
	kept := max(room, 1) - 1
	if len(lines) <= kept+1 {
		return lines
	}
	return append(lines[:kept:kept], fmt.Sprintf("Further %s: %d, which -v prints.", noun, len(lines)-kept))
}

func entryNumber(n int) string { return fmt.Sprintf("%2d. ", n) }

// entry says what happened, at which line or else against which rule, and how to see the rest.
func (f *Finding) entry(number int) []string {
	const indent = "    "
	lines := shorten(wrapped(entryNumber(number), f.briefSeen()+" "+f.laggards()), maxFieldLines)
	context := ""
	if f.place.Stack != "" {
		context = f.place.Stack + " " + f.place.Action + "."
	} else if f.Tested != nil {
		context = "The scenario tests: " + f.Tested.Text
	} else if f.Violated != nil {
		context = "That violates: " + f.Violated.Text
	}
	if context != "" {
		lines = append(lines, shorten(wrapped(indent, context), maxFieldLines)...)
	}
	return append(lines, indent+cmp.Or(f.Replay, "For the details, add -run "+f.Scenario))
}

// appliedState matches one server in the text of rig.Cluster.States.
var appliedState = regexp.MustCompile(`(S\d) [a-z ]+ term \d+ and has applied up to index (\d+)`)

// laggards says which of the servers that should have applied a command are behind. It is "" for other findings.
func (f *Finding) laggards() string {
	awaited, states, _ := strings.Cut(f.Seen, " did not all apply ")
	var servers []string
	var applied []int
	for _, m := range appliedState.FindAllStringSubmatch(states, -1) {
		if strings.Contains(awaited, m[1]) {
			index, _ := strconv.Atoi(m[2]) // it has only digits
			servers = append(servers, m[1])
			applied = append(applied, index)
		}
	}
	if len(servers) < 2 {
		return ""
	}
	highest := slices.Max(applied)
	var behind []string
	for i, server := range servers {
		if applied[i] < highest {
			behind = append(behind, fmt.Sprintf("%s is behind, at index %d of %d.", server, applied[i], highest))
		}
	}
	return cmp.Or(strings.Join(behind, " "), fmt.Sprintf("Each has applied up to index %d.", highest))
}

// recommendation returns the first sentence of the rule that a piece of advice is about. Its observation
// would make sense only with the steps.
func (f *Finding) recommendation() string {
	for _, rule := range []*RuleRecord{f.Violated, f.Tested} {
		if rule != nil && rule.ID == f.ID {
			return strings.SplitAfter(rule.Text, ". ")[0]
		}
	}
	return f.briefSeen()
}

// oneLine is the shortest form of an entry. It ends with the flag that shows the rest.
func (f *Finding) oneLine(prefix, sentence string) string {
	if line, _, _ := strings.Cut(f.place.Stack, " "); line != "" {
		prefix += line + ": "
	}
	text := prefix + strings.Join(strings.Fields(sentence), " ")
	flag := " (-run " + f.Scenario + ")"
	if room := width - len(flag); len(text) > room {
		text = text[:strings.LastIndexByte(text[:room-1], ' ')] + " …" // the prefix has a space
	}
	return text + flag
}
