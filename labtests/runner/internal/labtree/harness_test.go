package labtree_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
)

func mustFind(t *testing.T, dir string) *labtree.Tree {
	t.Helper()
	tree, err := labtree.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// The harness gets no scheduling points, so another set of files would change the meaning of every seed.
func TestHarnessIsFoundUnderAnyNames(t *testing.T) {
	for _, year := range fixture.Years() {
		dir := writeYear(t, year)
		want := "config.go persister.go test_test.go"
		if year >= 2025 {
			want = map[int]string{2026: "proxy.go "}[year] + "server.go test.go raft_test.go"
		}
		if got := strings.Join(mustFind(t, dir).Harness, " "); got != want {
			t.Errorf("%d: got %s, want %s", year, got, want)
		}
		files, _ := filepath.Glob(filepath.Join(dir, "src", "*raft*", "*.go"))
		for _, file := range files {
			if err := os.Rename(file, filepath.Join(filepath.Dir(file), "x"+filepath.Base(file))); err != nil {
				t.Fatal(err)
			}
		}
		tree := mustFind(t, dir)
		if got := strings.Join(tree.Harness, " "); got != "x"+strings.ReplaceAll(want, " ", " x") || tree.Year != year {
			t.Errorf("%d, renamed: got %s of %d", year, got, tree.Year)
		}
		if kv, err := tree.For("kv"); err != nil || (year < 2025 && !slices.Contains(kv[0].Harness, "xconfig.go")) {
			t.Errorf("%d, renamed: the key/value lab is not recognised (%v)", year, err)
		}
	}
}

func testFile(body string, names ...string) string {
	text := "package raft\nimport \"testing\"\n"
	for _, name := range names {
		text += fmt.Sprintf("func Test%s(t *testing.T) { %s }\n", name, body)
	}
	return text
}

func TestSplitHarnessHasOnlyWhatTheTestsUse(t *testing.T) {
	dir := writeYear(t, 2023)
	writeFiles(t, filepath.Join(dir, "src", "raft"), map[string]string{
		"test_test.go": testFile("make_config(t).audit(); note()", "InitialElection2A"),
		"audit.go":     "package raft\nfunc (cfg *config) audit() {}",
		"dump.go":      "package raft\nfunc (cfg *config) dump() { _ = cfg.rafts[0].log }",
		"note.go":      "package raft\nfunc note() {}",
		"demo.go":      "package raft\nfunc demo() { _ = Make(nil, 0, nil, nil).log }",
		"old.go":       "//go:build ignore\n\npackage raft\nfunc make_config() { Make() }",
		"mine_test.go": testFile("Make()", "One2A", "Two2B"),
	})
	if got := strings.Join(mustFind(t, dir).Harness, " "); got != "audit.go config.go persister.go test_test.go" {
		t.Error(got)
	}
}

func TestPartSelectsOrNamesEveryTest(t *testing.T) {
	dir := writeYear(t, 2023)
	for _, c := range []struct{ tests, part, selected, leftOut string }{
		{"Vote2A Vote2AHidden Agree2B Mine Mine4A", "2A", "TestVote2A TestVote2AHidden", "TestMine TestMine4A"},
		{"Vote2A Mine Mine4A HarnessOfMine", "raft", "TestVote2A TestMine TestMine4A TestHarnessOfMine", ""},
		{"Vote2A Mine", "2", "TestVote2A", "TestMine"},
		{"Vote2A Mine", "all", "TestVote2A", "TestMine"},
		{"ReElection Lab3B_Mine", "2", "TestReElection TestLab3B_Mine", ""},
		{"ReElection BasicAgree UnreliableAgree Figure8 Mine", "2C", "TestUnreliableAgree TestFigure8", "TestMine"},
	} {
		writeFiles(t, dir, map[string]string{"src/raft/test_test.go": testFile("make_config(t)", strings.Fields(c.tests)...)})
		sel, err := mustFind(t, dir).Select(c.part, "")
		if err != nil || strings.Join(sel.Names, " ") != c.selected || strings.Join(sel.LeftOut, " ") != c.leftOut {
			t.Errorf("%s of %s: %+v, %v", c.part, c.tests, sel, err)
		}
	}
}

// appendTo extends a file of a package, or creates it.
func appendTo(t *testing.T, dir, name, text string) {
	t.Helper()
	old, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		old = []byte("package raft\n")
	}
	writeFiles(t, dir, map[string]string{name: string(old) + text + "\n"})
}

// Under another Raft, a student's file would not compile as a part of the harness.
func TestStudentsHelpersAreNotTheHarness(t *testing.T) {
	const peek = "\nfunc note() {}\nfunc peek(rf *Raft) { _ = rf.log }"
	for _, helper := range []string{
		"func show(Role) {}",
		"func (Role) Add() {}",
		"func dump(*config) {}",
		"import \"testing\"\ntype logger struct{ t *testing.T }",
		"func (*Persister) Add() {}",
	} {
		dir := filepath.Join(writeYear(t, 2023), "src", "raft")
		appendTo(t, dir, "config.go", "type Role int\nfunc init() { note(); new(sync.WaitGroup).Add(0) }")
		appendTo(t, dir, "role.go", "func (rf *Raft) become(Role) {}")
		appendTo(t, dir, "helper.go", helper+peek)
		if got := strings.Join(mustFind(t, dir).Harness, " "); got != "config.go persister.go test_test.go" {
			t.Errorf("%s: got %s", helper, got)
		}
	}
}

func TestStudentsElectionTestIsNotTheHarness(t *testing.T) {
	dir := filepath.Join(writeYear(t, 2023), "src", "raft")
	writeFiles(t, dir, map[string]string{
		"test_test.go": testFile("make_config(t)", "ReElection2A"),
		"mine_test.go": testFile("_ = Raft{}.log", "InitialElection"),
	})
	if got := strings.Join(mustFind(t, dir).Harness, " "); got != "config.go persister.go test_test.go" {
		t.Error(got)
	}
}

func TestPartInsideAStudentsTestKeepsTheOthersInTheirParts(t *testing.T) {
	dir := writeYear(t, 2017)
	tests := testFile("make_config(t)", "Basic", "SnapshotRPC", "Lab3A_Mine")
	writeFiles(t, dir, map[string]string{"src/kvraft/test_test.go": strings.Replace(tests, "raft", "raftkv", 1)})
	kv, err := mustFind(t, dir).For("kvraft")
	if err != nil {
		t.Fatal(err)
	}
	if sel, err := kv[0].Select("3A", ""); err != nil || strings.Join(sel.Names, " ") != "TestBasic TestLab3A_Mine" {
		t.Errorf("%+v, %v", sel, err)
	}
}

func TestStudentsAdditionsKeepTheHarness(t *testing.T) {
	const method = "func (rf *Raft) peek() { _ = rf.log }"
	for name, c := range map[string]struct {
		year            int
		pkg, file, text string
	}{
		"constructor beside the network": {2023, "kvraft", "config.go", "func StartServer() {}"},
		"method in the server of 2025":   {2025, "raft1", "server.go", method},
		"method in the server of 2026":   {2026, "raft1", "server.go", method},
		"tests under the older name":     {2025, "raft1", "test_test.go", "import \"testing\"\nfunc TestMine(t *testing.T) {}"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeYear(t, c.year)
			harness := func() []string {
				trees, err := mustFind(t, dir).For(c.pkg)
				if err != nil {
					t.Fatal(err)
				}
				return trees[0].Harness
			}
			want := harness()
			appendTo(t, filepath.Join(dir, "src", c.pkg), c.file, c.text)
			if got := harness(); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestServerOf2025MayCallMakeThroughAHelper(t *testing.T) {
	dir := filepath.Join(writeYear(t, 2025), "src", "raft1")
	server, err := os.ReadFile(filepath.Join(dir, "server.go"))
	if err != nil {
		t.Fatal(err)
	}
	writeFiles(t, dir, map[string]string{"server.go": strings.ReplaceAll(string(server), "Make(", "makeLogged(")})
	appendTo(t, dir, "raft.go", "var makeLogged = Make")
	if tree := mustFind(t, dir); !slices.Contains(tree.Harness, "server.go") || !tree.Takes(labtree.Storage) {
		t.Errorf("harness %v, Make %v", tree.Harness, tree.Make)
	}
}

func TestTestsMayNeedABuildTag(t *testing.T) {
	dir := writeYear(t, 2023)
	writeFiles(t, dir, map[string]string{"src/raft/test_test.go": "//go:build race\n\n" + testFile("make_config(t)", "Vote2A")})
	if got := strings.Join(mustFind(t, dir).Harness, " "); got != "config.go persister.go test_test.go" {
		t.Error(got)
	}
}

func TestCopyOfAFileIsNotAPartOfTheHarness(t *testing.T) {
	for _, year := range []int{2018, 2023, 2026} {
		dir := writeYear(t, year)
		harnesses := func() string {
			tree := mustFind(t, dir)
			kv, err := tree.For("kv")
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(tree.Year, tree.Harness, kv[0].Harness)
		}
		want := harnesses()
		files, _ := filepath.Glob(filepath.Join(dir, "src", "*raft*", "*.go"))
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			name := filepath.Base(file)
			writeFiles(t, filepath.Dir(file), map[string]string{
				strings.TrimSuffix(name, ".go") + " 2.go": string(text),
				"a_" + name: string(text) + "\nfunc addedSince() {}\n",
			})
		}
		if got := harnesses(); got != want {
			t.Errorf("with copies: got %s, want %s", got, want)
		}
	}
}
