// Package planted provides the textbook Raft with deliberate bugs, for labrun's tests.
//
// One build has all the bugs. The environment variable BUG switches on those that it names, as in
// BUG=pre-vote+votes-twice. The edits that add them are in testdata/edits.txt.
package planted

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"pontoon.dev/labrun/internal/textbook"
)

var (
	//go:embed testdata/edits.txt
	edits string
	//go:embed testdata/bugs.go
	helpers string
)

// Files returns the texts of the Raft for the labs of 2023 and 2024, by file name.
func Files() (map[string]string, error) {
	files := textbook.Classic()
	for _, edit := range regexp.MustCompile(`(?m)^- (.*)\n\+ (.*)$`).FindAllStringSubmatch(edits, -1) {
		old, matches := strings.ReplaceAll(edit[1], "¶", "\n"), 0
		for name, text := range files {
			matches += strings.Count(text, old)
			files[name] = strings.ReplaceAll(text, old, strings.NewReplacer("¶", "\n", "$", old).Replace(edit[2]))
		}
		if matches != 1 {
			return nil, fmt.Errorf("the textbook Raft has %q %d times", old, matches)
		}
	}
	files["bugs.go"] = helpers
	return files, nil
}

// Has reports whether each bug that a value of BUG names exists.
func Has(bugs string) bool {
	for name := range strings.SplitSeq(bugs, "+") {
		if !strings.Contains(edits+helpers, `"`+name+`"`) {
			return false
		}
	}
	return true
}
