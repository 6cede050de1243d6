package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"pontoon.dev/labrun/internal/gotool"
)

// showProgress says what labrun waits for, after three seconds and then every ten, until stop.
func (p *Plugin) showProgress() (stop func()) {
	done, started := make(chan struct{}), time.Now()
	go func() {
		for wait := 3 * time.Second; ; wait = 10 * time.Second {
			select {
			case <-time.After(wait):
				fmt.Fprintf(os.Stderr, "labrun: cargo is building %s (%v)\n", p.Label, time.Since(started).Round(time.Second))
			case <-done:
				return
			}
		}
	}()
	return func() { close(done) }
}

// build builds the project, and returns the path of its library. It shows cargo's output only
// in an error.
func (p *Plugin) build(ctx context.Context) (string, error) {
	cargo, err := exec.LookPath("cargo")
	if err != nil {
		return "", fmt.Errorf("%s needs cargo, which is not on PATH: install Rust from https://rustup.rs, and open a new terminal", p.Label)
	}
	args := append([]string{"build", "--quiet", "--message-format=json-render-diagnostics"}, p.cargoFlags...)
	if p.Release {
		args = append(args, "--release")
	}
	if term.IsTerminal(int(os.Stderr.Fd())) && os.Getenv("NO_COLOR") == "" {
		args = append(args, "--color=always")
	}
	if p.Debug && !p.Release {
		args = slices.Concat([]string{"rustc"}, args[1:], []string{"--", "-C", "opt-level=0"})
	}
	var messages, diagnostics bytes.Buffer
	cmd := gotool.Command(ctx, p.Project, gotool.Environ(), cargo, args...)
	cmd.Stdout, cmd.Stderr = &messages, &diagnostics
	defer p.showProgress()()
	if err := gotool.Run(ctx, cmd); ctx.Err() != nil {
		return "", err
	} else if err != nil {
		return "", fmt.Errorf("cargo could not build %s (%v):\n%s", p.Label, err, strings.TrimSpace(diagnostics.String()))
	}
	return p.artifact(&messages)
}

// artifact finds the library in cargo's messages, because its place depends on cargo's
// configuration. It prefers the project's own package to other members of a workspace.
func (p *Plugin) artifact(messages *bytes.Buffer) (string, error) {
	var libraries []string
	for line := range bytes.Lines(messages.Bytes()) {
		var m struct {
			Manifest  string `json:"manifest_path"`
			Target    struct{ Kind []string }
			Filenames []string
		}
		if json.Unmarshal(line, &m) != nil || !slices.Contains(m.Target.Kind, "cdylib") {
			continue
		}
		for _, file := range m.Filenames {
			if extension := filepath.Ext(file); extension != ".so" && extension != ".dylib" {
				continue
			}
			if filepath.Dir(m.Manifest) == p.Project {
				return file, nil
			}
			libraries = append(libraries, file)
		}
	}
	switch len(libraries) {
	case 0:
		return "", fmt.Errorf(`%s builds no shared library: add crate-type = ["cdylib"] under [lib]`, filepath.Join(p.Project, manifest))
	case 1:
		return libraries[0], nil
	}
	return "", fmt.Errorf("%s builds several shared libraries: name the package's directory with -impl", p.Project)
}
