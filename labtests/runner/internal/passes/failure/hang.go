package failure

import (
	"regexp"
	"slices"
)

// testFunction matches the outermost frame of a test's goroutine.
var testFunction = regexp.MustCompile(`^Test\w*$`)

// Hang reads the goroutine dump of a process that was stopped at a time limit. It returns the test that
// was running, or "" if the dump does not show it, and lines that say where the goroutines were.
func Hang(output []byte, goRoot string) (test string, lines []string) {
	d := parseDump(sortLines(output).dump, goRoot)
	for _, g := range slices.Backward(d.goroutines) {
		if n := len(g.frames); n > 0 && testFunction.MatchString(g.frames[n-1].Function) {
			test = g.frames[n-1].Function
		}
	}
	return test, groups(d.goroutines)
}
