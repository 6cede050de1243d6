package main

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// workspace is a directory in which labrun runs, outside of Pontoon's checkout.
type workspace struct {
	t   *testing.T
	dir string
	env []string
}

func newWorkspace(t *testing.T) *workspace {
	return &workspace{t, t.TempDir(), []string{"PONTOON_ROOT=" + root(t), "TMPDIR=" + t.TempDir()}}
}

// expect runs labrun, and checks its exit code and that its output matches the pattern.
func (w *workspace) expect(code int, pattern string, args ...string) {
	w.t.Helper()
	cmd := command(w.t, w.env, args...)
	cmd.Dir = w.dir
	got, stdout, stderr := result(w.t, cmd)
	if got != code || !regexp.MustCompile(pattern).MatchString(stderr+stdout) {
		w.t.Errorf("labrun %q: exit code %d, want %d and %s:\n%s%s", args, got, code, pattern, stderr, stdout)
	}
}

// compile builds a C file of the repository as libraft.so.
func (w *workspace) compile(file string, flags ...string) {
	w.t.Helper()
	flags = append(flags, "-shared", "-fPIC", "-pthread", "-Wall", "-Iinclude", "-o", filepath.Join(w.dir, "libraft.so"), file)
	cmd := exec.Command(cmp.Or(os.Getenv("CC"), "cc"), flags...)
	cmd.Dir = root(w.t)
	if output, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("%v\n%s", err, output)
	}
}

// edit replaces text in a file.
func (w *workspace) edit(name, old, new string) {
	w.t.Helper()
	file := filepath.Join(w.dir, name)
	text := read(w.t, file)
	if err := os.WriteFile(file, []byte(strings.Replace(text, old, new, 1)), 0o666); err != nil || !strings.Contains(text, old) {
		w.t.Fatalf("cannot replace %q in %s: %v", old, name, err)
	}
}

func TestPluginInC(t *testing.T) {
	builds(t)
	w := newWorkspace(t)
	w.compile("labtests/plugins/election.c")
	w.expect(0, `libraft.so with the bundled tests(?s:.*)Passed(?s:.*)skipped until part B`, "test", "3A", "-impl", "libraft.so", "-virtual")

	const faulty = "labtests/inject/plugin/testdata/faulty.c"
	w.compile(faulty, "-DVERSION=2")
	w.expect(2, `^labrun: /.*/libraft.so has version 2 of .*\n$`, "test", "-impl", "libraft.so")
	w.compile(faulty, "-g")
	w.env = append(w.env, "FAULT=loop")
	w.expect(1, `\npanic: libraft.so is stuck in tick of server 0.*\n +at \S*faulty.c:\d+, called from \S*faulty.c:\d+\n`, "test", "-impl", "libraft.so", "-run", "InitialElection")
	w.env = append(w.env, "FAULT=overflow")
	w.expect(1, `a stack overflow\) in tick of server 0\n +at \S*faulty.c:\d+`, "test", "-impl", "libraft.so", "-run", "InitialElection")

	// A script replaces gdb, which may not be installed.
	if err := os.WriteFile(filepath.Join(w.dir, "gdb"), []byte("#!/bin/sh\necho \"$@\"\nexit 3\n"), 0o777); err != nil {
		t.Fatal(err)
	}
	w.env = append(w.env, "FAULT=", "PATH="+w.dir+":"+os.Getenv("PATH"))
	w.expect(1, `set breakpoint pending on .* --args \S+ -test.run=(?s:.*)gdb ended with exit status 3`, "test", "-impl", "libraft.so", "-run", "InitialElection", "-gdb")
}

func TestNewRejectsBadInput(t *testing.T) {
	w := newWorkspace(t)
	w.expect(2, `needs a language and one directory`, "new", "rust")
	w.expect(2, `no skeleton for "zig"`, "new", "zig", "a")
	w.expect(0, `cd 'a b/c'\n`, "new", "rust", "a b/c")
	w.edit("a b/c/src/lib.rs", "//!", "//! mine")
	w.expect(2, `already exists, so nothing was written`, "new", "rust", "a b/c")
	w.edit("a b/c/src/lib.rs", "//! mine", "//!")
	w.expect(2, `cannot create a project in .*: not a directory`, "new", "rust", "a b/c/Cargo.toml")
	w.expect(2, `libraft.so: the library does not exist`, "test", "-impl", "libraft.so")
	w.expect(2, `name a directory, or a shared library`, "test", "-impl", "a b/c/src/lib.rs")
}

func TestPluginFromTheSkeleton(t *testing.T) {
	t.Parallel()
	builds(t)
	w := newWorkspace(t)
	w.env = append(w.env, "CARGO_TARGET_DIR="+filepath.Join(root(t), "target", "skeleton"))
	w.expect(0, "Created", "new", "rust", "my raft")
	w.dir = filepath.Join(w.dir, "my raft", "src")

	w.edit("lib.rs", "// Your code here (3A, 3C, 3D).", "broken")
	w.expect(2, `cargo could not build the Rust Raft in .*my raft(?s:.*)--> src/lib.rs:\d+`, "test", "3A")

	w.edit("lib.rs", "broken", "")
	w.expect(1, `No server asked for votes`, "test", "3A", "-run", "InitialElection")
	// The assertion checks that the run has its own copy of cargo's library.
	w.edit("lib.rs", "host.now() + Duration", `static FIRST: std::sync::OnceLock<Duration> = std::sync::OnceLock::new();
	assert!(!std::env::var("PONTOON_LAB_LIBRARY").unwrap().contains("skeleton"));
	if host.now() - *FIRST.get_or_init(|| host.now()) >= Duration::from_secs(1) && host.me() == 1 {
		println!("sending");
		host.send(2, Request::RequestVote(RequestVoteArgs {}));
	}
	host.now() + Duration`)
	logs := t.TempDir()
	w.expect(1, `\nsending\n(?s:.*)libmy_raft\.\w+ failed in step of server 2: panicked at src/lib.rs:\d+: not yet implemented`+
		`(?s:.*)\(process-ends\), at 1\.\d+ s\.\s+What happened: The test ended with "[^"]+"\.\n`,
		"test", "3A", "-run", "InitialElection", "-v", "-out", logs)
	if log := read(t, filepath.Join(logs, "TestInitialElection3A-001.log")); !regexp.MustCompile(`1\.\d{6} +sending\n`).MatchString(log) {
		t.Errorf("the print lacks its virtual time:\n%s", log)
	}
}

func TestPluginOfPontoonsCore(t *testing.T) {
	t.Parallel()
	builds(t)
	w := newWorkspace(t)
	w.dir = filepath.Join(root(t), "labtests", "plugins", "pontoon")
	w.expect(0, `\nPASS\n`, "test", "-virtual", "-verify", "-strict", "-run", "ReElection|FailAgree|Persist1|SnapshotInstallCrash")
	w.expect(0, `\nPASS\n`, "test", "kvraft", "-virtual", "-run", "SnapshotRPC")
}

// Building the wrapper takes minutes. Its lock file also lists the dependencies of pontoon-lab.
func TestLockFileOfTiKVIsCurrent(t *testing.T) {
	builds(t)
	cmd := exec.Command("cargo", "update", "--workspace", "--locked", "--quiet")
	cmd.Dir = filepath.Join(root(t), "labtests", "peers", "tikv")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
