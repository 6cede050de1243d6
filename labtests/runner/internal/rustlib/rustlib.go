// Package rustlib provides libpontoon, built with cargo in a Pontoon checkout or
// bundled with labrun, and the flags that link it.
package rustlib

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/progress"
)

// Options is what to build.
type Options struct {
	Shared  bool      // the shared library instead of the static one
	Feature string    // a cargo feature of pontoon-ffi; such a build has a target directory of its own
	Log     io.Writer // receives progress and cargo's errors
}

// Library is a built library.
type Library struct {
	Path string // absolute
	Hash string // sha256 of the file
}

// ShimPath returns where go-shim expects the static library of a platform: a
// slash-separated path relative to the directory go-shim. With the library there,
// the go command links it without any flag.
func ShimPath(goos, goarch string) string {
	return "internal/core/lib/libpontoon_" + goos + "_" + goarch + ".a"
}

// BundledDir is the directory of labrun's bundled files that holds the libraries,
// in a subdirectory GOOS-GOARCH. A checkout has no such directory.
const BundledDir = "libpontoon"

// Building announces that cargo has work to do.
const Building = "labrun: building the Rust library, which takes a minute the first time"

// Build builds the library in the Pontoon checkout at root, and shows cargo's
// output only if that fails. If root holds labrun's bundled files, Build returns
// the library among them.
func Build(ctx context.Context, root string, o Options) (Library, error) {
	if _, err := os.Stat(filepath.Join(root, BundledDir)); err == nil {
		return find(root, o)
	}
	cargo, err := exec.LookPath("cargo")
	if err != nil {
		return Library{}, errors.New("cargo is not on PATH: install Rust from https://rustup.rs")
	}
	target := filepath.Join(root, "target")
	args := []string{"build", "--release", "-p", "pontoon-ffi", "--message-format=json-render-diagnostics"}
	if o.Feature != "" {
		target = filepath.Join(target, o.Feature)
		args = append(args, "--features", o.Feature)
	}
	args = append(args, "--target-dir", target)

	var out, words bytes.Buffer
	cmd := gotool.Command(ctx, root, gotool.Environ(), cargo, args...)
	meter := progress.New(o.Log)
	cmd.Stdout, cmd.Stderr = &out, io.MultiWriter(&words, meter.Cargo(Building))
	err = gotool.Run(ctx, cmd)
	meter.End()
	if err != nil {
		if ctx.Err() != nil {
			return Library{}, err
		}
		_, _ = io.Copy(o.Log, &words)
		return Library{}, fmt.Errorf("cargo could not build the Rust library in %s (%w): see its output above", root, err)
	}
	path, err := artifact(&out, o.Shared)
	if err != nil {
		return Library{}, err
	}
	return library(path)
}

// Ready reports whether Build can probably return without compiling the library.
func Ready(root string) bool {
	if _, err := os.Stat(filepath.Join(root, BundledDir)); err == nil {
		return true
	}
	release := filepath.Join(root, "target", "release")
	built, err := os.Stat(filepath.Join(release, "libpontoon.a"))
	if err != nil {
		return false
	}
	// Cargo lists the library's sources as a rule for make, with a backslash before a space in a path.
	rule, _ := os.ReadFile(filepath.Join(release, "libpontoon.d"))
	return !slices.ContainsFunc(wordOfRule.FindAllString(string(rule), -1), func(path string) bool {
		source, err := os.Stat(strings.ReplaceAll(path, `\ `, " "))
		return err == nil && strings.HasSuffix(path, ".rs") && source.ModTime().After(built.ModTime())
	})
}

var wordOfRule = regexp.MustCompile(`(\\ |\S)+`)

// find returns the library that is bundled with labrun.
func find(root string, o Options) (Library, error) {
	if o.Feature != "" {
		return Library{}, errors.New("-cargo-feature rebuilds Pontoon's library, which needs a Pontoon checkout: name one with -root")
	}
	name := "libpontoon.a"
	if o.Shared {
		name = "libpontoon.so"
		if runtime.GOOS == "darwin" {
			name = "libpontoon.dylib"
		}
	}
	platform := runtime.GOOS + "-" + runtime.GOARCH
	found, err := library(filepath.Join(root, BundledDir, platform, name))
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("this labrun has no Pontoon library for %s: install Rust and then labrun again, or name a Pontoon checkout with -root; a Raft in Go, such as your own, needs no library", platform)
	}
	return found, err
}

func library(path string) (Library, error) {
	hash, err := hashFile(path)
	return Library{Path: path, Hash: hash}, err
}

// artifact finds the library among the messages of cargo: its place depends on
// cargo's configuration too.
func artifact(messages io.Reader, shared bool) (string, error) {
	endings := []string{".a"}
	if shared {
		endings = []string{".so", ".dylib"}
	}
	decoder := json.NewDecoder(messages)
	for {
		var message struct {
			Reason    string
			Target    struct{ Name string }
			Filenames []string
		}
		err := decoder.Decode(&message)
		if err == io.EOF {
			return "", fmt.Errorf("cargo built no libpontoon%s: crate-type in rust/ffi/Cargo.toml must name staticlib and cdylib", endings[0])
		}
		if err != nil {
			return "", fmt.Errorf("cargo's messages are not JSON: %w", err)
		}
		if message.Reason != "compiler-artifact" || message.Target.Name != "pontoon" {
			continue
		}
		for _, file := range message.Filenames {
			for _, ending := range endings {
				if strings.HasSuffix(file, ending) {
					return file, nil
				}
			}
		}
	}
}

func hashFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "", err
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}
