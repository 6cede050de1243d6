package checkcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/inject/conformance/rig"

	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
	"pontoon.dev/labrun/internal/layout"
)

// screenLines leaves one line of a standard terminal for the prompt.
const screenLines = 23

// maxSentenceLines limits only text that labrun does not control, such as the message of a panic.
const maxSentenceLines = 5

// severity orders the summary. A lower value comes first.
type severity int

const (
	crash severity = iota
	deadlock
	brokenInvariant
	unsafeAction
	wrongAction
	needlessElection
	noProgress // which any of the others can cause
)

func (f *Finding) severity() severity {
	switch {
	case f.crashed():
		return crash
	case f.Blocked != "":
		return deadlock
	case f.facts.LeftTerm:
		return needlessElection
	case f.Violated != nil && !f.facts.Waited:
		return brokenInvariant
	case f.breaksSafety():
		return unsafeAction
	case f.facts.Waited:
		return noProgress
	}
	return wrongAction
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

// form is how much an entry of the summary says. Every form has the whole observation.
type form int

const (
	shortForm  form = iota // with the line, its action if that is the cause, and the flags that show the rest
	middleForm             // also with what that line did
	fullForm               // also with the rule, and the whole command
)

// summaryLines returns the entries of the bugs and the advice in at most room lines. The first bug always has the
// full form. Every other entry gets the short form before any gets a longer one.
func summaryLines(bugs []*Finding, repeats int, advice []*Finding, room int) []string {
	var lines []string
	if len(bugs) > 0 {
		lines = []string{"Summary. One bug can cause several entries, so fix the first and check again."}
		if repeats > 0 {
			lines[0] += fmt.Sprintf(" (%s left out)", layout.Count(repeats, "likely duplicate"))
		}
		lines = append(lines, bugs[0].entry(entryNumber(1), fullForm)...)
		bugs = bugs[1:]
	} else if len(advice) > 0 {
		lines = []string{"Summary. The labs allow the following."}
	}
	var entries, adviceEntries [][]string
	for i, f := range bugs {
		entries = append(entries, f.entry(entryNumber(i+2), shortForm))
	}
	for _, f := range advice {
		adviceEntries = append(adviceEntries, f.entry("Advice: ", shortForm))
	}
	room -= len(lines)
	entries, counted := limit(entries, room-min(len(advice), 1), "findings")
	room -= len(slices.Concat(entries...)) + len(counted)
	adviceEntries, countedAdvice := limit(adviceEntries, room, "advice")
	room -= len(slices.Concat(adviceEntries...)) + len(countedAdvice)
	for _, longer := range []form{middleForm, fullForm} {
		for i, entry := range entries {
			if other := bugs[i].entry(entryNumber(i+2), longer); len(other)-len(entry) <= room {
				entries[i] = other
				room -= len(other) - len(entry)
			}
		}
	}
	return slices.Concat(lines, slices.Concat(entries...), counted, slices.Concat(adviceEntries...), countedAdvice)
}

// limit returns the entries that fit into some lines. If it leaves any out, it also returns a line that counts them.
func limit(entries [][]string, room int, noun string) (kept [][]string, counted []string) {
	if len(entries) == 0 || len(slices.Concat(entries...)) <= room {
		return entries, nil
	}
	for kept = entries; len(kept) > 0 && len(slices.Concat(kept...)) >= room; {
		kept = kept[:len(kept)-1]
	}
	return kept, []string{fmt.Sprintf("Further %s: %d, which -v prints.", noun, len(entries)-len(kept))}
}

func entryNumber(n int) string { return fmt.Sprintf("%2d. ", n) }

// entry says what happened, where, and how to see the rest.
func (f *Finding) entry(prefix string, length form) []string {
	const indent = "    "
	paragraph := func(prefix, text string) []string { return shorten(wrapped(prefix, text), maxSentenceLines) }
	switch {
	case length == fullForm:
		lines := paragraph(prefix, f.sentence())
		for _, text := range f.context() {
			lines = append(lines, paragraph(indent, text)...)
		}
		return append(lines, indent+cmp.Or(f.Replay, "For the details, add "+f.flags()))
	case f.Line == "":
		return f.withFlags(paragraph(prefix, f.sentence()), prefix)
	case f.place.IsCause:
		return f.withFlags(paragraph(prefix, f.sentence()+" "+phrase.Lines(f.place.Stack)+" "+f.place.Action+"."), prefix)
	case length == middleForm:
		return f.withFlags(paragraph(prefix, f.sentence()+" "+f.place.String()), prefix)
	}
	return f.withFlags(paragraph(prefix, phrase.Lines(f.place.Stack)+": "+f.sentence()), prefix)
}

// context returns the sentence about a finding's line. Unless that line is the fault itself, it adds the
// evidence from the trace, or else the rule.
func (f *Finding) context() (sentences []string) {
	if f.Line != "" {
		sentences = append(sentences, f.place.String())
	}
	switch {
	case f.heldAt != "":
		sentences = append(sentences, f.aboutHeldLock()...)
	case f.fault.traced:
		sentences = append(sentences, f.Seen)
	case f.hasOffendingLine():
	case f.Tested != nil && f.Tested.ID == f.ID:
		sentences = append(sentences, "The scenario tests: "+f.Tested.Text)
	case f.Violated != nil && (f.Line == "" || !f.facts.Waited):
		sentences = append(sentences, "That violates: "+f.Violated.Text)
	}
	return sentences
}

// withFlags ends an entry with the flags that show its details. They stay in one piece.
func (f *Finding) withFlags(lines []string, prefix string) []string {
	flags, last := "("+f.flags()+")", len(lines)-1
	if len(lines[last])+1+len(flags) > width {
		return append(lines, strings.Repeat(" ", len(prefix))+flags)
	}
	lines[last] += " " + flags
	return lines
}

func (f *Finding) flags() string {
	if f.isRandom() {
		return fmt.Sprintf("-run %s -seed %d -count 1", f.Scenario, f.Seed) // which shortens it again
	}
	return "-run " + f.Scenario
}

// sentence returns the observation. For a stall, it says which servers are behind instead of listing all states.
// A deadlock whose cause is known needs no other calls as context.
func (f *Finding) sentence() string {
	if observed, _, hasContext := strings.Cut(f.facts.Brief, ". "); hasContext && f.Blocked != "" && f.place.IsCause {
		return observed + "."
	}
	states := f.awaited()
	if f.topic() != source.OfStall || len(f.facts.Servers) < 2 || f.advice || len(states) == 0 {
		return f.facts.Brief
	}
	highest := slices.MaxFunc(states, func(a, b rig.State) int { return a.Applied - b.Applied }).Applied
	var behind []string
	for _, s := range states {
		if s.Applied < highest {
			behind = append(behind, fmt.Sprintf("S%d is behind, at index %d of %d.", s.ID, s.Applied, highest))
		}
	}
	switch {
	case !slices.ContainsFunc(states, func(s rig.State) bool { return s.Leads }):
		return f.facts.Brief + " None of them leads."
	case behind == nil:
		return f.facts.Brief + fmt.Sprintf(" Each has applied up to index %d.", highest)
	}
	return f.facts.Brief + " " + strings.Join(behind, " ")
}
