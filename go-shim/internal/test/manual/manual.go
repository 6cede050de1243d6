// Package manual lets a test read the section of the manual that an error names, as an operator would.
package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	reference = regexp.MustCompile(`See (docs/[\w/-]+\.md)#([\w-]+)`)
	heading   = regexp.MustCompile(`(?m)^#+ `)
	link      = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)
)

// sectionOf returns the first section that an error or a text names, on one line and without the targets of its links.
// The test's package must be directly below go-shim.
func sectionOf(t testing.TB, message any) string {
	t.Helper()
	named := reference.FindStringSubmatch(fmt.Sprint(message))
	if named == nil {
		t.Fatalf("no section is named in: %v", message)
	}
	page, err := os.ReadFile(filepath.Join("../..", named[1]))
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range heading.Split(string(page), -1) {
		if title, text, _ := strings.Cut(section, "\n"); strings.EqualFold(strings.ReplaceAll(title, " ", "-"), named[2]) {
			return strings.Join(strings.Fields(link.ReplaceAllString(text, "$1")), " ")
		}
	}
	t.Fatalf("%s has no section %s", named[1], named[2])
	return ""
}

// Expect checks that the section which an error names has each of the steps, in that order.
func Expect(t testing.TB, message any, steps ...string) {
	t.Helper()
	rest := sectionOf(t, message)
	for _, step := range steps {
		var isFound bool
		if _, rest, isFound = strings.Cut(rest, step); !isFound {
			t.Fatalf("the section lacks the step %q, or has it too early: %v", step, message)
		}
	}
}
