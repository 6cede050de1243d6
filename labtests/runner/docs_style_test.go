package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const columnsMax = 120

// terms maps words that the documentation avoids to the standard term. Words that also have an
// ordinary meaning, such as "line" or "end", cannot be checked.
var terms = [][2]string{
	{`refus(e[sd]?|ing|als?)`, "reject"},
	{`hears?|heard|hearing`, "receive"},
	{`cut off`, "partitioned"},
	{`under way|on (its|their) way`, "in flight, in progress"},
	{`founds|founded|founding|founders?|found (a|the) cluster`, "bootstrap, initial member"},
	{`(stands?|stood|standing) for election`, "start an election"},
	{`office`, "leadership"},
	{`heirs?`, "transfer target"},
	{`keeps? to (the|its) leader`, "leader stickiness"},
	{`anew|afresh`, "again, reset"},
	{`farewells?`, "final AppendEntries"},
	{`seats?`, "membership flag"},
	{`tickets?`, "request ID"},
	{`hand(s|ed|ing)? out`, "return, deliver"},
	{`parcels?`, "shard transfer"},
	{`damage[ds]?`, "corrupt"},
	{`folders?`, "directory"},
	{`patience`, "timeout"},
	{`strangers?`, "non-member"},
	{`processors?`, "CPU"},
	{`(stands?|stood|standing) still`, "stall, stop"},
	{`wall's clock|limit of wall time`, "wall clock"},
	{`side by side`, "in parallel"},
	{`makes? no sense`, "is invalid"},
	{`(comes?|came) along`, "bundled"},
	{`stands? in for`, "replaces"},
	{`mend(s|ed|ing)?`, "heal, fix"},
	{`troubles?|mishaps?`, "fault"},
	{`weather`, "network conditions"},
	{`happenings`, "events"},
	{`dice`, "random number generator"},
	{`fates?`, "outcome"},
	{`wish(es)?`, "target membership, optional API"},
	{`breach(es)?`, "contract violation"},
	{`suspicions?`, "warning"},
	{`judge[sd]?`, "check"},
	{`who(m|ever)|(no|some|any|every)body`, "the noun"},
	{`tells? whether`, "reports whether"},
	{`(that|those) of`, "the noun"},
}

var termPatterns = func() (patterns []*regexp.Regexp) {
	for _, term := range terms {
		// A hyphen joins the word to a flag or to the name of a rule or a mutant, which never change.
		patterns = append(patterns, regexp.MustCompile(`(?i)(?:^|[^\w-])(`+strings.ReplaceAll(term[0], " ", `\s+`)+`)(?:$|[^\w-])`))
	}
	return patterns
}()

// Code spans and link targets hold names. Code blocks are checked, because they show what programs print.
var nameInProse = regexp.MustCompile("`[^`\n]+`|\\]\\([^)\\s]+\\)|connection refused")

// nonstandardTerms returns a message for each word of text that terms lists.
func nonstandardTerms(text string) (problems []string) {
	text = nameInProse.ReplaceAllString(text, "_")
	for i, pattern := range termPatterns {
		for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
			line := 1 + strings.Count(text[:at[2]], "\n")
			problems = append(problems, fmt.Sprintf("%d: %q: use %s", line, text[at[2]:at[3]], terms[i][1]))
		}
	}
	return problems
}

// withoutCode replaces the code blocks of a page by empty lines.
func withoutCode(page string) string {
	return fencedBlock.ReplaceAllStringFunc(page, func(block string) string {
		return strings.Repeat("\n", strings.Count(block, "\n"))
	})
}

// strayMarker matches the marker of a list item, a heading or a table row that follows other text in a line.
var strayMarker = regexp.MustCompile(`\S +\*( |$)|[.:;] +(-|#+|\d\.)( |$)|\| +\|-`)

// reflowedLines returns a message for each line into which a list, a heading or a table was wrapped like prose.
func reflowedLines(page string) (problems []string) {
	for i, line := range strings.Split(nameInProse.ReplaceAllString(withoutCode(page), "_"), "\n") {
		if found := strayMarker.FindString(line); found != "" && !strings.HasPrefix(line, "    ") {
			problems = append(problems, fmt.Sprintf("%d: %q: start the item on its own line", i+1, found))
		}
	}
	return problems
}

// longLines returns a message for each line of prose that is too wide. Tables and code cannot be wrapped.
func longLines(page string) (problems []string) {
	for i, line := range strings.Split(withoutCode(page), "\n") {
		columns := utf8.RuneCountInString(line)
		if columns > columnsMax && !strings.HasPrefix(line, "|") && !strings.HasPrefix(line, "![") && !strings.HasPrefix(line, "    ") {
			problems = append(problems, fmt.Sprintf("%d: %d columns: wrap it at %d", i+1, columns, columnsMax))
		}
	}
	return problems
}

func TestDocumentsUseStandardTermsAndShortLines(t *testing.T) {
	root := root(t)
	for _, page := range pages(t, root) {
		text := read(t, filepath.Join(root, page))
		for _, problem := range slices.Concat(nonstandardTerms(text), longLines(text), reflowedLines(text)) {
			t.Errorf("%s:%s", page, problem)
		}
	}
}

func TestStyleProblemsAreReported(t *testing.T) {
	long := strings.Repeat("é", columnsMax)
	page := "`--founders` and [rules](folder.md) in host-refuses, connection refused\nThe Folder is under\nway.\n" +
		"```\nnobody " + long + "\n```\n| " + long + " |\n" + long + "\n" + long + "."
	want := []string{
		`2: "under\nway": use in flight, in progress`, `2: "Folder": use directory`, `5: "nobody": use the noun`,
		"9: 121 columns: wrap it at 120",
	}
	if got := slices.Concat(nonstandardTerms(page), longLines(page)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReflowedListsAreReported(t *testing.T) {
	for page, want := range map[string]int{
		"* **One** runs. * **Two** ends. *\n**Three** waits.": 1,
		"- One runs. - Two ends; -\nthree waits.":             1,
		"The steps are: 1. Stop.\nWait. 2. Start.":            2,
		"The end. ## Limits":                                  1,
		"| a | b | |---|---| | 1 | 2 |":                       1,
		"* One\n  * Two, `a * b`, *three*\n\n1. Up to 2. Then -v.\n\n```\nx. - y * z\n```\n| | a |\n|---|---|": 0,
	} {
		if got := reflowedLines(page); len(got) != want {
			t.Errorf("%q: got %q, want %d problems", page, got, want)
		}
	}
}
