package gotool

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	oldest     = "go1.25"   // the first Go with testing/synctest
	downloaded = "go1.25.0" // what labrun's go.mod asks for, so that one download serves both
	switching  = "go1.21"   // the first Go that can switch to another toolchain

	installGo = "install Go 1.25 or later from https://go.dev/dl"
)

// toolchain is a go command and its settings.
type toolchain struct {
	path                                            string
	GOVERSION, GOROOT, GOTOOLCHAIN, CGO_ENABLED, CC string
}

// olderThan is false for a development version, "devel go1.27-...". Go before 1.16
// reports no version.
func (t toolchain) olderThan(other string) bool {
	release, _, _ := strings.Cut(t.GOVERSION, " ")
	return release == "" || version.IsValid(release) && version.Compare(release, other) < 0
}

func (t toolchain) tooOld(advice string) error {
	return fmt.Errorf("%s is %s, which is too old: %s", t.path, cmp.Or(t.GOVERSION, "older than go1.16"), advice)
}

// selectToolchain implements FindGo.
func selectToolchain(dir string) (toolchain, error) {
	path, err := exec.LookPath("go")
	if err != nil {
		return toolchain{}, errors.New("go is not on PATH: " + installGo)
	}
	// No go.mod applies in the root directory.
	installed, err := query(path, "/", "GOTOOLCHAIN=local")
	if err != nil {
		return installed, err
	}
	if installed.olderThan(switching) {
		return installed, installed.tooOld(installGo + ", first on PATH")
	}
	selected, err := query(path, "/")
	if err != nil {
		return selected, err
	}
	var settings []string
	if selected.olderThan(oldest) {
		// The forms are auto, path, local and NAME, the last two with +auto or +path.
		mode := selected.GOTOOLCHAIN[strings.LastIndex(selected.GOTOOLCHAIN, "+")+1:]
		if mode != "auto" && mode != "path" {
			return selected, selected.tooOld(fmt.Sprintf("%s, or let go download it: set GOTOOLCHAIN=auto instead of %s", installGo, selected.GOTOOLCHAIN))
		}
		settings = []string{"GOTOOLCHAIN=" + downloaded + "+" + mode}
	}
	if selected, err = query(path, dir, settings...); err != nil {
		return selected, err
	}
	if selected.GOROOT == installed.GOROOT {
		return selected, nil
	}
	// GOTOOLCHAIN alone would not do: go ignores it in GOPATH mode.
	bin := filepath.Join(selected.GOROOT, "bin")
	selected.path = filepath.Join(bin, "go")
	return selected, errors.Join(
		os.Setenv("PATH", PathPreferring(bin)),
		os.Setenv("GOTOOLCHAIN", "local"),
		os.Unsetenv("GOROOT"))
}

// query runs go env in dir, which may switch to another toolchain and download it.
func query(path, dir string, settings ...string) (toolchain, error) {
	cmd := exec.Command(path, "env", "-json", "GOVERSION", "GOROOT", "GOTOOLCHAIN", "CGO_ENABLED", "CC")
	cmd.Dir = dir
	cmd.Env = Environ(append([]string{"GO111MODULE=on", "GOWORK=off", "GOFLAGS=-vet=off"}, settings...)...)
	var stderr downloadLog
	cmd.Stderr = &stderr
	found := toolchain{path: path}
	out, err := cmd.Output()
	if err != nil {
		reason := cmp.Or(strings.Join(strings.Fields(stderr.text.String()), " "), err.Error())
		return found, fmt.Errorf("%s env failed (%s): %s", path, reason, installGo)
	}
	if err := json.Unmarshal(out, &found); err != nil {
		return found, fmt.Errorf("%s env -json did not print valid JSON (%w): %s", path, err, installGo)
	}
	return found, nil
}

// downloadLog collects go's standard error. It shows the line that announces a
// download immediately, because the download can take minutes.
type downloadLog struct{ text bytes.Buffer }

func (l *downloadLog) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if bytes.HasPrefix(line, []byte("go: downloading ")) {
			_, _ = os.Stderr.Write(line)
		} else {
			l.text.Write(line)
		}
	}
	return len(p), nil
}
