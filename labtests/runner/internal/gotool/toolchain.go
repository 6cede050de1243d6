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
	// Oldest is the first version of Go that builds Pontoon's modules.
	Oldest = "go1.27"
	// InstallGo is the advice for a Go that is missing or too old.
	InstallGo = "install Go 1.27 or later from https://go.dev/dl"
	// SelectGo is the setting that makes an older go download and run a Go that is new enough.
	SelectGo = "GOTOOLCHAIN=go1.27.5"
)

// CanDownload reports whether a version of Go follows GOTOOLCHAIN.
func CanDownload(goVersion string) bool {
	release, _, _ := strings.Cut(goVersion, " ")
	return version.Compare(release, "go1.21") >= 0
}

// remedy is the advice if the installed Go selects one that is too old. It changes no setting for
// other commands, because the student's own go test should stay on the course's Go.
func remedy(installed toolchain) string {
	switch {
	case !installed.isTooOld():
		return "put GOTOOLCHAIN=auto before this command"
	case CanDownload(installed.GOVERSION):
		return "put " + SelectGo + " before this command, which downloads that Go and uses it only there, or " + InstallGo
	}
	return InstallGo
}

// toolchain is a go command and its settings.
type toolchain struct {
	path                               string
	GOVERSION, GOROOT, CGO_ENABLED, CC string
}

// isTooOld is false for a development version, "devel go1.28-...". Go before 1.16
// reports no version.
func (t toolchain) isTooOld() bool {
	release, _, _ := strings.Cut(t.GOVERSION, " ")
	return release == "" || version.IsValid(release) && version.Compare(release, Oldest) < 0
}

// selectToolchain implements FindGo.
func selectToolchain(dir string) (toolchain, error) {
	path, err := exec.LookPath("go")
	if err != nil {
		return toolchain{}, errors.New("go is not on PATH: " + InstallGo)
	}
	// No go.mod applies in the root directory.
	installed, err := query(path, "/", "GOTOOLCHAIN=local")
	if err != nil {
		return installed, err
	}
	selected, err := query(path, dir)
	if err != nil {
		return selected, err
	}
	if selected.isTooOld() {
		return selected, fmt.Errorf("%s is %s, which is too old: %s", path, cmp.Or(selected.GOVERSION, "older than go1.16"), remedy(installed))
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
	cmd := exec.Command(path, "env", "-json", "GOVERSION", "GOROOT", "CGO_ENABLED", "CC")
	cmd.Dir = dir
	cmd.Env = Environ(append([]string{"GO111MODULE=on", "GOWORK=off", "GOFLAGS=-vet=off"}, settings...)...)
	var stderr downloadLog
	cmd.Stderr = &stderr
	found := toolchain{path: path}
	out, err := cmd.Output()
	if err != nil {
		reason := cmp.Or(strings.Join(strings.Fields(stderr.text.String()), " "), err.Error())
		return found, fmt.Errorf("%s env failed (%s): %s", path, reason, InstallGo)
	}
	if err := json.Unmarshal(out, &found); err != nil {
		return found, fmt.Errorf("%s env -json did not print valid JSON (%w): %s", path, err, InstallGo)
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
