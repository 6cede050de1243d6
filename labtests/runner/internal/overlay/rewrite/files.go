package rewrite

import (
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// Files is one package of a lab tree, as it will be compiled. Files are named by their base names.
type Files struct {
	Dir    string
	Name   string   // the package's
	Kept   []string // the tree's files that are compiled
	Hidden []string // the tree's files that are left out
	Broken []string // a message for each file that does not compile with the replacement
	Inits  Inits    // that are left out
	Own    bool     // no file is replaced

	Harness []string // the lab's own files, if they are known

	Texts map[string]string // the files that replace or extend the tree's, and the new texts of kept files
	Added []string          // the names in Texts that extend them

	edits map[string][]edit
}

// KeepAll leaves a package as it is.
func KeepAll(dir, name string) (*Files, error) {
	f := &Files{Dir: dir, Name: name, Own: true, Texts: map[string]string{}}
	names, err := labtree.GoFiles(f.Dir)
	for _, name := range names {
		if IsBuilt(f.Dir, name) {
			f.Kept = append(f.Kept, name)
		}
	}
	return f, err
}

// IsBuilt reports whether go builds a file here: not one for another system, and
// not one marked //go:build ignore. A file that cannot be read so far counts as
// built, so that its error is reported.
func IsBuilt(dir, name string) bool {
	match, err := build.Default.MatchFile(dir, name)
	return match || err != nil
}

// PackageOf is the name in a file's package clause.
func PackageOf(path string) string {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly)
	if err != nil {
		return ""
	}
	return file.Name.Name
}

// Replaced returns the base names of the student's files that others stand in
// for, whether the tree has such a file or not.
func (f *Files) Replaced() []string {
	var names []string
	for name := range f.Texts {
		if !slices.Contains(f.Added, name) && !slices.Contains(f.Kept, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Imports returns what the package's files import, those of its tests if it is the one to
// test.
func (f *Files) Imports(tests bool) []string {
	var paths []string
	for _, name := range slices.Concat(f.Kept, f.Replaced()) {
		text, err := f.Read(name)
		if err != nil || !tests && strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
		if err != nil {
			continue // go will speak of it
		}
		for _, spec := range file.Imports {
			if path, err := strconv.Unquote(spec.Path.Value); err == nil && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// Read returns what a file of the package holds, edits aside.
func (f *Files) Read(name string) ([]byte, error) {
	if text, ok := f.Texts[name]; ok {
		return []byte(text), nil
	}
	return os.ReadFile(filepath.Join(f.Dir, name))
}

// Add puts one more file into the package.
func (f *Files) Add(name, text string) error {
	own, err := PrefixImports(text)
	if err != nil {
		return err
	}
	f.Texts[name] = own
	f.Added = append(f.Added, name)
	return nil
}

// IsHarness reports whether a file is the course's.
func (f *Files) IsHarness(name string) bool {
	return strings.HasSuffix(name, "_test.go") || slices.Contains(f.Harness, name) || slices.Contains([]string{"config.go", "persister.go", "test.go"}, name) ||
		name == "server.go" && (f.Name == "raft" || f.Name == "rsm")
}
