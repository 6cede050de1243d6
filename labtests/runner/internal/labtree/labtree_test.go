package labtree_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/labtree"
)

// writeYear writes the fixture of a year and returns the checkout's real path.
func writeYear(t *testing.T, year int) string {
	t.Helper()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := fixture.Write(root, year, dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// writeFiles writes a tree of files given as name and text.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFindEachYear(t *testing.T) {
	want := map[int]struct {
		module, prefix string
		layout         labtree.Layout
		goLine         string
		cond           bool
		digit          byte
	}{
		2017: {"", "", labtree.GOPATH, "", false, '2'},
		2018: {"", "", labtree.GOPATH, "", false, '2'},
		2020: {"", "..", labtree.Relative, "", false, '2'},
		2021: {"6.824", "6.824", labtree.Modules, "1.15", true, '2'},
		2022: {"6.824", "6.824", labtree.Modules, "1.15", true, '2'},
		2023: {"6.5840", "6.5840", labtree.Modules, "1.15", false, '2'},
		2024: {"6.5840", "6.5840", labtree.Modules, "1.15", false, '3'},
		2025: {"6.5840", "6.5840", labtree.Modules, "1.22", false, '3'},
		2026: {"6.5840", "6.5840", labtree.Modules, "1.22", false, '3'},
	}
	for _, year := range fixture.Years() {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			dir := writeYear(t, year)
			tree, err := labtree.Find(dir)
			if err != nil {
				t.Fatal(err)
			}
			if err := tree.Supported(); err != nil {
				t.Fatal(err)
			}
			w := want[year]
			if tree.Year != year || tree.Module != w.module || tree.Import != w.prefix || tree.Layout != w.layout ||
				tree.CondInstall != w.cond || tree.Digit != w.digit || tree.GoLine != w.goLine || tree.Processes() != (year == 2026) {
				t.Errorf("got %+v, want %+v", tree, w)
			}
			text := tree.Describe()
			if !strings.Contains(text, fmt.Sprint(year)) || strings.Contains(text, "\n") || strings.Contains(text, "until February 2022") != (year == 2021) {
				t.Errorf("description %q", text)
			}
		})
	}
}

func TestPartNamesOutweighACallThatAStudentAdded(t *testing.T) {
	dir := writeYear(t, 2024)
	config, err := os.ReadFile(filepath.Join(dir, "src/raft/config.go"))
	if err != nil {
		t.Fatal(err)
	}
	const added = "\nfunc install(rf *Raft) { rf.CondInstallSnapshot(0, 0, nil) }\n"
	writeFiles(t, dir, map[string]string{"src/raft/config.go": string(config) + added})
	if tree, err := labtree.Find(dir); err != nil || tree.Edition() != "2024 lab" || !tree.CondInstall {
		t.Errorf("got %+v, %v", tree, err)
	}
}

// What the directories are called says nothing: a tree is known by content.
func TestFindByContentAlone(t *testing.T) {
	dir := writeYear(t, 2021)
	renamed := filepath.Join(filepath.Dir(dir), "6.5840-2024")
	if err := os.Rename(dir, renamed); err != nil {
		t.Fatal(err)
	}
	defer os.Rename(renamed, dir)
	if tree, err := labtree.Find(renamed); err != nil || tree.Year != 2021 {
		t.Fatalf("got %+v, %v", tree, err)
	}
}

func TestFindFromEachDirectory(t *testing.T) {
	dir := writeYear(t, 2023)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for _, start := range []string{"", "src", "src/raft", "src/raft/."} {
		for _, base := range []string{dir, link} {
			tree, err := labtree.Find(filepath.Join(base, start))
			if err != nil {
				t.Fatal(err)
			}
			if tree.Src != filepath.Join(dir, "src") || tree.Raft != filepath.Join(dir, "src", "raft") || tree.ModDir != tree.Src {
				t.Errorf("from %s of %s: %+v", start, base, tree)
			}
		}
	}
	if _, err := labtree.Find(filepath.Join(dir, "src", "labrpc")); err == nil {
		t.Error("labrpc was taken for a lab")
	}
}

// A checkout with Raft in both shapes, as Pontoon's own tree is, is one of 2025, but
// for whoever names the other package.
func TestFindBothShapes(t *testing.T) {
	dir := writeYear(t, 2025)
	if err := os.CopyFS(filepath.Join(dir, "src", "raft"), os.DirFS(filepath.Join(writeYear(t, 2023), "src", "raft"))); err != nil {
		t.Fatal(err)
	}
	for start, want := range map[string]int{"": 2025, "src": 2025, "src/raft1": 2025, "src/raft": 2023} {
		tree, err := labtree.Find(filepath.Join(dir, start))
		if err != nil || tree.Year != want || filepath.Base(tree.Raft) != map[int]string{2023: "raft", 2025: "raft1"}[want] {
			t.Errorf("from %q: %+v, %v", start, tree, err)
		}
	}
	// Without its harness, package raft is still not confused with raft1.
	raft := filepath.Join(dir, "src", "raft")
	if err := os.Remove(filepath.Join(raft, "config.go")); err != nil {
		t.Fatal(err)
	}
	if tree, err := labtree.Find(raft); err == nil || !strings.Contains(err.Error(), "has no harness") {
		t.Errorf("got %+v, %v", tree, err)
	}
	if tree, err := labtree.Open(raft); err != nil || tree.Raft != raft || tree.Modified == nil {
		t.Errorf("got %+v, %v", tree, err)
	}
	if got := labtree.Around(filepath.Join(dir, "src", "raft1")); got != filepath.Join(dir, "src", "raft1") {
		t.Errorf("around raft1: %s", got)
	}
}

func TestFindWithGoModAboveSrc(t *testing.T) {
	dir := writeYear(t, 2022)
	if err := os.Rename(filepath.Join(dir, "src", "go.mod"), filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(dir)
	if err != nil || tree.ModDir != dir || tree.Year != 2022 {
		t.Fatalf("got %+v, %v", tree, err)
	}
}

// A student's files may be in any state.
func TestFindIgnoresStudentFiles(t *testing.T) {
	dir := writeYear(t, 2023)
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	if err := fixture.AddStudent(root, dir); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, dir, map[string]string{"src/raft/half_test.go": "package raft\n\nfunc TestHalf3A(t *testing"})
	tree, err := labtree.Find(dir)
	if err != nil || tree.Year != 2023 {
		t.Fatalf("got %+v, %v", tree, err)
	}
}

func config(imports string) string {
	return "package raft\n\nimport " + imports + "\n\nvar _ = labrpc.MakeNetwork\n"
}

// go looks for the packages of a GOPATH tree in a directory named src.
func TestGopathTreeThatIsNotInSrc(t *testing.T) {
	dir := writeYear(t, 2018)
	if err := os.Rename(filepath.Join(dir, "src"), filepath.Join(dir, "lab")); err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(filepath.Join(dir, "lab"))
	if err != nil || tree.Year != 2018 {
		t.Fatalf("got %+v, %v", tree, err)
	}
	if err := tree.Supported(); err != nil || !tree.LacksSrc() {
		t.Errorf("got %v", err)
	}
}

// GOPATH is a list.
func TestGopathTreeWithASeparatorInItsPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "6.824"+string(filepath.ListSeparator)+"2018")
	if err := os.Rename(writeYear(t, 2018), dir); err != nil {
		t.Fatal(err)
	}
	tree, err := labtree.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := tree.Supported(); err == nil || !strings.Contains(err.Error(), "':' in its path: rename or move it") {
		t.Errorf("got %v", err)
	}
}

// A 2020 tree that was given a module is still one of 2020: it has no snapshots.
func TestFindModernised2020(t *testing.T) {
	dir := writeYear(t, 2021)
	writeFiles(t, dir, map[string]string{"src/raft/config.go": config(`"6.824/labrpc"`)})
	tree, err := labtree.Find(dir)
	if err != nil || tree.Year != 2020 || tree.Layout != labtree.Modules || tree.Module != "6.824" || tree.Supported() != nil {
		t.Fatalf("got %+v, %v", tree, err)
	}
}

// What a crash leaves is told by what the harness saves then.
func TestCrashesThatLoseSnapshots(t *testing.T) {
	for saves, loses := range map[string]bool{
		"": false, "p.SaveRaftState(nil)": true, "p.SaveStateAndSnapshot(nil, nil)": false, "p.SaveRaftState(nil); p.Save(nil, nil)": false,
	} {
		dir := writeYear(t, 2024)
		file := filepath.Join(dir, "src", "raft", "config.go")
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		writeFiles(t, dir, map[string]string{"src/raft/config.go": string(text) + "\nfunc keep(p *Persister) { " + saves + " }\n"})
		if tree, err := labtree.Find(dir); err != nil || tree.LosesSnapshot != loses || tree.Year != 2024 {
			t.Errorf("%s: %+v, %v", saves, tree, err)
		}
	}
}

// The servers are processes if the harness starts them so, whatever is in main.
func TestHarnessOf2025BesideProgramsOf2026(t *testing.T) {
	dir := writeYear(t, 2025)
	writeFiles(t, dir, map[string]string{"src/main/raft1d.go": "package main\n"})
	if tree, err := labtree.Find(dir); err != nil || tree.Year != 2025 || tree.Processes() {
		t.Errorf("got %+v, %v", tree, err)
	}
}

func TestFindWithoutGoMod(t *testing.T) {
	for year, want := range map[int]string{2022: "6.824 1.15", 2025: "6.5840 1.22"} {
		dir := writeYear(t, year)
		if err := os.Remove(filepath.Join(dir, "src", "go.mod")); err != nil {
			t.Fatal(err)
		}
		tree, err := labtree.Find(dir)
		if err != nil || tree.Year != year || tree.Layout != labtree.Modules || tree.ModDir != tree.Src || !tree.NoGoMod || tree.Module+" "+tree.GoLine != want {
			t.Errorf("got %+v, %v", tree, err)
		}
	}
}

func TestFindErrors(t *testing.T) {
	for name, c := range map[string]struct {
		year   int               // 0: 2023
		remove string            // file or directory to take from a good tree
		write  map[string]string // files to put there
		at     string            // what to give to Find
		want   string            // part of the sentence
	}{
		"no such directory":    {at: "nowhere", want: "does not exist"},
		"a file":               {at: "src/go.mod", want: "is a file"},
		"no lab":               {remove: "src/raft", want: "is not a 6.824 or 6.5840 lab"},
		"somebody's raft":      {remove: "src/labrpc", want: "is not a 6.824 or 6.5840 lab"},
		"no config":            {remove: "src/raft/config.go", want: "no file creates a labrpc network or calls Make"},
		"no persister":         {remove: "src/raft/persister.go", want: "Pontoon needs its method ReadRaftState"},
		"no tests":             {remove: "src/raft/test_test.go", want: "has no tests"},
		"broken config":        {write: map[string]string{"src/raft/config.go": "package raft\nfunc"}, want: "config.go:2:5"},
		"config of another":    {write: map[string]string{"src/raft/config.go": "package raft\n"}, want: "has no harness"},
		"persister of another": {write: map[string]string{"src/raft/persister.go": "package raft\n"}, want: "ReadRaftState, which no file declares"},
		"no server of 2025":    {year: 2025, remove: "src/raft1/server.go", want: "no file calls Make"},
		"no tests of 2025":     {year: 2025, remove: "src/raft1/raft_test.go", want: "has no tests"},
		"server of another":    {year: 2025, write: map[string]string{"src/raft1/server.go": "package raft\n", "src/raft1/test.go": "package raft\n"}, want: "has no harness"},
		"tests without a part": {write: map[string]string{"src/raft/test_test.go": "package raft\n"}, want: "has no tests"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeYear(t, cmp.Or(c.year, 2023))
			if c.remove != "" {
				if err := os.RemoveAll(filepath.Join(dir, c.remove)); err != nil {
					t.Fatal(err)
				}
			}
			writeFiles(t, dir, c.write)
			_, err := labtree.Find(filepath.Join(dir, c.at))
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %q, want one line with %q", err, c.want)
			}
		})
	}
}

// tree returns a tree with tests of these names.
func tree(year int, digit byte, names ...string) *labtree.Tree {
	t := &labtree.Tree{Year: year, Digit: digit, Package: "raft"}
	for _, name := range names {
		test := labtree.Test{Name: name}
		if n := len(name); name[n-1] >= 'A' && name[n-1] <= 'E' {
			test.Part = name[n-2:]
		}
		t.Tests = append(t.Tests, test)
	}
	return t
}

func TestSelect(t *testing.T) {
	old := tree(2023, '2', "TestElection2A", "TestAgree2B", "TestBackup2B", "TestSnap2D", "TestHarness")
	new := tree(2024, '3', "TestElection3A", "TestAgree3B")
	for _, c := range []struct {
		tree      *labtree.Tree
		part, run string
		want      []string
		pattern   string
	}{
		{old, "2A", "", []string{"TestElection2A"}, "^Test.*2A$"},
		{old, "2b", "", []string{"TestAgree2B", "TestBackup2B"}, "^Test.*2B$"},
		{old, "B", "", []string{"TestAgree2B", "TestBackup2B"}, "^Test.*2B$"},
		{old, "2B", "Back", []string{"TestBackup2B"}, "^(TestBackup2B)$"},
		{new, "all", "", []string{"TestElection3A", "TestAgree3B"}, "^Test.*3[A-Z]$"},
		{old, "", "", []string{"TestElection2A", "TestAgree2B", "TestBackup2B", "TestSnap2D"}, "^Test.*2[A-Z]$"},
		{old, "raft", "Agree|Harness", []string{"TestAgree2B", "TestHarness"}, "^(TestAgree2B|TestHarness)$"},
		{old, "", "Agree|Harness", []string{"TestAgree2B", "TestHarness"}, "Agree|Harness"},
		{new, "2A", "", []string{"TestElection3A"}, "^Test.*3A$"},
		{new, "3A", "", []string{"TestElection3A"}, "^Test.*3A$"},
	} {
		sel, err := c.tree.Select(c.part, c.run)
		if err != nil || !slices.Equal(sel.Names, c.want) || sel.Pattern != c.pattern {
			t.Errorf("%d -part %q -run %q: got %+v, %v", c.tree.Year, c.part, c.run, sel, err)
		}
	}
	for _, c := range []struct {
		tree            *labtree.Tree
		part, run, want string
	}{
		{old, "3A", "", "has no part 3A: it has 2A, 2B, 2D"},
		{old, "2C", "", "has no part 2C: it has 2A, 2B, 2D"},
		{new, "4A", "", "has no part 4A: it has 3A, 3B"},
		{old, "election", "", `unknown part "election"`},
		{old, "2A", "Agree", "no test matches"},
		{old, "", "(", "is not a valid regular expression"},
	} {
		if _, err := c.tree.Select(c.part, c.run); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d -part %q -run %q: got %v, want %q", c.tree.Year, c.part, c.run, err, c.want)
		}
	}
}

func TestReadsGoMod(t *testing.T) {
	for text, want := range map[string][2]string{
		"module 6.824\n\ngo 1.15\n":                         {"6.824", "1.15"},
		"// x\nmodule \"6.5840\" // course\ngo 1.21.3//y\n": {"6.5840", "1.21.3"},
		"module 6.5840\nrequire (\n\tgo.example/x v1\n)\n":  {"6.5840", ""},
	} {
		dir := writeYear(t, 2023)
		writeFiles(t, dir, map[string]string{"src/go.mod": text})
		tree, err := labtree.Find(dir)
		if err != nil || tree.Module != want[0] || tree.GoLine != want[1] {
			t.Errorf("%q: %+v, %v", text, tree, err)
		}
	}
}

// A name of a part means what the checkout's year calls so. 3A is the key/value lab's until
// 2023, and Raft's in 2024.
func TestFor(t *testing.T) {
	both := "raftkv: TestSmokeBasic3A TestSmokeSnapshot3B"
	since2025 := map[string]string{
		"2C": "raft: TestSmoke3C", "3A": "raft: TestSmoke3A", "all": "raft: TestSmoke3A TestSmoke3C TestSmoke3D",
		"4A": "rsm: TestSmokePartition4A TestSmokeRestart4A", "rsm": "rsm: TestSmokePartition4A TestSmokeRestart4A TestSmokeSnapshot4C",
		"5": "shardkv: TestSmokeJoinLeave5A", "4b": "kvraft: TestSmokeBasic4B", "4C": "kvraft: TestSmokeSnapshot4C, rsm: TestSmokeSnapshot4C",
		"kv": "kvraft: TestSmokeBasic4B TestSmokeSnapshot4C", "kvraft1": "kvraft: TestSmokeBasic4B TestSmokeSnapshot4C",
	}
	for year, parts := range map[int]map[string]string{
		2017: {"2A": "raft: TestSmoke2A", "a": "raft: TestSmoke2A", "3a": "raftkv: TestSmokeBasic", "kv": "raftkv: TestSmokeBasic TestSmokeSnapshot"},
		2018: {"2C": "raft: TestSmoke2C", "3": both, "kvraft": both, "3B": "raftkv: TestSmokeSnapshot3B"},
		2023: {"": "raft: TestSmoke2A TestSmoke2C TestSmoke2D", "3A": "kvraft: TestSmokeBasic3A"},
		2024: {"2A": "raft: TestSmoke3A", "3A": "raft: TestSmoke3A", "4B": "kvraft: TestSmokeSnapshot4B"},
		2025: since2025,
		2026: since2025,
	} {
		tree, err := labtree.Find(writeYear(t, year))
		if err != nil {
			t.Fatal(err)
		}
		for part, want := range parts {
			found, err := tree.For(part)
			var got []string
			for _, of := range found {
				sel, wrong := of.Select(part, "")
				err = errors.Join(err, wrong)
				got = append(got, of.Package+": "+strings.Join(sel.Names, " "))
			}
			if err != nil || strings.Join(got, ", ") != want {
				t.Errorf("%d, part %q: %q, %v; want %q", year, part, got, err, want)
			}
		}
		for _, part := range []string{"1A", "9", "nothing", "3E"} {
			if found, err := tree.For(part); err == nil || !strings.Contains(err.Error(), "checkout has no part "+part+": it has ") || !strings.Contains(err.Error(), "(package raft); ") {
				t.Errorf("%d, part %q: %+v, %v", year, part, found, err)
			}
		}
	}
}

// The layer alone is there: its tests run, and the service's are missed by name.
func TestForDamagedPackages(t *testing.T) {
	tree, err := labtree.Find(writeYear(t, 2025))
	if err == nil {
		err = os.Remove(filepath.Join(tree.Src, "kvraft1", "kvraft_test.go"))
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tree.For("4A"); err != nil {
		t.Errorf("package rsm without package kvraft: %v", err)
	}
	for _, part := range []string{"4B", "kv"} {
		if _, err := tree.For(part); err == nil || !strings.Contains(err.Error(), "package kvraft of the lab is missing") {
			t.Errorf("part %q without tests: %v", part, err)
		}
	}
}
