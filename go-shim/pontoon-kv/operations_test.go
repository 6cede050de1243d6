package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// step is a command of a document, and the output that follows it there.
type step struct{ command, output string }

// stepsOf parses the code blocks of a document. "$ " begins a command and "> " continues it.
func stepsOf(t *testing.T, document string) (steps []step) {
	for _, block := range regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```").FindAllStringSubmatch(document, -1) {
		if block[1] != "console" || !strings.HasPrefix(block[2], "$ ") {
			t.Fatalf("this block would not be run:\n%s", block[0])
		}
		for line := range strings.Lines(block[2]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				steps = append(steps, step{command: command})
			} else if more, ok := strings.CutPrefix(line, "> "); ok {
				steps[len(steps)-1].command += more
			} else {
				steps[len(steps)-1].output += line
			}
		}
	}
	return steps
}

// TestOperationsGuide runs all commands of walkthrough.md in one shell and compares their output,
// in which "…" matches any text. It changes only the loopback address, to keep the ports free.
func TestOperationsGuide(t *testing.T) {
	tool(t, "curl")
	t.Parallel()
	document, err := os.ReadFile("../../docs/walkthrough.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := stepsOf(t, strings.ReplaceAll(string(document), "127.0.0.1", loopback()))
	if len(steps) == 0 {
		t.Fatal("the document has no commands")
	}
	const separator = "--- next command ---\n"
	script := "exec >transcript 2>&1\nset -eu\n"
	for _, s := range steps {
		script += fmt.Sprintf("printf -- %q\n%s", separator, s.command)
	}
	dir, bin := t.TempDir(), t.TempDir()
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, filepath.Join(bin, "pontoon-kv"))
	}
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", script)
	shell.Dir, shell.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	shell.Env = []string{"PONTOON_KV_SERVER=1", "PATH=" + bin + ":" + os.Getenv("PATH")}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	err = shell.Wait()
	syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // servers that a failed command left running

	transcript, _ := os.ReadFile(filepath.Join(dir, "transcript"))
	outputs := strings.Split(strings.ReplaceAll(string(transcript), "\r", ""), separator)[1:]
	for i, output := range outputs {
		want := "^(?s)" + strings.ReplaceAll(regexp.QuoteMeta(steps[i].output), "…", ".*") + "$"
		if !regexp.MustCompile(want).MatchString(output) {
			t.Errorf("$ %sprinted:\n%swant:\n%s", steps[i].command, output, steps[i].output)
		}
	}
	if err != nil || len(outputs) != len(steps) {
		t.Errorf("%v, at:\n$ %s", err, steps[max(0, len(outputs)-1)].command)
	}
	if logs, _ := filepath.Glob(filepath.Join(dir, "log?")); t.Failed() {
		for _, path := range logs {
			log, _ := os.ReadFile(path)
			t.Logf("%s:\n%s", filepath.Base(path), log[max(0, len(log)-1500):])
		}
	}
}
