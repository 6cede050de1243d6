package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

// installedEnv returns the environment of a user who has run make install. The tests share the program and
// the home directory, in which it unpacks its files.
func installedEnv(t *testing.T) []string {
	t.Helper()
	builds(t)
	bin := filepath.Join(sharedDir, "bin")
	installation.Do(func() {
		install := exec.Command("make", "-C", root(t), "install", "PREFIX="+bin)
		install.Env = append(os.Environ(), "MAKEFLAGS=")
		installation.output, installation.err = install.CombinedOutput()
	})
	if installation.err != nil {
		t.Fatalf("%v\n%s", installation.err, installation.output)
	}
	return slices.Concat(os.Environ(), ownCache(t),
		[]string{"HOME=" + filepath.Join(sharedDir, "home"), "XDG_CACHE_HOME=", "PONTOON_ROOT=", "PATH=" + bin + ":" + os.Getenv("PATH")})
}

var installation struct {
	sync.Once
	output []byte
	err    error
}

// What make install installs works where nothing is but Go and a student's checkout. It
// tests the Raft of that checkout, and the tests of the package where the student stands.
func TestInstalledProgram(t *testing.T) {
	env, home := installedEnv(t), t.TempDir()
	l := newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		return nil
	})
	none := t.TempDir()
	if err := os.WriteFile(filepath.Join(none, "cargo"), []byte("#!/bin/sh\necho there is no cargo; exit 1\n"), 0o777); err != nil {
		t.Fatal(err)
	}
	onlyGo, noCargo := noTools(t), []string{"PATH=" + none + ":" + os.Getenv("PATH")}
	kvraft, raft := filepath.Join(l.dir, "src", "kvraft"), filepath.Join(l.dir, "src", "raft")
	for _, c := range []struct {
		dir, args string
		env       []string
		code      int
		passed    int
		said      string
	}{
		{l.dir, "test 2A", onlyGo, 0, 2, "labrun: testing the checkout's own Raft in src/raft (2023 lab, virtual time)\n"},
		{raft, "test 2D -impl pontoon -count 1", noCargo, 0, 1, "labrun: testing Pontoon in " + raft + " ("},
		{kvraft, "test 3A -impl pontoon", noCargo, 0, 1, "labrun: testing Pontoon in " + kvraft + " ("},
		{kvraft, "test -run NoSuchTest", onlyGo, cli.ExitUsage, 0, "package kvraft has TestSmokeBasic3A"},
		{home, "test -run InitialElection2A", noCargo, 0, 1, "labrun: no lab checkout here: running the bundled tests.\nlabrun: testing Pontoon in "},
		{home, "test 2A", onlyGo, cli.ExitUsage, 0, "a Raft in Go, such as your own, needs none"},
		{home, "test -cargo-feature mutants", noCargo, cli.ExitUsage, 0, "name one with -root"},
		{l.dir, "test 5A", onlyGo, cli.ExitUsage, 0, "has no part 5A: it has 2A, 2C, 2D (package raft); 1 (package mr); 3A, 3B (package kvraft)"},
	} {
		cmd := exec.Command(filepath.Join(sharedDir, "bin", "labrun"), strings.Fields(c.args)...)
		cmd.Dir = c.dir
		cmd.Env = slices.Concat(env, []string{"TMPDIR=" + l.tmp}, c.env)
		code, out, words := result(t, cmd)
		if code != c.code || strings.Count(out, "... Passed --") != c.passed || !strings.Contains(words, c.said) {
			t.Errorf("labrun %s in %s: exit code %d\n%s%s", c.args, c.dir, code, out, words)
		}
	}
	l.checkUntouched()
}

// The parameters of make's targets reach the programs as they were given.
func TestMakeParameters(t *testing.T) {
	for _, c := range []struct{ target, parameter, want string }{
		{"test-2B", "RUN=Agree2B$|Rejoin2B$", "-run 'Agree2B$|Rejoin2B$'"},
		{"test-etcd", "RUN=A$|B$", "-run 'A$|B$'"},
		{"test-etcd", "SKIP=A$|B$", "-skip 'A$|B$'"},
		{"bench", "ONLY=A$|B$", "-only 'A$|B$'"},
		{"bench", "AGAINST=/a checkout", `-impl 'pontoon,/a checkout'`},
		{"etcd", "MODULE=/a service", `'/a service'`},
		{"etcd", "MODULE=~/service", "'" + os.Getenv("HOME") + "/service'"},
		{"install", "PREFIX=~/bin", "'" + os.Getenv("HOME") + "/bin'"},
		{"install", "BINDIR=~/bin", "'" + os.Getenv("HOME") + "/bin'"},
		{"test-2A", "LIB=shared", "-lib shared"},
		{"test-2A", "LIB=static", "-lib static"},
		{"compare", "LAB=/a checkout", `-lab '/a checkout'`},
		{"test-2A", `LAB=/Jo's  "$5",[a]*`, `-lab '/Jo'\''s  "$5",[a]*'`},
		{"test-2A", "LAB=$(HOME)/lab", "-lab '" + os.Getenv("HOME") + "/lab'"},
		{"install", "PREFIX=~/a  ~/b%", "'" + os.Getenv("HOME") + "/a  ~/b%'"},
		{"bench-service", "PROFILE=a b", "-cpuprofile '" + root(t) + "/a b'"},
		{"dist", "PLATFORMS=linux-arm64 darwin-arm64", `" linux-arm64 darwin-arm64`},
		{"sim", "STEPS=9", "-- --steps 9 --seeds"},
		{"sim", "SEED=9", "--seed 9 --trace"},
		{"search", "LIMIT=9", "--seconds 9"},
	} {
		dry := exec.Command("make", "-C", root(t), "-n", c.target, c.parameter)
		dry.Env = append(os.Environ(), "MAKEFLAGS=")
		if words, err := dry.CombinedOutput(); err != nil || !strings.Contains(string(words), c.want) {
			t.Errorf("make %s %s has no %s: %v\n%s", c.target, c.parameter, c.want, err, words)
		}
	}
}

func TestPathForTheShellIsRejected(t *testing.T) {
	for target, name := range map[string]string{"test-2A": "LAB", "install": "BINDIR"} {
		dry := exec.Command("make", "-C", root(t), "-n", target, name+"=$$HOME/x")
		dry.Env = append(os.Environ(), "MAKEFLAGS=")
		if words, err := dry.CombinedOutput(); err == nil || !strings.Contains(string(words), name+" contains $$: let your shell expand") {
			t.Errorf("make %s: %v\n%s", target, err, words)
		}
	}
}

func TestReleaseRejectsBadArguments(t *testing.T) {
	out := t.TempDir()
	for args, want := range map[string]string{
		"1.2":                  "VERSION=v0.1.0",
		"v0.1.0 windows-amd64": "does not support windows-amd64",
	} {
		script := filepath.Join(root(t), "labtests/runner/internal/dist/dist.sh")
		dist := exec.Command(script, append([]string{out}, strings.Fields(args)...)...)
		if output, err := dist.CombinedOutput(); err == nil || !strings.Contains(string(output), want) {
			t.Errorf("%s: %v: %s", args, err, output)
		}
	}
	if _, err := os.Stat(out); err != nil {
		t.Error("the last release is gone:", err)
	}
}

// The library is built in target, whatever CARGO_TARGET_DIR says.
func TestLibraryIgnoresCargoTargetDir(t *testing.T) {
	cargo := filepath.Join(t.TempDir(), "cargo")
	if err := os.WriteFile(cargo, []byte("#!/bin/sh\necho \"$@\"; exit 1\n"), 0o777); err != nil {
		t.Fatal(err)
	}
	build := exec.Command(filepath.Join(root(t), "go-shim", "shimlib.sh"))
	build.Env = append(os.Environ(), "CARGO="+cargo, "CARGO_TARGET_DIR="+t.TempDir())
	if output, err := build.CombinedOutput(); err == nil || !strings.Contains(string(output), "--target-dir target ") {
		t.Errorf("%v: %s", err, output)
	}
}

func TestEveryPartHasTheSameVersion(t *testing.T) {
	for _, file := range []string{"Cargo.toml", "rust/lab/Cargo.toml", "rust/labrun/Cargo.toml", "go-shim/pontoon-kv/version.go"} {
		if !strings.Contains(read(t, filepath.Join(root(t), file)), `ersion = "`+cli.Release+`"`) {
			t.Errorf("%s does not have labrun's version %s", file, cli.Release)
		}
	}
}

func TestVersionCommand(t *testing.T) {
	want := " " + runtime.GOOS + "/" + runtime.GOARCH + "\n"
	if code, out, _ := result(t, command(t, nil, "version")); code != 0 || !strings.HasPrefix(out, "labrun "+cli.Release+" ") || !strings.HasSuffix(out, want) {
		t.Errorf("exit code %d, output %q", code, out)
	}
	if code, _, stderr := result(t, command(t, nil, "version", "2")); code != cli.ExitUsage || !strings.Contains(stderr, "takes no arguments") {
		t.Errorf("with an argument: exit code %d, %s", code, stderr)
	}
}
