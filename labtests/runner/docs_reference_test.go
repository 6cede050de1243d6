package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

const (
	referencePage = "docs/reference.md"
	// The generated part of the page lies between these lines.
	generatedBegin = "<!-- Generated from labrun -h by UPDATE_DOCS=1 go -C labtests/runner test -run DocumentsList . -->\n"
	generatedEnd   = "<!-- End of the generated part. -->\n"
)

// helpEntry matches one flag in the output of flag.PrintDefaults: its name, its argument and its description.
var helpEntry = regexp.MustCompile(`(?m)^  (-[\w-]+(?: [^\t\n]+)?)(?:\n    )?\t(.*(?:\n    \t.*)*)`)

// flagTable returns the flags of labrun test as a Markdown table.
func flagTable(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	text.WriteString("\n| flag | meaning |\n|---|---|\n")
	escape := strings.NewReplacer("\n    \t", " ", "|", `\|`, "<", `\<`, "*", `\*`)
	_, stdout, stderr := result(t, command(t, nil, "test", "-h"))
	for _, m := range helpEntry.FindAllStringSubmatch(stdout+stderr, -1) {
		if m[1] == "-jobs int" { // the page must not depend on the machine
			m[2] = strings.Replace(m[2], fmt.Sprintf("(default %d)", runtime.NumCPU()), "(default one per CPU)", 1)
		}
		fmt.Fprintf(&text, "| `%s` | %s |\n", strings.ReplaceAll(m[1], "|", `\|`), escape.Replace(m[2]))
	}
	return text.String() + "\n"
}

func TestDocumentsListLabrunFlags(t *testing.T) {
	file := filepath.Join(root(t), referencePage)
	page := read(t, file)
	before, rest, hasBegin := strings.Cut(page, generatedBegin)
	_, after, hasEnd := strings.Cut(rest, generatedEnd)
	if !hasBegin || !hasEnd {
		t.Fatalf("%s must have the lines\n%s%s", referencePage, generatedBegin, generatedEnd)
	}
	want := before + generatedBegin + flagTable(t) + generatedEnd + after
	if os.Getenv("UPDATE_DOCS") != "" {
		if err := os.WriteFile(file, []byte(want), 0o666); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s is out of date: run UPDATE_DOCS=1 go -C labtests/runner test -run DocumentsList .", referencePage)
	}
}

// The identifier check covers the other direction: that every variable on the page exists.
func TestDocumentsListVariablesAndSimulatorFlags(t *testing.T) {
	root := root(t)
	page := read(t, filepath.Join(root, referencePage))
	files := sourceFiles(t, root)
	for _, kind := range []struct{ paths, lines, name string }{
		{`\.(go|rs)$`, `.*`, `"((?:PONTOON|LABRUN)_[A-Z_]+)"`},
		{`^Makefile$`, `.*## .*`, `\b([A-Z][A-Z_]+)=`},
		{`^rust/sim/src/`, `.*" =>.*`, `"(--[a-z-]+)"`},
	} {
		paths, lines, name := regexp.MustCompile(kind.paths), regexp.MustCompile(kind.lines), regexp.MustCompile(kind.name)
		found := 0
		for path, text := range files {
			if !paths.MatchString(path) || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/tests/") {
				continue
			}
			for _, m := range name.FindAllStringSubmatch(strings.Join(lines.FindAllString(text, -1), "\n"), -1) {
				if found++; !regexp.MustCompile("`" + m[1] + "[`= ]").MatchString(page) {
					t.Errorf("%s has %s: add it to %s", path, m[1], referencePage)
				}
			}
		}
		if found == 0 {
			t.Errorf("nothing matches %s in %s", kind.name, kind.paths)
		}
	}
}
