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
	// Cargo lists the library's sources as a rule for make. A path with a space is not found, and counts as unchanged.
	rule, _ := os.ReadFile(filepath.Join(release, "libpontoon.d"))
	return !slices.ContainsFunc(strings.Fields(string(rule)), func(path string) bool {
		source, err := os.Stat(path)
		return err == nil && strings.HasSuffix(path, ".rs") && source.ModTime().After(built.ModTime())
	})
}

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

// Flags are go's flags for a program with this library. The tag makes the shim
// name no library itself. The hash is there because go's caches look at flags
// and Go files, but not into a library: without it a changed one is not linked.
func (l Library) Flags() []string {
	ldflags := "-ldflags=-X pontoon.dev/go-shim/internal/core.LibHash=" + l.Hash
	if l.fitsFlags() {
		ldflags += ` -extldflags "` + l.linkerArguments() + `"`
	}
	return []string{"-tags=pontoon_external", ldflags}
}

// Env is what go needs in the environment to link the library. It has the library only if Flags cannot,
// because go repeats CGO_LDFLAGS for each cgo package, and Apple's linker warns about duplicate libraries.
func (l Library) Env() []string {
	if l.fitsFlags() {
		return []string{"CGO_ENABLED=1"}
	}
	return []string{"CGO_ENABLED=1", strings.TrimSpace("CGO_LDFLAGS=" + l.linkerArguments() + " " + os.Getenv("CGO_LDFLAGS"))}
}

// fitsFlags reports whether the library's path can be quoted twice. go has no escape for a quotation mark.
func (l Library) fitsFlags() bool { return !strings.ContainsAny(l.Path, `'"`) }

func (l Library) linkerArguments() string {
	switch {
	case !strings.HasSuffix(l.Path, ".a"):
		return quote(l.Path) + " " + quote("-Wl,-rpath,"+filepath.Dir(l.Path))
	case runtime.GOOS == "darwin":
		return quote(l.Path) // libSystem has the rest
	default:
		return quote(l.Path) + " -lm -ldl -lpthread"
	}
}

// quote quotes a flag as go splits CGO_LDFLAGS: at spaces, but for those in
// quotes.
func quote(flag string) string {
	if !strings.ContainsAny(flag, " \t'\"") {
		return flag
	}
	if strings.Contains(flag, "'") {
		return `"` + flag + `"`
	}
	return "'" + flag + "'"
}
