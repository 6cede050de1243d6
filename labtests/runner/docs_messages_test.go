package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// namedSection matches a page of the manual in a source file, with its section if there is one.
var namedSection = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

// missingSections returns the pages and sections that a source file names and the manual lacks.
func missingSections(root, source string) (missing []string) {
	for _, m := range namedSection.FindAllStringSubmatch(source, -1) {
		if !leads(root+"/"+m[1], m[2]) {
			missing = append(missing, m[0])
		}
	}
	return missing
}

func TestDocumentsHaveEverySectionThatAMessageNames(t *testing.T) {
	root, count := root(t), 0
	for path, source := range sourceFiles(t, root) {
		if strings.HasSuffix(path, "_test.go") || !strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, ".rs") {
			continue
		}
		count += strings.Count(source, "See docs/")
		for _, name := range missingSections(root, source) {
			t.Errorf("%s names %s, which does not exist", path, name)
		}
	}
	if count == 0 {
		t.Error("no message names a section")
	}
	got := missingSections(root, `"See docs/recover.md#no-leader. See docs/recover.md#no-such, or docs/no-such.md"`)
	if want := []string{"docs/recover.md#no-such", "docs/no-such.md"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
