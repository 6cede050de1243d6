package labtree

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// searchDepth is how many levels below a directory Nested looks for checkouts.
const searchDepth = 4

// Around returns the directory to open for a user whose working directory is dir: the
// nearest Raft with tests of its own or the nearest checkout, at dir or above it. The
// result is "" if there is none.
func Around(dir string) string {
	for at := dir; ; at = filepath.Dir(at) {
		if hasRaftTests(at) {
			return at
		}
		if src, raft := locate(at); src != "" {
			// In a checkout with both raft and raft1, the packages of 2024 and earlier use raft.
			classic := filepath.Join(src, "raft")
			older := &Tree{Src: src}
			if raft != classic && isClassic(classic) && !slices.Contains([]string{"", "mr"}, older.Holds(dir)) {
				return classic
			}
			return at
		}
		if at == filepath.Dir(at) {
			return ""
		}
	}
}

// Nested returns the checkout in a subdirectory of dir, or "" if there is none. Several
// checkouts are an error. The home, temporary and root directories are not searched.
func Nested(dir string) (string, error) {
	if home, _ := os.UserHomeDir(); slices.Contains([]string{realDir(home), realDir(filepath.Clean(os.TempDir())), filepath.Dir(dir)}, dir) {
		return "", nil
	}
	switch found := below(dir, searchDepth); len(found) {
	case 0:
		return "", nil
	case 1:
		return found[0], nil
	default:
		return "", fmt.Errorf("%s holds %d lab checkouts, such as %s and %s: go to one, or name it with -lab", dir, len(found), found[0], found[1])
	}
}

// below finds checkouts. It skips hidden directories, symbolic links and Pontoon's own labs.
func below(dir string, depth int) (found []string) {
	if isFile(filepath.Join(dir, "go-shim", "go.mod")) {
		return nil
	}
	entries, _ := os.ReadDir(dir) // an unreadable directory holds nothing that could be tested
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		switch {
		case !entry.IsDir() || strings.ContainsAny(entry.Name()[:1], "._"):
		case Is(path) || hasRaftTests(path):
			found = append(found, path)
		case depth > 1:
			found = append(found, below(path, depth-1)...)
		}
	}
	return found
}

// CheckPartial returns an error if dir, which is in no complete checkout, is in a
// directory that has some of the lab's packages.
func CheckPartial(dir string) error {
	names := []string{"raft1", "raft", "labrpc"}
	for _, p := range packages {
		names = append(names, p.Dir)
	}
	for at := dir; ; at = filepath.Dir(at) {
		for _, src := range []string{filepath.Join(at, "src"), at} {
			for _, name := range names {
				// Further up, a directory of such a name may be an unrelated project.
				related := at == dir || src != at && isDir(filepath.Join(at, ".git")) || isFile(filepath.Join(src, "go.mod")) || Within(filepath.Join(src, name), dir)
				if files, _ := GoFiles(filepath.Join(src, name)); len(files) > 0 && related {
					return fmt.Errorf("%s has the lab's package %s, but not both raft and labrpc: add them, or name another checkout with -lab", src, name)
				}
			}
		}
		if at == filepath.Dir(at) {
			return nil
		}
	}
}

// Within reports whether dir is outer or lies inside it.
func Within(outer, dir string) bool {
	rel, err := filepath.Rel(outer, dir)
	return err == nil && filepath.IsLocal(rel)
}

// HasRaft reports whether the package in dir declares a type Raft.
func HasRaft(dir string) bool {
	return slices.ContainsFunc(parseDir(dir), func(f sourceFile) bool {
		return slices.ContainsFunc(f.Decls, func(decl ast.Decl) bool {
			gen, ok := decl.(*ast.GenDecl)
			return ok && slices.ContainsFunc(gen.Specs, func(spec ast.Spec) bool {
				t, ok := spec.(*ast.TypeSpec)
				if !ok || t.Name.Name != "Raft" {
					return false
				}
				_, isInterface := t.Type.(*ast.InterfaceType)
				return !isInterface
			})
		})
	})
}

// hasRaftTests reports whether dir holds the tests of the Raft lab: the election test
// that every year has, or a Raft together with tests whose names end in a part.
func hasRaftTests(dir string) bool {
	names, _ := GoFiles(dir)
	if !slices.ContainsFunc(names, isTestFile) {
		return false
	}
	var tests []Test
	for _, f := range parseDir(dir) {
		if isTestFile(f.name) {
			tests = append(tests, testsOf(f.name, f.File)...)
		}
	}
	return slices.ContainsFunc(tests, func(t Test) bool { return strings.HasPrefix(t.Name, "TestInitialElection") }) ||
		digitOf(tests) != 0 && HasRaft(dir)
}

func isTestFile(name string) bool { return strings.HasSuffix(name, "_test.go") }

// Uses reports whether the checkout's Raft is in dir or imports the package in dir.
func (t *Tree) Uses(dir string) bool {
	return dir == t.Raft || slices.ContainsFunc(importsOf(parseDir(t.Raft)), func(path string) bool {
		return strings.HasSuffix("/"+path, "/"+filepath.Base(dir))
	})
}

// sourceFile is a parsed Go file with its base name.
type sourceFile struct {
	*ast.File
	name string
}

// parseDir parses the Go files in dir. A file with syntax errors contributes the part
// that parses; go reports the errors when it compiles the package.
func parseDir(dir string) []sourceFile {
	var files []sourceFile
	names, _ := GoFiles(dir)
	for _, name := range names {
		if file, _ := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution); file != nil && file.Name.Name != "" {
			files = append(files, sourceFile{file, name})
		}
	}
	return files
}

func importsOf(files []sourceFile) []string {
	var paths []string
	for _, f := range files {
		for _, spec := range f.Imports {
			if path, err := strconv.Unquote(spec.Path.Value); err == nil {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// locateRaft returns the source directory and the Raft directory for dir, which is a
// checkout or any directory with the tests of the Raft lab.
func locateRaft(dir string) (src, raft string) {
	if src, raft = locate(dir); raft == dir || !hasRaftTests(dir) {
		return src, raft
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if isDir(filepath.Join(at, "labrpc")) || isFile(filepath.Join(at, "go.mod")) && at != dir {
			return at, dir
		}
	}
	if isFile(filepath.Join(dir, "go.mod")) {
		return dir, dir
	}
	return filepath.Dir(dir), dir
}

func notALab(dir string) error {
	return fmt.Errorf("%s is not a 6.824 or 6.5840 lab: give the checkout's root (which has src/raft), its src, or src/raft", dir)
}
