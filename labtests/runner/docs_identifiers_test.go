package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fencedBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```")
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	identifier  = regexp.MustCompile(`^([A-Za-z_]\w*(?:(?:\.|::)\w+)*)(?:\(.*\)|=\S+)?$`)
	compound    = regexp.MustCompile(`[a-z][A-Z]|\w_\w|\.|::|^[A-Z][a-z]`) // not a plain word such as "true"
	sourceName  = regexp.MustCompile(`\w\.(go|rs|c|h|sh|toml|js|py|tmpl|mk)$|^Makefile$`)
	commentLine = regexp.MustCompile(`(?m)^\s*(//|/\*|\* ).*$`)
	wordPattern = regexp.MustCompile(`\w+`)
)

// metricPrefix is added to the names of go-shim/metrics at run time.
const metricPrefix = "pontoon_raft_"

// foreignNames are identifiers of other projects that the pages mention and the sources do not use.
var foreignNames = []string{
	"io_ordering.md",      // openraft's documentation
	"RequiresMountsFor",   // systemd
	"CAP_CHOWN",           // Linux
	"MALLOC_ARENA_MAX",    // glibc
	"getpwuid_r",          // the C library
	"PrefixMatcher",       // cmux
	"_Unwind_Resume",      // libunwind
	"minReadySeconds",     // Kubernetes
	"OnDelete",            // Kubernetes
	"target_nodes",        // redis-py
	"RedisCache",          // Django
	"BusyLoadingError",    // redis-py
	"ConnectionError",     // redis-py
	"redis.set_repl",      // Redis
	"redis.acl_check_cmd", // Redis
	"TestPontoon",         // the prefix that labrun reserves
}

// sourceFiles returns every file below root by its slash-separated path, with its contents if it is source code.
// The tests of the documentation are left out, because they contain deliberately wrong names.
func sourceFiles(t *testing.T, root string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "target", "node_modules", "docs"}, entry.Name()):
			return fs.SkipDir
		case entry.IsDir() || strings.HasPrefix(path, "labtests/runner/docs_"):
		case sourceName.MatchString(entry.Name()) || strings.HasPrefix(path, ".ci/"):
			files[path] = read(t, filepath.Join(root, path))
		default:
			files[path] = "" // only its name counts
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// vocabulary has the words of the code and the file names, without comment lines, for each Rust
// crate and each other directory.
type vocabulary map[string]map[string]bool

func newVocabulary(files map[string]string) vocabulary {
	v := vocabulary{}
	for path, text := range files {
		unit := filepath.Dir(path)
		if parts := strings.Split(path, "/"); parts[0] == "rust" {
			unit = parts[1]
		}
		if v[unit] == nil {
			v[unit] = map[string]bool{}
		}
		for _, word := range wordPattern.FindAllString(path+"\n"+commentLine.ReplaceAllString(text, ""), -1) {
			v[unit][word] = true
		}
	}
	return v
}

// has reports whether one crate or directory uses all parts of a name such as Node.Propose.
func (v vocabulary) has(name string) bool {
	parts := wordPattern.FindAllString(name, -1)
	for _, words := range v {
		if !slices.ContainsFunc(parts, func(part string) bool { return !words[part] }) {
			return true
		}
	}
	return false
}

// unknown returns the identifiers in a page's code spans that the sources do not have.
func (v vocabulary) unknown(page string) (names []string) {
	for _, span := range codeSpan.FindAllStringSubmatch(fencedBlock.ReplaceAllString(page, ""), -1) {
		m := identifier.FindStringSubmatch(strings.TrimPrefix(span[1], metricPrefix))
		if m != nil && compound.MatchString(m[1]) && !v.has(m[1]) && !slices.Contains(foreignNames, m[1]) {
			names = append(names, m[1])
		}
	}
	return names
}

// currentPages leaves out the changelog, which names what was removed.
func currentPages(t *testing.T, root string) []string {
	t.Helper()
	return slices.DeleteFunc(pages(t, root), func(page string) bool { return page == "CHANGELOG.md" })
}

func TestDocumentsNameOnlyExistingIdentifiers(t *testing.T) {
	root := root(t)
	v := newVocabulary(sourceFiles(t, root))
	for _, page := range currentPages(t, root) {
		for _, name := range v.unknown(read(t, filepath.Join(root, page))) {
			if page == "go-shim/etcd/README.md" && strings.HasPrefix(name, "Test") { // etcd's own tests
				continue
			}
			t.Errorf("%s: the sources have no %s; if it belongs to another project, add it to foreignNames", page, name)
		}
	}
}

func TestUnknownIdentifiersAreReported(t *testing.T) {
	v := newVocabulary(map[string]string{
		"rust/core/src/lib.rs":      "// take_chunk was here\npub struct Raft;",
		"rust/core/src/raft/mod.rs": "fn advance_commit() {}",
		"go-shim/raft/node.go":      "func (n *Node) Propose() {}",
	})
	page := "`Raft::advance_commit`, `raft.Node`, `Propose(x)`, `node.go`, `plain`, `go test -run No_Such`\n" +
		"```go\n`in_a_block`\n```\n`take_chunk`, `Raft.Propose`, `Node.Brew()`, `brewTea`, `gone.go`"
	if got, want := fmt.Sprint(v.unknown(page)), "[take_chunk Raft.Propose Node.Brew brewTea gone.go]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The code blocks of these pages are excerpts of programs that other tests compile and run.
func TestDocumentsShowTestedCode(t *testing.T) {
	root := root(t)
	collapse := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	for page, program := range map[string]string{
		"README.md": "go-shim/example/words/readme_test.go",
		"docs/service.md": "go-shim/example/locks/locks.go go-shim/example/locks/api.go " +
			"go-shim/example/locks/main.go go-shim/example/locks/locks_test.go go-shim/example/locks/worker_test.go",
		"docs/reference/go-service.md": "go-shim/example/words/readme_test.go go-shim/example/words/recipes_test.go " +
			"go-shim/example/sharedport/main.go",
		"docs/node.md":                "go-shim/example/words/readme_test.go",
		"docs/reference/tls.md":       "go-shim/example/words/readme_test.go",
		"docs/reference/migrating.md": "go-shim/example/bolt/import_test.go",
		"docs/rust.md":                "rust/core/examples/three_nodes.rs",
	} {
		source, excerpts := "", 0
		for file := range strings.FieldsSeq(program) {
			source += collapse(read(t, filepath.Join(root, file)))
		}
		for _, block := range fencedBlock.FindAllStringSubmatch(read(t, filepath.Join(root, page)), -1) {
			if block[1] != "go" && block[1] != "rust" && block[1] != "python" {
				continue
			}
			for excerpt := range strings.SplitSeq(block[2], "\n\n") {
				if excerpts++; !strings.Contains(source, collapse(excerpt)) {
					t.Errorf("%s shows code that is not in %s:\n%s", page, program, excerpt)
				}
			}
		}
		if excerpts == 0 {
			t.Errorf("%s has no Go, Rust or Python code", page)
		}
	}
}
