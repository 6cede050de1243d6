package main

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/cmd/testcmd"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/progress"
	"pontoon.dev/labrun/internal/rustlib"
)

// With this in its environment the test program is labrun.
const asLabrun = "BE_LABRUN"

// Tests that compile a lab tree run in parallel, unless real time or the scheduler has a part in their result.
func TestMain(m *testing.M) {
	if os.Getenv(asLabrun) != "" {
		main()
	}
	// Most planted failures are not about the scenarios, which would add seconds to each. See withScenarios.
	err := os.Setenv(testcmd.NoScenariosEnv, "1")
	if err != nil {
		log.Fatal(err)
	}
	if sharedDir, err = os.MkdirTemp("", "labrun-tests-"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(sharedDir)
	m.Run()
}

// withScenarios is the setting with which labrun test runs the scenarios after a failure, as it does for a user.
const withScenarios = testcmd.NoScenariosEnv + "="

// sharedDir holds what several tests use, so that it is built once.
var sharedDir string

// lab is a checkout, and where labrun puts its own files.
type lab struct {
	t        *testing.T
	dir, tmp string
	hash     string
}

// newLab writes the fixture of a year and lets change do more to it.
func newLab(t *testing.T, year int, change func(dir string) error) *lab {
	t.Helper()
	builds(t)
	return newLabEvenIfShort(t, year, change)
}

// newLabEvenIfShort is newLab for the few tests that make test must run too.
func newLabEvenIfShort(t *testing.T, year int, change func(dir string) error) *lab {
	t.Helper()
	l := &lab{t: t, dir: t.TempDir(), tmp: t.TempDir()}
	err := fixture.Write(root(t), year, l.dir)
	if err == nil && change != nil {
		err = change(l.dir)
	}
	if err == nil {
		l.hash, err = fixture.Hash(l.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// command is labrun in another process; env is added to its environment.
func command(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(append(os.Environ(), asLabrun+"=1"), env...)
	return cmd
}

// run runs labrun test on the checkout, with Pontoon unless args name another Raft,
// and checks that nothing of it stays.
func (l *lab) run(env []string, args ...string) (code int, stdout, stderr string) {
	l.t.Helper()
	cmd := command(l.t, append([]string{"TMPDIR=" + l.tmp}, env...), append([]string{"test", "-lab", l.dir, "-impl", "pontoon"}, args...)...)
	code, stdout, stderr = result(l.t, cmd)
	l.checkUntouched()
	return code, stdout, stderr
}

func (l *lab) checkUntouched() {
	l.t.Helper()
	hash, err := fixture.Hash(l.dir)
	if err != nil || hash != l.hash {
		l.t.Errorf("the checkout is not what it was (%v)", err)
	}
	left, err := filepath.Glob(filepath.Join(l.tmp, "labrun-*"))
	left = slices.DeleteFunc(left, func(name string) bool { return strings.HasPrefix(filepath.Base(name), "labrun-failures-") })
	if err != nil || len(left) > 0 {
		l.t.Errorf("labrun left %v behind (%v)", left, err)
	}
}

func result(t *testing.T, cmd *exec.Cmd) (code int, stdout, stderr string) {
	t.Helper()
	var out, words bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &words
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), withoutLongBuilds.Replace(out.String()), withoutLongBuilds.Replace(words.String())
}

// withoutLongBuilds removes the lines that depend on the build caches and on other running tests.
var withoutLongBuilds = strings.NewReplacer(testcmd.FirstVirtualBuild+"\n", "", rustlib.Building+"\n", "", progress.Waiting+"\n", "")

// put adds a text to the end of a file of package raft.
func put(name, text string) func(dir string) error {
	return func(dir string) error {
		file, err := os.OpenFile(filepath.Join(dir, "src", "raft", name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
		if err != nil {
			return err
		}
		_, err = file.WriteString(text)
		return errors.Join(err, file.Close())
	}
}

func TestEachYearInVirtualTime(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			l := newLab(t, year, nil)
			code, out, words := l.run(nil, "-virtual")
			if code != 0 || strings.Count(out, "... Passed --") != 3 || !strings.Contains(out, "\nPASS\nok  \t") {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
			if !strings.HasPrefix(words, "labrun: ") || strings.Count(words, "\n") != 1 || !strings.Contains(words, fmt.Sprint(year)) {
				t.Errorf("labrun said %q", words)
			}
		})
	}
}

func TestKeyValueLabInVirtualTime(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			l := newLab(t, year, nil)
			code, out, words := l.run(nil, "-virtual", "-part", "kv")
			if code != 0 || strings.Count(out, "... Passed --") != 2 || !strings.Contains(out, "\nPASS\nok  \t") {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
		})
	}
}

func TestReplicatedStateMachineInVirtualTime(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2025, nil)
	code, out, words := l.run(nil, "-virtual", "-part", "rsm", "-v")
	if code != 0 || strings.Count(out, "... Passed --") != 3 || !strings.Contains(words, "replaces rsm.go of package rsm, raft.go and util.go of package raft.") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	code, out, words = l.run(nil, "-virtual", "-part", "4A")
	if code != 0 || strings.Count(out, "... Passed --") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	// The tree's own has no Raft.
	code, out, words = l.run(nil, "-virtual", "-part", "4A", "-run", "Partition", "-keep", "rsm")
	if code != 1 || !strings.Contains(out, "FAIL: TestSmokePartition4A") || !strings.Contains(words, "testing your rsm on Pontoon in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// The fixture's own key/value service does nothing; it is in real time here.
func TestKeepTheStudentsKeyValueService(t *testing.T) {
	l := newLab(t, 2022, nil)
	code, out, words := l.run(nil, "-part", "3A", "-keep", "kvraft", "-real")
	if code != 1 || !strings.Contains(out, `got "", "" and ""`) || !strings.Contains(words, "testing your kvraft on Pontoon in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// The harness of early 2021 keeps a crashed server's state, but not its snapshot.
func TestCrashesThatLoseTheSnapshot(t *testing.T) {
	t.Parallel()
	const kept = "cfg.forkDisk(i)\n\treturn cfg.rafts[i]"
	l := newLab(t, 2021, func(dir string) error {
		name := filepath.Join(dir, "src", "raft", "config.go")
		text, err := os.ReadFile(name)
		if err == nil && !strings.Contains(string(text), kept) {
			err = errors.New("fence is not what it was")
		}
		if err != nil {
			return err
		}
		lost := strings.Replace(kept, "\n", "; cfg.saved[i].snapshot = nil\n", 1)
		text = []byte(strings.Replace(string(text), kept, lost, 1))
		return errors.Join(os.WriteFile(name, text, 0o666), put("lost_test.go", losing)(dir))
	})
	code, out, words := l.run(nil, "-virtual", "-part", "2D")
	if code != 0 || strings.Count(out, "... Passed --") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

const losing = `package raft

import (
	"testing"

	"6.824/rafttest"
)

func TestLostSnapshots2D(t *testing.T) {
	make_config(t, 3, false, true).run("Test (2D): snapshots that a crash loses", func(c *rafttest.Cluster) {
		c.One(1, c.N, true)
		c.Crash((c.CheckOneLeader() + 1) % c.N)
		for c.MaxIndex() < 3*SnapShotInterval {
			c.One(c.MaxIndex()+1, c.N-1, true)
		}
		c.RestartAll()
		c.One(1000, c.N, true)
	})
}
`

func TestYears(t *testing.T) {
	t.Parallel()
	builds(t)
	labs := t.TempDir()
	for name, year := range map[string]int{"good": 2018, "failing": 2022, "damaged": 2023, "student": 2024} {
		if err := fixture.Write(root(t), year, filepath.Join(labs, name)); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(
		put("fails_test.go", failing)(filepath.Join(labs, "failing")),
		put("config.go", "\nvar _ = missing\n")(filepath.Join(labs, "student")),
		os.Remove(filepath.Join(labs, "damaged", "src", "raft", "config.go")))
	if err != nil {
		t.Fatal(err)
	}
	hash, err := fixture.Hash(labs)
	if err != nil {
		t.Fatal(err)
	}
	cmd := command(t, nil, "years", "-root", root(t), "-labs", filepath.Base(labs), "-part", "2A")
	cmd.Dir = filepath.Dir(labs)
	code, out, words := result(t, cmd)
	if code != 1 {
		t.Errorf("exit code %d", code)
	}
	lines := strings.Split(out, "\n")
	for i, want := range []string{"year checkout package parts", "? damaged - 0 0 - -", "2018 good raft 2A 1 0", "2022 failing raft 2A 1 1", "2024 student raft 3A 0 0 - - does not compile"} {
		if got := strings.Join(strings.Fields(lines[i]), " "); !strings.HasPrefix(got, want) {
			t.Errorf("line %d is %q, want %q", i, got, want)
		}
	}
	for _, want := range []string{"as it should", "undefined: missing"} {
		if !strings.Contains(words, want) {
			t.Errorf("no %q in %s", want, words)
		}
	}
	if again, err := fixture.Hash(labs); err != nil || again != hash {
		t.Errorf("the checkouts are not what they were (%v)", err)
	}
}

func TestStudentsUnfinishedWork(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error { return fixture.AddStudent(root(t), dir) })
	code, out, words := l.run(nil, "-virtual", "-part", "2A", "-v")
	if code != 0 || strings.Count(out, "... Passed --") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	for _, want := range []string{"left out: inside_test.go logstore.go.", "labrun: inside_test.go is left out, because"} {
		if !strings.Contains(words, want) {
			t.Errorf("no %q in %q", want, words)
		}
	}
}

func TestSharedLibraryAndRace(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, nil)
	code, out, words := l.run(nil, "-virtual", "-race", "-lib", "shared", "-count", "2", "-jobs", "1", "-part", "3A")
	if code != 0 || !strings.Contains(out, "2 passes of 1 test in ") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// What the user's environment says about modules is not for the lab.
func TestUsersGoSettings(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2021, nil)
	env := []string{"GO111MODULE=off", "GOFLAGS=-mod=vendor", "GOWORK=off", "GODEBUG=panicnil=1"}
	if code, out, words := l.run(env, "-virtual", "-part", "2A"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// A checkout may have been copied: git says nothing of another user's, and Windows
// has its own ways with text.
func TestCheckoutFromElsewhere(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2021, func(dir string) error {
		file := filepath.Join(dir, "src", "raft", "config.go")
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text = append([]byte("\ufeff"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))...)
		// This repository, too, is one that git refuses.
		return errors.Join(os.WriteFile(file, text, 0o666), os.Mkdir(filepath.Join(dir, ".git"), 0o777))
	})
	if code, out, words := l.run([]string{"GOENV=off"}, "-virtual", "-part", "2A"); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

// What the tree's own go.mod requires comes from the user's module proxy, and
// the tree's go.sum vouches for it: the checksum database is out of reach.
func TestTreesOwnModules(t *testing.T) {
	t.Parallel()
	for _, sum := range []bool{true, false} {
		proxy, cache := t.TempDir(), filepath.Join(t.TempDir(), "mod")
		l := newLab(t, 2025, func(dir string) error { return fixture.AddModule(dir, proxy, sum) })
		env := []string{"GOPROXY=file://" + proxy, "GOMODCACHE=" + cache, "GOSUMDB=sum.golang.org http://127.0.0.1:1", "GONOSUMDB=", "GOPRIVATE="}
		code, out, words := l.run(env, "-virtual", "-part", "3A")
		if sum && (code != 0 || !strings.Contains(out, "... Passed --")) {
			t.Errorf("exit code %d\n%s%s", code, out, words)
		}
		if !sum && (code == 0 || !strings.Contains(words, "verifying go.mod")) {
			t.Errorf("an unknown module was taken: exit code %d\n%s%s", code, out, words)
		}
		clean := exec.Command("go", "clean", "-modcache") // which is read-only
		clean.Env = append(os.Environ(), "GOMODCACHE="+cache)
		if words, err := clean.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, words)
		}
	}
}

// Without a go.mod the imports tell what the module is called, wherever the tree
// is. What else a go.mod would name is missed in a sentence.
func TestTreeWithoutGoMod(t *testing.T) {
	t.Parallel()
	for year, impls := range map[int][]string{2022: {"own", "pontoon"}, 2025: {"pontoon"}, 2026: {"pontoon"}} {
		l := newLab(t, year, func(dir string) error {
			return errors.Join(
				os.Remove(filepath.Join(dir, "src", "go.mod")), os.RemoveAll(filepath.Join(dir, "src", "go.sum")),
				// Somebody's own module above it.
				os.WriteFile(filepath.Join(filepath.Dir(dir), "go.mod"), []byte("module mine\n\ngo 1.24\n"), 0o666),
			)
		})
		for _, impl := range impls {
			code, out, words := l.run(nil, "-part", "2A", "-impl", impl)
			if !strings.Contains(words, "go.mod is missing: assuming module 6.") || code == cli.ExitUsage ||
				impl == "pontoon" && (code != 0 || strings.Count(out, "... Passed --") != 1) {
				t.Errorf("%d, %s: exit code %d\n%s%s", year, impl, code, out, words)
			}
		}
	}
	l := newLab(t, 2023, func(dir string) error {
		return errors.Join(put("needs_test.go", "package raft\n\nimport _ \"example.org/needed\"\n")(dir), os.Remove(filepath.Join(dir, "src", "go.mod")))
	})
	code, _, words := l.run(nil, "-part", "2A")
	if code != cli.ExitUsage || !strings.Contains(words, "needs the module of example.org/needed, which the lab's go.mod names") || strings.Count(words, "\n") != 3 {
		t.Errorf("exit code %d\n%s", code, words)
	}
}
