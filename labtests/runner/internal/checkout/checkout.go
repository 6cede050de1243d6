// Package checkout finds the files of Pontoon that labrun works with: those of a
// Pontoon checkout, or the copy that is bundled with labrun.
package checkout

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"golang.org/x/mod/semver"

	"pontoon.dev/labrun/internal/cli"
)

// errNone means that no checkout was named or found.
var errNone = errors.New("no Pontoon checkout (with go-shim and labtests in it) above the working directory: set -root or PONTOON_ROOT to one")

// Files returns the real path of a directory with go-shim and labtests in it: the
// Pontoon checkout that Find finds, else the copy that is bundled with labrun.
func Files(given string) (string, error) {
	root, err := Find(given)
	if errors.Is(err, errNone) && len(archive) > 0 {
		return unpacked(archive)
	}
	return root, err
}

// WithScenarios returns root, unless it is of an older release, which may lack some of this labrun's scenarios,
// or parts of its virtual clock. It then returns the copy that is bundled with labrun, if there is one.
func WithScenarios(root string) (string, error) {
	if IsOlder(root) && len(archive) > 0 {
		return unpacked(archive)
	}
	return root, nil
}

// workspaceVersion matches the release number in Pontoon's Cargo.toml.
var workspaceVersion = regexp.MustCompile(`(?m)^version = "([^"]+)"`)

// IsOlder reports whether the files in root are of an earlier release than this labrun.
// The bundled files have no version, so those of another labrun count as older.
func IsOlder(root string) bool {
	manifest, _ := os.ReadFile(filepath.Join(root, "Cargo.toml")) // the bundled files have none
	if match := workspaceVersion.FindSubmatch(manifest); match != nil {
		return semver.Compare("v"+string(match[1]), "v"+cli.Release) < 0
	}
	if len(archive) == 0 {
		return true
	}
	own, err := unpacked(archive)
	return err != nil || own != root
}

// Find returns the real path of the Pontoon checkout: given, or $PONTOON_ROOT,
// or the first one upwards of the working directory or of this program.
func Find(given string) (string, error) {
	if given == "" {
		given = os.Getenv("PONTOON_ROOT")
	}
	if given != "" {
		real, err := filepath.EvalSymlinks(given)
		if err == nil {
			real, err = filepath.Abs(real)
		}
		if err != nil || !isRoot(real) {
			return "", fmt.Errorf("%s is not a Pontoon checkout (with go-shim and labtests in it): set -root or PONTOON_ROOT to one", given)
		}
		return real, nil
	}
	var starts []string
	if dir, err := os.Getwd(); err == nil {
		starts = append(starts, dir)
	}
	if program, err := os.Executable(); err == nil {
		starts = append(starts, filepath.Dir(program))
	}
	for _, dir := range starts {
		if real, err := filepath.EvalSymlinks(dir); err == nil {
			dir = real
		}
		for ; ; dir = filepath.Dir(dir) {
			if isRoot(dir) {
				return dir, nil
			}
			if dir == filepath.Dir(dir) {
				break
			}
		}
	}
	return "", errNone
}

func isRoot(dir string) bool {
	for _, file := range []string{"go-shim/go.mod", "labtests/src/go.mod"} {
		if _, err := os.Stat(filepath.Join(dir, file)); err != nil {
			return false
		}
	}
	return true
}
