package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
)

// fakeRust returns a setting of PATH with a Rust that can only describe itself.
func fakeRust(t *testing.T, version, host, cfg string) string {
	dir := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\ncase $1 in -V) echo rustc %s;; -vV) echo host: %s;; *) echo %s;; esac\n", version, host, cfg)
	for _, name := range []string{"cargo", "rustc"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o777); err != nil {
			t.Fatal(err)
		}
	}
	return "PATH=" + dir + string(filepath.ListSeparator) + os.Getenv("PATH")
}

func inRepository(env []string, args ...string) (string, error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = "../../../.."
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=", "CARGO=cargo", "RUSTC=")
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestUnusableRustIsNamedAndDoesNotBlockInstall(t *testing.T) {
	const gnu, musl = "x86_64-unknown-linux-gnu", "x86_64-unknown-linux-musl"
	for _, c := range []struct{ version, host, cfg, flags, message string }{
		{version: "1.63.0", host: gnu, message: "Rust 1.63 is too old: install 1.100"},
		{version: "1.99.1", host: gnu, message: "Rust 1.99 is too old"},
		{version: "1.100.0", host: gnu},
		{version: "1.101.0-nightly", host: gnu},
		{version: "1.100.1", host: musl, cfg: "crt-static", message: "is for musl"},
		{version: "1.100.1", host: musl, cfg: "crt-static", flags: "-Ctarget-feature=-crt-static"},
		{version: "1.100.1", host: "x86_64-alpine-linux-musl"},
	} {
		env := []string{fakeRust(t, c.version, c.host, c.cfg), "RUSTFLAGS=" + c.flags, "CARGO_HOME=" + t.TempDir()}
		isUsable := c.message == ""
		out, err := inRepository(env, "bash", "rust/ffi/tools.sh", "rust")
		if (err == nil) != isUsable || !strings.Contains(out, c.message) {
			t.Errorf("%+v: %v: %s", c, err, out)
		}
		out, err = inRepository(env, "make", "--dry-run", "install")
		if err != nil || strings.Contains(out, "shimlib.sh") != isUsable {
			t.Errorf("%+v: make install: %v: %s", c, err, out)
		}
	}
}

// switchingGo is a go command of version $INSTALLED that follows GOTOOLCHAIN if modules are on.
const switchingGo = `#!/bin/sh
case $GO111MODULE,$GOTOOLCHAIN in on,go*) echo "$GOTOOLCHAIN";; *) echo "$INSTALLED";; esac
`

func TestOldGoGetsARemedyForOneCommand(t *testing.T) {
	fake := filepath.Join(t.TempDir(), "go")
	if err := os.WriteFile(fake, []byte(switchingGo), 0o777); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ installed, setting, message string }{
		{"go1.22.12", "GOTOOLCHAIN=auto", "go1.22.12 is too old: put " + gotool.SelectGo + " before this command"},
		{"go1.22.12", gotool.SelectGo, ""},
		{"go1.27.1", "GOTOOLCHAIN=go1.26.8", "go1.26.8 is too old: put GOTOOLCHAIN=auto before this command"},
		{"go1.20.14", "GOTOOLCHAIN=", "go1.20.14 is too old: install Go 1.27"},
		{"", "GOTOOLCHAIN=", "Go is too old: install Go 1.27"},
		{"devel go1.28-abc", "GOTOOLCHAIN=", ""},
	} {
		out, err := inRepository([]string{"GO=" + fake, "INSTALLED=" + c.installed, "GO111MODULE=off", c.setting}, "bash", "rust/ffi/tools.sh", "go")
		if (err == nil) != (c.message == "") || !strings.Contains(out, c.message) {
			t.Errorf("%+v: %v: %s", c, err, out)
		}
	}
}

func TestCrossBuildWithMakeNamesItsCause(t *testing.T) {
	out, err := inRepository([]string{"GOOS=linux", "GOARCH=riscv64", "CGO_ENABLED=0"}, "bash", "rust/ffi/tools.sh")
	if err == nil || !strings.Contains(out, "GOOS and GOARCH select linux-riscv64") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestBuildScriptsAnnounceWorkAndKeepErrors(t *testing.T) {
	for build, want := range map[string]string{
		"echo '    Finished release'":                     "done\n",
		"echo '   Compiling a'; echo '   Compiling b'":    "Building.\ndone\n",
		"echo 'go: downloading a v1'; echo net/http":      "Building.\ndone\n",
		"echo sync; printf 'a.go:1: bad'; false; echo no": "Building.\na.go:1: bad",
	} {
		script := "set -euo pipefail; . rust/ffi/progress.sh; build() { " + build + "; } >&2; with_progress Building. build; echo done"
		if out, err := inRepository(nil, "bash", "-c", script); out != want {
			t.Errorf("%s: got %q (%v), want %q", build, out, err, want)
		}
	}
}

func TestMakePassesPartsAndLimitsToLabrun(t *testing.T) {
	for args, want := range map[string]string{
		"test-2a":             "test -part 2A ",
		"test-2B PART=other":  "test -part 2B ",
		"test-2C C_HOST=1":    `c_host.so' -lab`,
		"test-all":            "test -part all ",
		"-j2 test-2A test-2B": "hold-titles.sh",
		"compare LIMIT=30":    `-limit "30s"`,
		"compare LIMIT=2m":    `-limit "2m"`,
	} {
		if out, err := inRepository(nil, strings.Fields("make --dry-run "+args)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("make %s: %v: %s", args, err, out)
		}
	}
}
