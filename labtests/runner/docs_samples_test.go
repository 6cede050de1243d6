package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// The pages show seeded runs of this Go on this architecture.
const (
	sampleGo   = "go1.27"
	sampleArch = "amd64"
)

// sampleStep is a command of a console block with the output that the page shows, or else a diff.
type sampleStep struct{ command, output, diff string }

var sampleBlock = regexp.MustCompile("(?ms)^```(console|diff)\n(.*?)^```")

// producer names the test or make target that produces console blocks which TestConsoleSamples does not run.
// It covers the blocks of the page that contain the text.
type producer struct{ page, text, file, name string }

var producers = []producer{
	{"README.md", "$ make test-2A", "Makefile", "test-2A"}, // no test compares its output with the page
	{"docs/c.md", "$ target/three_nodes", "rust/ffi/tests/c_programs.rs", "the_three_node_example_restarts_from_disk"},
	{"docs/labs.md", "$ labrun attach", "labtests/runner/attach_test.go", "TestAttachThenPlainGoTestThenDetach"},
	{"docs/labs.md", "$ make compare", "labtests/runner/compare_test.go", "TestCompareHasRatiosForASlowRaft"}, // without its figures
	{"docs/walkthrough.md", "$ ", "go-shim/pontoon-kv/operations_test.go", "TestOperationsGuide"},
	{"docs/rust.md", "$ CLUSTER=", "rust/store/tests/kv.rs", "the_session_in_the_guide_is_real"},
	{"docs/rust.md", "--example three_nodes", "rust/core/tests/example.rs", "three_nodes_prints_what_the_page_shows"},
}

// samplesOf returns the diffs of a page, and the commands of its console blocks that are samples of labrun.
// Such a block has no other command, and it shows output or uses the textbook Raft.
// The second result has the other console blocks that show output.
func samplesOf(page string) (steps []sampleStep, others []string) {
	for _, m := range sampleBlock.FindAllStringSubmatch(page, -1) {
		if m[1] == "diff" {
			steps = append(steps, sampleStep{diff: m[2]})
			continue
		}
		var block []sampleStep
		onlyLabrun := strings.HasPrefix(m[2], "$ ")
		shows := !onlyLabrun // output before any command
		for _, text := range strings.Split("\n"+strings.TrimSuffix(m[2], "\n"), "\n$ ")[1:] {
			command, output, _ := strings.Cut(text, "\n")
			block = append(block, sampleStep{command: command, output: output})
			onlyLabrun = onlyLabrun && strings.HasPrefix(command, "labrun ")
			shows = shows || output != ""
		}
		if onlyLabrun && (shows || strings.Contains(m[2], "my-raft")) {
			steps = append(steps, block...)
		} else if shows {
			others = append(others, m[2])
		}
	}
	return steps, others
}

// matchesSample reports whether output is what a sample shows. A line "…" stands for any number of lines, and
// "…" within a line for any text in that line. Indentation and the width of gaps do not matter.
func matchesSample(sample, output string) bool {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") }
	var pattern, text strings.Builder
	for line := range strings.Lines(sample) {
		if line = squeeze(line); line == "…" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*") + `\n`)
		}
	}
	for line := range strings.Lines(output) {
		text.WriteString(squeeze(line) + "\n")
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(text.String())
}

func TestSamplesAreReadAndCompared(t *testing.T) {
	page := "```console\n$ labrun explain TRACE\n```\n```console\n$ make serve\nok\n```\n```diff\n-a\n```\n" +
		"```console\n$ labrun test -impl my-raft\n$ labrun check\nok\n…\n```\n```console\n$ make\n```\n```console\nno command\n```\n"
	want := []sampleStep{{diff: "-a\n"}, {command: "labrun test -impl my-raft"}, {command: "labrun check", output: "ok\n…"}}
	wantOthers := []string{"$ make serve\nok\n", "no command\n"}
	if got, others := samplesOf(page); !slices.Equal(got, want) || !slices.Equal(others, wantOthers) {
		t.Errorf("got %q and %q, want %q and %q", got, others, want, wantOthers)
	}
	for sample, want := range map[string]bool{
		"…\nCause: at 0.5 s.\n…": true, "first\nCause: at … s.\nlast": true, "…\nfirst\n…": true,
		"…\nCause: at 0.6 s.\n…": false, "Cause: at 0.5 s.\n…": false, "first…last": false, "…\nlast\n…\nfirst\n…": false,
	} {
		if matchesSample(sample, "first\n    Cause: at 0.5 s.\nlast\n") != want {
			t.Errorf("%q: want %v", sample, want)
		}
	}
}

// TestConsoleSamples follows each page like a reader who has the installed labrun and no clone of Pontoon.
// It applies the page's diffs to a fresh textbook Raft in my-raft. Any other output on a page needs a producer.
//
// Another Go or architecture gives other runs for the same seeds. The commands must still run there, but their
// output cannot be compared, which is a failure with CI=true.
func TestConsoleSamples(t *testing.T) {
	t.Parallel()
	hasSampleSeeds := runtime.GOARCH == sampleArch && strings.HasPrefix(runtime.Version(), sampleGo)
	if !hasSampleSeeds && os.Getenv("CI") == "true" {
		t.Fatalf("the samples show seeded runs of %s on %s, and cannot be compared with %s on %s: "+
			"use that Go in CI, or change sampleGo and update the pages",
			sampleGo, sampleArch, runtime.Version(), runtime.GOARCH)
	}
	used := map[producer]bool{}
	for _, page := range pages(t, root(t)) {
		steps, others := samplesOf(read(t, filepath.Join(root(t), page)))
		for _, block := range others {
			if i := slices.IndexFunc(producers, func(p producer) bool { return p.page == page && strings.Contains(block, p.text) }); i >= 0 {
				used[producers[i]] = true
			} else {
				t.Errorf("%s shows output that no test produces. Test it, and add the test to producers:\n%s", page, block)
			}
		}
		if len(steps) == 0 {
			continue
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			r := reader{t: t, env: installedEnv(t), dir: t.TempDir(), hasSampleSeeds: hasSampleSeeds}
			if !strings.HasPrefix(page, "docs/guide/") { // its many failures would each compile the scenarios
				r.env = append(r.env, withScenarios)
			}
			for _, step := range steps {
				r.follow(step)
			}
		})
	}
	for _, p := range producers {
		if !used[p] {
			t.Errorf("producers: %s has no block with output and %q", p.page, p.text)
		}
		if !regexp.MustCompile(`(?m)^(func |fn )?` + p.name + `[(:]`).MatchString(read(t, filepath.Join(root(t), p.file))) {
			t.Errorf("producers: %s does not define %s", p.file, p.name)
		}
	}
}

// reader runs the samples of one page.
type reader struct {
	t              *testing.T
	env            []string
	dir            string
	hasRaft        bool
	hasSampleSeeds bool // a seed gives the run that the page shows
}

func (r *reader) follow(step sampleStep) {
	const create = "labrun new textbook my-raft"
	if !r.hasRaft && (step.diff != "" || strings.Contains(step.command, "my-raft")) {
		if r.hasRaft = true; step.command != create {
			r.run(sampleStep{command: create})
		}
	}
	if step.diff != "" {
		r.apply(step.diff)
	} else {
		r.run(step)
	}
}

// fitsSample reports whether a command's exit code and output fit the output that the page shows.
func fitsSample(sample string, code int, output string, hasSampleSeeds bool) bool {
	switch {
	case sample == "":
		return code == 0
	case hasSampleSeeds:
		return matchesSample(sample, output)
	default:
		return code == 0 || code == 1 // another run may pass or fail, but the command must work
	}
}

func TestSamplesAreCheckedOnEveryGo(t *testing.T) {
	for _, c := range []struct {
		sample, output       string
		code                 int
		hasSampleSeeds, want bool
	}{
		{"", "anything\n", 0, true, true},
		{"", "anything\n", 1, false, false},
		{"FAIL", "FAIL\n", 1, true, true},
		{"FAIL", "PASS\n", 0, true, false},
		{"FAIL", "PASS\n", 0, false, true},
		{"FAIL", "does not compile\n", 2, false, false},
	} {
		if got := fitsSample(c.sample, c.code, c.output, c.hasSampleSeeds); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// run checks a command against the page.
func (r *reader) run(step sampleStep) {
	shell := exec.Command("bash", "-c", "exec 2>&1; "+step.command)
	shell.Dir, shell.Env = r.dir, append(slices.Clone(r.env), "TMPDIR="+r.t.TempDir())
	code, output, _ := result(r.t, shell)
	if !fitsSample(step.output, code, output, r.hasSampleSeeds) {
		r.t.Errorf("$ %s\nexit code %d, and the output:\n%s\nThe page shows:\n%s", step.command, code, output, step.output)
	}
}

func (r *reader) apply(diff string) {
	files, _ := filepath.Glob(filepath.Join(r.dir, "my-raft", "*.go")) // the pattern is valid
	for _, hunk := range docHunk.Split(diff, -1) {
		before := without(hunk, '+')
		i := slices.IndexFunc(files, func(file string) bool { return strings.Contains(read(r.t, file), before) })
		if i < 0 {
			r.t.Fatalf("my-raft does not contain %q", before)
		}
		if err := os.WriteFile(files[i], []byte(strings.Replace(read(r.t, files[i]), before, without(hunk, '-'), 1)), 0o666); err != nil {
			r.t.Fatal(err)
		}
	}
}
