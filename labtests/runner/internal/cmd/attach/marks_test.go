package attach

import (
	"bytes"
	"go/build"
	"go/format"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var sources = map[string]string{
	"plain":                  "package raft\n",
	"empty":                  "",
	"leading blank lines":    "\n\npackage raft\n",
	"doc comment":            "// Package raft is mine.\npackage raft\n",
	"CRLF and BOM":           "\ufeff// mine\r\npackage raft\r\n",
	"no final newline":       "package raft",
	"own constraints":        "// Copyright\n\n//go:build !race || linux\n// +build !race linux\n\npackage raft\n",
	"old constraint":         "//+build !windows\n\npackage raft\n",
	"does not parse":         "package raft\n\nfunc (",
	"constraint in a string": "package raft\n\nconst s = `\n//go:build x\n" + disabledLine + "\n`\n",
}

func TestDisableExcludesAndEnableRestores(t *testing.T) {
	for name, text := range sources {
		disabled, dir := disable([]byte(text)), t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "raft.go"), disabled, 0o666); err != nil {
			t.Fatal(err)
		}
		if built, err := build.Default.MatchFile(dir, "raft.go"); built || err != nil {
			t.Errorf("%s: built %v, %v:\n%s", name, built, err, disabled)
		}
		if got := string(enable(disabled)); got != text {
			t.Errorf("%s: got %q, want %q", name, got, text)
		}
		if got := string(enable([]byte(text))); got != text {
			t.Errorf("%s: a file that was not disabled became %q", name, got)
		}
	}
}

// An editor formats the file on save, or git converts its line endings.
func TestEnableAfterReformatting(t *testing.T) {
	for _, name := range []string{"plain", "doc comment", "own constraints"} {
		formatted, err := format.Source(disable([]byte(sources[name])))
		if got := string(enable(formatted)); err != nil || got != sources[name] {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
		converted := bytes.ReplaceAll(disable([]byte(sources[name])), []byte("\n"), []byte("\r\n"))
		if got := string(enable(converted)); got != strings.ReplaceAll(sources[name], "\n", "\r\n") {
			t.Errorf("%s with CRLF: got %q", name, got)
		}
	}
}

func TestInspectTellsEditsFromReformatting(t *testing.T) {
	stamped := string(stamp("//", []byte("package raft\n\nvar x = 1\n")))
	for text, want := range map[string][2]bool{
		"package raft\n": {false, false},
		stamped:          {true, false},
		strings.ReplaceAll(stamped, "\n", "\r\n"): {true, false},
		stamped + "var y = 2\n":                   {true, true},
		"// my note\n" + stamped:                  {true, true},
	} {
		if generated, edited := inspect([]byte(text)); generated != want[0] || edited != want[1] {
			t.Errorf("%q: generated %v, edited %v", text, generated, edited)
		}
	}
}
