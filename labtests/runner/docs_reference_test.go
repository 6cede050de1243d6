package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The identifier check covers the other direction: that every variable on the page exists.
func TestDocumentsListEnvironmentVariables(t *testing.T) {
	const referencePage = "docs/reference.md"
	root := root(t)
	page := read(t, filepath.Join(root, referencePage))
	sources, variable := regexp.MustCompile(`\.(go|rs)$`), regexp.MustCompile(`"((?:PONTOON|LABRUN)_[A-Z_]+)"`)
	found := 0
	for path, text := range sourceFiles(t, root) {
		if !sources.MatchString(path) || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/tests/") {
			continue
		}
		for _, m := range variable.FindAllStringSubmatch(text, -1) {
			if found++; !regexp.MustCompile("`" + m[1] + "[`= ]").MatchString(page) {
				t.Errorf("%s has %s: add it to %s", path, m[1], referencePage)
			}
		}
	}
	if found == 0 {
		t.Error("the sources name no environment variable")
	}
}
