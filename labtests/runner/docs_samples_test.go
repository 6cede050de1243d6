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

// sampleStep is a command of a console block with the output that the page shows, or else a diff.
type sampleStep struct{ command, output, diff string }

var sampleBlock = regexp.MustCompile("(?ms)^```(console|diff)\n(.*?)^```")

// samplesOf returns the diffs of a page, and the commands of its console blocks that are samples of labrun.
// Such a block has no other command, and it shows output or uses the textbook Raft.
func samplesOf(page string) (steps []sampleStep) {
	for _, m := range sampleBlock.FindAllStringSubmatch(page, -1) {
		if m[1] == "diff" {
			steps = append(steps, sampleStep{diff: m[2]})
			continue
		}
		var block []sampleStep
		onlyLabrun, shows := true, strings.Contains(m[2], "my-raft")
		for _, text := range strings.Split("\n"+strings.TrimSuffix(m[2], "\n"), "\n$ ")[1:] {
			command, output, _ := strings.Cut(text, "\n")
			block = append(block, sampleStep{command: command, output: output})
			onlyLabrun = onlyLabrun && strings.HasPrefix(command, "labrun ")
			shows = shows || output != ""
		}
		if onlyLabrun && shows {
			steps = append(steps, block...)
		}
	}
	return steps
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
		"```console\n$ labrun test -impl my-raft\n$ labrun check\nok\n…\n```\n"
	want := []sampleStep{{diff: "-a\n"}, {command: "labrun test -impl my-raft"}, {command: "labrun check", output: "ok\n…"}}
	if got := samplesOf(page); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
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
// It applies the page's diffs to a fresh textbook Raft in my-raft.
func TestConsoleSamples(t *testing.T) {
	t.Parallel()
	if runtime.GOARCH != "amd64" || !strings.HasPrefix(runtime.Version(), "go1.26") {
		t.Skip("the samples show seeded runs of Go 1.26 on amd64")
	}
	for _, page := range pages(t, root(t)) {
		steps := samplesOf(read(t, filepath.Join(root(t), page)))
		if len(steps) == 0 {
			continue
		}
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			r := reader{t: t, env: installedEnv(t), dir: t.TempDir()}
			for _, step := range steps {
				r.follow(step)
			}
		})
	}
}

// reader runs the samples of one page.
type reader struct {
	t       *testing.T
	env     []string
	dir     string
	hasRaft bool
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

// run compares the output of a command with the page. If the page shows none, the command must succeed.
func (r *reader) run(step sampleStep) {
	shell := exec.Command("bash", "-c", "exec 2>&1; "+step.command)
	shell.Dir, shell.Env = r.dir, append(slices.Clone(r.env), "TMPDIR="+r.t.TempDir())
	code, output, _ := result(r.t, shell)
	if step.output == "" && code != 0 || step.output != "" && !matchesSample(step.output, output) {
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
