package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// likelyImports are the names under which labrun's code could import a package.
var likelyImports = strings.Fields("atomic bytes clock debug filepath fmt hook maphash os probe protocol runtime signal strings sync synctest syscall testing time trace unsafe")

// shadowAll adds a file to package raft in dir that declares every predeclared identifier and
// likely import name that the package does not use itself.
func shadowAll(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	taken := map[string]bool{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			return err
		}
		for _, ident := range file.Unresolved {
			taken[ident.Name] = true
		}
		for name := range file.Scope.Objects {
			taken[name] = true
		}
		for _, spec := range file.Imports {
			taken[path.Base(strings.Trim(spec.Path.Value, `"`))] = true
		}
	}
	text := "package raft\n\n"
	for _, name := range append(types.Universe.Names(), likelyImports...) {
		if !taken[name] {
			text += fmt.Sprintf("var %s struct{}\n", name)
		}
	}
	if strings.Count(text, "var ") < 20 {
		return fmt.Errorf("too few names are left to shadow:\n%s", text)
	}
	return os.WriteFile(filepath.Join(dir, "shadow.go"), []byte(text), 0o666)
}

// The years have a GOPATH, relative imports, and a module with an old go line.
func TestPackageMayShadowAnyName(t *testing.T) {
	for _, year := range []int{2018, 2020, 2023} {
		l := newLab(t, year, func(dir string) error {
			raft := filepath.Join(dir, "src", "raft")
			textbookRaft(t, year, raft)
			return shadowAll(raft)
		})
		for _, clock := range []string{"-virtual", "-real"} {
			traces := t.TempDir()
			code, out, words := l.run(noTools(t), clock, "-impl", "own", "-part", "2A", "-trace", traces)
			kept, _ := filepath.Glob(filepath.Join(traces, "*.trace"))
			notices, _, _ := strings.Cut(words, "labrun: running 1 test of raft") // the final go test
			if code != 0 || len(kept) == 0 || strings.Count(notices, "\n") != 1 {
				t.Errorf("%d %s: exit code %d, %d traces\n%s%s", year, clock, code, len(kept), out, words)
			}
		}
	}
}
