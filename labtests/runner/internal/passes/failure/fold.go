// Package failure summarizes the output of a failed test: its messages, data races and goroutine dump.
package failure

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/virtual"
)

// Summary is what matters of a failed run's output.
type Summary struct {
	Text   string   // in one line
	Lines  []string // for the screen
	Folded int      // lines of the output that are not among them
	Loop   string   // where a goroutine stopped the virtual clock, if one did
	// Bug is true after a panic or a data race, which a busy machine does not explain.
	Bug bool

	Crash     *Crash  // nil unless a panic or a fatal error ended the process
	LockWaits []Frame // where goroutines wait for a lock, if the output has their stacks
}

// Crash is a panic or a fatal error.
type Crash struct {
	Reason string  // as the runtime printed it, such as "panic: index 1 is outside [2, 5]"
	Stack  []Frame // of the goroutine, innermost first
}

// How many lines of each sort are shown.
const (
	mostLog    = 6 // of what the test says by t.Fatal and its like
	mostPlain  = 8 // of what it printed last
	mostRaces  = 3
	mostFrames = 8
	mostGroups = 8 // of goroutines
)

var (
	logLine   = regexp.MustCompile(`^ {4,}\w[\w.-]*\.go:\d+: `)
	raceLine  = regexp.MustCompile(`^ {4,}testing\.go:\d+: race detected`)
	usageLine = regexp.MustCompile(`^Usage( of \S+)?:$`)
	stamp     = regexp.MustCompile(`^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(\.\d+)? `)
	colorCode = regexp.MustCompile(`\x1b\[[0-9;]*[mK]`)
)

// sorted is a failed test's output, taken apart.
type sorted struct {
	title string   // the lab's "Test (2A): ..."
	log   []string // of the testing package
	races []race
	dump  []string // from a panic on
	// survived is true if the test failed after the dump, which is then of a server's process.
	survived bool
	plain    []string // all else
	lines    int
}

// reportsFailure reports whether the test itself printed a line, through t.Fatal or the like.
func reportsFailure(line string) bool {
	return strings.HasPrefix(line, virtual.Fatal) || logLine.MatchString(line)
}

func sortLines(output []byte) *sorted {
	s := &sorted{}
	var block []string // of a data race
	inRace, inLog := false, false
	all := slices.Collect(strings.Lines(colorCode.ReplaceAllString(string(output), "")))
	for i := 0; i < len(all); i++ {
		text := strings.TrimRight(all[i], "\r\n")
		s.lines++
		switch {
		case s.dump != nil && !s.survived && !reportsFailure(text):
			s.dump = append(s.dump, text)
		case s.dump != nil && !s.survived:
			s.survived = true
			s.lines--
			i-- // read the line again
		case text == raceRule && inRace:
			s.races, inRace = append(s.races, parseRace(block)), false
		case inRace:
			block = append(block, text)
		case text == raceRule:
			block, inRace = nil, true
		case startsDump(text) && s.dump == nil:
			s.dump = []string{text}
		case strings.HasPrefix(text, virtual.Fatal):
			reason, places := fatal(text, all[i+1:])
			s.log, inLog = append(s.log, reason), false
			s.lines += places
			i += places
			continue
		case logLine.MatchString(text):
			s.log, inLog = append(s.log, text), true
			continue
		case inLog && strings.HasPrefix(text, "        "):
			s.log = append(s.log, text)
			continue
		case s.title == "" && strings.HasPrefix(text, "Test") && strings.Contains(text, "..."):
			s.title = text
		default:
			s.plain = append(s.plain, text)
		}
		inLog = false
	}
	if inRace {
		s.races = append(s.races, parseRace(block))
	}
	if usage := slices.IndexFunc(s.plain, usageLine.MatchString); usage > 0 && s.title == "" {
		s.plain = s.plain[:usage] // package flag prints its error first
	}
	return s
}

var (
	placeInLine = regexp.MustCompile(`([\w.-]+\.go:\d+)\b`)
	testsPlace  = regexp.MustCompile(`_tests?\.go:`)
)

// fatal writes why a test of 2025 or later fails as other years do: the first place in a
// file of tests, and the reason. It takes so many of the lines that follow.
func fatal(reason string, rest []string) (line string, places int) {
	at := ""
	for _, line := range rest {
		match := placeInLine.FindString(line)
		if !strings.HasPrefix(line, "\t") && !strings.HasPrefix(line, " ") && !strings.Contains(match, "test") {
			break
		}
		places++
		if at == "" || !testsPlace.MatchString(at) && testsPlace.MatchString(match) {
			at = match
		}
	}
	if at == "" {
		return "    " + reason, places
	}
	return "    " + at + ": " + strings.TrimPrefix(reason, virtual.Fatal), places
}

// Fold summarizes a failed test's output. Frames below goRoot, Go's own directory, do not count.
func Fold(o *virtual.Outcome, goRoot string) Summary {
	s := sortLines(o.Output)
	d := parseDump(s.dump, goRoot)
	races := foldRaces(s.races, goRoot)
	var f Summary
	shown := 0 // lines of the output
	show := func(lines ...string) {
		f.Lines = append(f.Lines, lines...)
		shown += len(lines)
	}
	if s.title != "" {
		show(s.title)
	}
	show(repeats(first(messages(s.log), mostLog))...)
	for _, r := range first(races, mostRaces) {
		show(r.lines()...)
	}
	if len(races) > mostRaces {
		f.Lines = append(f.Lines, fmt.Sprintf("    %d more data races", len(races)-mostRaces))
	}
	loop, found := d.loop()
	switch how := o.How(); {
	case found && strings.Contains(d.title, virtual.Spins):
		f.Loop = loop.Place
		show(d.title, "    the loop is at "+loop.String())
	case found && strings.Contains(d.title, virtual.Waits):
		f.Loop = loop.Place
		show(d.title, "    it waits at "+loop.String())
	case len(s.dump) > 0:
		show(d.lines(how == "hang" || d.title == virtual.Locked || strings.HasPrefix(d.title, "fatal error: "))...)
	case how == "exit" || f.Lines == nil:
		show(repeats(last(s.plain, mostPlain))...)
	}
	f.Text, f.Bug = text(o, s, d, races), len(races) > 0 || d.crashed() && o.How() != "hang"
	if o.How() == "panic" {
		f.Crash = d.crash()
	}
	f.LockWaits = d.lockWaits()
	if f.Loop != "" {
		f.Text += ", at " + loop.Place
	}
	f.Folded = max(0, s.lines-shown)
	return f
}

// text returns a failure in one line.
func text(o *virtual.Outcome, s *sorted, d *dump, races []*race) string {
	switch how := o.How(); {
	case s.survived && d.crashed() && how != "hang":
		return d.text()
	case how == "hang" && o.Late:
		return o.Reason
	case how == "hang":
		return strings.TrimPrefix(strings.SplitN(d.title, " [", 2)[0], "panic: ")
	}
	for _, line := range s.log {
		if !raceLine.MatchString(line) {
			return strings.TrimSpace(line)
		}
	}
	switch plain := last(s.plain, 1); {
	case d.title != "":
		return d.text()
	case len(races) > 0:
		return races[0].text()
	case (o.How() == "exit" || o.Reason == "") && len(plain) > 0:
		return stamp.ReplaceAllString(plain[0], "")
	}
	return o.Reason
}

// messages joins the lines of each message if the screen may not have room for all, so that its end remains.
func messages(log []string) (all []string) {
	for _, line := range log {
		if n := len(all); n > 0 && len(log) > 2 && strings.HasPrefix(line, "        ") && !logLine.MatchString(line) {
			all[n-1] += " " + strings.TrimSpace(line)
		} else {
			all = append(all, line)
		}
	}
	return all
}

// repeats folds lines that follow their like.
func repeats(lines []string) []string {
	var kept []string
	for i := 0; i < len(lines); {
		n := 1
		for i+n < len(lines) && lines[i+n] == lines[i] {
			n++
		}
		line := lines[i]
		if n > 1 {
			line = fmt.Sprintf("%s  (%d times)", line, n)
		}
		kept = append(kept, line)
		i += n
	}
	return kept
}

func first[T any](all []T, n int) []T { return all[:min(n, len(all))] }

func last(lines []string, n int) []string {
	end := len(lines)
	for end > 0 && strings.TrimSpace(stamp.ReplaceAllString(lines[end-1], "")) == "" {
		end--
	}
	// Repeats count as one.
	begin, distinct := end, 0
	for begin > 0 && distinct < n {
		begin--
		if begin == 0 || lines[begin] != lines[begin-1] {
			distinct++
		}
	}
	return lines[begin:end]
}
