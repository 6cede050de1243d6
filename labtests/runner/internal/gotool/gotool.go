// Package gotool finds the go command and the C compiler, and runs programs so
// that a signal to labrun ends them and everything they started.
package gotool

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Find is FindGo for a run with Pontoon's library, which also needs cgo.
func Find(dir string) (string, error) {
	selected, err := selectToolchain(dir)
	if err == nil {
		err = checkCgo(selected)
	}
	return selected.path, err
}

// FindGo returns the path of the go command that builds the code in dir. An error
// is one line that says what to install or to change.
//
// It selects the toolchain as go test in dir would. If the result is not the go on PATH,
// FindGo puts it first on this process's PATH, so that the lab's scripts and tests use it
// too. The choice is final: run the command with GOTOOLCHAIN=local.
func FindGo(dir string) (string, error) {
	selected, err := selectToolchain(dir)
	return selected.path, err
}

// Root returns the GOROOT of the go command at path, or "" if the command fails.
func Root(path string) string {
	cmd := exec.Command(path, "env", "-json=false", "GOROOT")
	cmd.Env = Environ("GOTOOLCHAIN=local")
	out, err := cmd.Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

func checkCgo(env toolchain) error {
	// Without a compiler go switches cgo off by itself, so ask for that first.
	compiler, _, _ := strings.Cut(env.CC, " ")
	if _, err := exec.LookPath(compiler); err != nil {
		return fmt.Errorf("the C compiler %q is not on PATH, and go needs it to link Pontoon's library: install gcc or clang, or set CC; a Raft in Go, such as your own, needs none", compiler)
	}
	if env.CGO_ENABLED != "1" {
		return errors.New("cgo is switched off, and go needs it to link Pontoon's library: unset CGO_ENABLED or set it to 1")
	}
	return nil
}

// Environ returns the environment with settings ("KEY=value") added; the last
// of a key counts.
func Environ(settings ...string) []string {
	return append(os.Environ(), settings...)
}
