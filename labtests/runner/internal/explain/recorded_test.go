package explain_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/rustlib"
	"pontoon.dev/labrun/internal/tracefile"
)

// service is the test of go-shim in which a service of real cores records itself, whose
// members change in all kinds of trouble.
type service struct {
	t       *testing.T
	program string
}

func compileService(t *testing.T, feature string) *service {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles a Rust library: make test-release runs it")
	}
	ctx := context.Background()
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	library, err := rustlib.Build(ctx, root, rustlib.Options{Feature: feature, Log: os.Stderr})
	if err != nil {
		t.Fatal(err)
	}
	flags, env, err := library.Link()
	if err != nil {
		t.Fatal(err)
	}
	s := &service{t, filepath.Join(t.TempDir(), "observer.test")}
	args := append([]string{"test", "-c", "-o", s.program}, flags...)
	cmd := exec.Command("go", append(args, "./internal/observer")...)
	cmd.Dir, cmd.Env = filepath.Join(root, "go-shim"), gotool.Environ(append(env, "GOTOOLCHAIN=local")...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// run records the lives of services, a directory each. With a deliberate bug it may fail.
func (s *service) run(t *testing.T, from, to int, mutant string) []string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command(s.program, "-test.run=TestServicesRecordThemselves")
	cmd.Env = append(os.Environ(), "OBSERVER_TRACES="+dir, fmt.Sprintf("OBSERVER_SEEDS=%d-%d", from, to), "PONTOON_MUTANT="+mutant)
	if out, err := cmd.CombinedOutput(); err != nil && mutant == "" {
		t.Errorf("%v: %s", err, out)
	}
	lives, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(lives) == 0 {
		t.Fatalf("nothing was recorded: %v", err)
	}
	return lives
}

// broken reads traces, and returns the rules that are broken.
func broken(t *testing.T, paths ...string) (rules []string, text string) {
	t.Helper()
	recorded, err := tracefile.Read(paths...)
	if err != nil {
		t.Fatal(err)
	}
	found := slices.DeleteFunc(explain.Of(recorded), func(f explain.Finding) bool { return f.Suspicion })
	for _, f := range found {
		rules = append(rules, f.Rule.ID)
	}
	var b strings.Builder
	if len(found) > 0 {
		explain.Write(&b, recorded, found)
	}
	return rules, b.String()
}

// A service breaks no rule, whoever joins it, leaves it or fails. Nor does it seem to if
// one of its first servers is not recorded.
func TestServicesAreClean(t *testing.T) {
	for _, dir := range compileService(t, "").run(t, 1, 10*passes(), "") {
		if rules, text := broken(t, dir); len(rules) > 0 {
			t.Errorf("%s: %s", filepath.Base(dir), text)
		}
		files, err := filepath.Glob(filepath.Join(dir, "*"+trace.Extension))
		if err != nil {
			t.Fatal(err)
		}
		for _, server := range []string{"8e9e05c521646900", "8e9e05c521646a00"} {
			ofServer := func(path string) bool { return strings.Contains(path, server) }
			if rules, text := broken(t, slices.DeleteFunc(slices.Clone(files), ofServer)...); len(rules) > 0 {
				t.Errorf("%s without %s: %s", filepath.Base(dir), server, text)
			}
		}
	}
}

// Deliberate bugs of the core's service profile, and the rule that they break.
var bugsOfServices = []struct{ mutant, rule string }{
	{"new-voters-alone", "vote-majority"},
	{"learners-count", "commit-majority"},
	{"outsider-counts", "commit-majority"},
	{"snapshot-forgets-old-voters", "same-members"},
	{"vote-twice", "one-vote"},
	{"commit-without-quorum", "commit-majority"},
}

func TestBugsOfServicesAreNamed(t *testing.T) {
	s := compileService(t, "mutants")
	for _, bug := range bugsOfServices {
		t.Run(bug.mutant, func(t *testing.T) {
			var found []string
			// Some bugs show themselves in one life of many.
			for from := 1; from < 300 && !slices.Contains(found, bug.rule); from += 30 {
				for _, dir := range s.run(t, from, from+29, bug.mutant) {
					rules, _ := broken(t, dir)
					found = append(found, rules...)
				}
			}
			if !slices.Contains(found, bug.rule) {
				t.Errorf("%s is not found, but %v", bug.rule, found)
			}
		})
	}
}
