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

// Files returns the real path of a directory with go-shim and labtests in it: the Pontoon checkout
// that Find finds, else the copy that is bundled with labrun. A checkout of an older release is an
// error if the user named it. If it was only found, Files says so and returns the bundled copy.
func Files(given string) (string, error) {
	root, older, err := choose(given)
	if older != "" {
		fmt.Fprintf(os.Stderr, "labrun: using its own copy of Pontoon, because %s is an older release\n", older)
	}
	return root, err
}

// Documents returns the directory with docs in it, or "" if there is none. It prints nothing.
func Documents() string {
	root, _, _ := choose("")
	return root
}

// choose returns the result of Files, and the older checkout that it has ignored, if any.
func choose(given string) (root, older string, err error) {
	root, err = Find(given)
	isNamed := given != "" || os.Getenv("PONTOON_ROOT") != ""
	switch {
	case err == nil && !IsOlder(root):
		return root, "", nil
	case !isNamed && len(archive) > 0:
		own, err := unpacked(archive)
		return own, root, err
	case err != nil:
		return "", "", err
	default:
		return "", "", OlderError(root)
	}
}

// OlderError returns the error for a checkout for which [IsOlder] is true.
func OlderError(root string) error {
	return fmt.Errorf("%s is an older release of Pontoon than this labrun (%s): update it, or run its own target/labrun", root, cli.Release)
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
