// Package plugin finds, builds and verifies a Raft that is a shared library and implements
// include/pontoon_lab.h. Package plugin of labtests/inject runs it.
package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// TiKV is the name of the bundled wrapper of TiKV's crate raft.
const TiKV = "tikv"

const manifest = "Cargo.toml"

// Plugin is a shared library, or the Cargo project that builds it.
type Plugin struct {
	Label   string // names it in a sentence
	Project string // "" if the user has named the library itself
	Library string // absolute; a project's is set by Prepare
	Debug   bool   // build the project's own crate without optimization, for a debugger
	Release bool   // build with cargo's release profile

	cargoFlags []string
	built      []byte // a project's library
	verified   bool
}

// Find returns the plugin that a value of -impl names, or nil if it names another kind of Raft.
// root holds Pontoon's files.
func Find(impl, root string) (*Plugin, error) {
	switch impl {
	case "", "own", "pontoon", "etcd", "hashicorp": // also if a file has that name
		return nil, nil
	case TiKV:
		cache, err := cli.CacheDir()
		return &Plugin{
			Label: "TiKV's raft", Project: filepath.Join(root, "labtests", "peers", TiKV), Release: true,
			cargoFlags: []string{"--locked", "--target-dir", filepath.Join(cache, TiKV)},
		}, err
	}
	path, err := filepath.Abs(impl)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	switch extension := filepath.Ext(impl); {
	case err != nil && (extension == ".so" || extension == ".dylib"):
		return nil, fmt.Errorf("-impl %s: the library does not exist: build it first", impl)
	case err != nil:
		return nil, nil
	case filepath.Base(path) == manifest:
		path = filepath.Dir(path)
	case isFile(path) && slices.Contains([]string{".go", ".rs", ".c", ".a", ".rlib"}, extension):
		return nil, fmt.Errorf("-impl %s: name a directory, or a shared library (.so or .dylib)", impl)
	case isFile(path):
		return &Plugin{Label: "the library " + path, Library: path}, nil
	}
	// A lab checkout, a Go Raft and Pontoon itself can have a Cargo.toml too.
	if !usesCrate(path) && (!isFile(filepath.Join(path, manifest)) || labtree.Is(path) || labtree.HasRaft(path) || isFile(filepath.Join(path, "go-shim", "go.mod"))) {
		return nil, nil
	}
	return &Plugin{Label: "the Rust Raft in " + path, Project: path}, nil
}

// ProjectAround returns the relative path of the project at or above the working directory that
// depends on the crate pontoon-lab. It returns "" if there is none, or if a lab checkout is nearer.
func ProjectAround() string {
	dir, err := labtree.RealPath(".")
	for up := "."; err == nil; dir, up = filepath.Dir(dir), filepath.Join(up, "..") {
		if usesCrate(dir) {
			return up
		}
		if labtree.Is(dir) || dir == filepath.Dir(dir) {
			break
		}
	}
	return ""
}

var dependency = regexp.MustCompile(`(?m)^\s*(\[dependencies\.)?"?pontoon[-_]lab\b`)

func usesCrate(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, manifest))
	return dependency.Match(text)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Prepare builds a project, and checks that the library loads and implements the interface.
// It uses the Go of the lab in labDir. After a success, further calls do nothing.
func (p *Plugin) Prepare(ctx context.Context, root, labDir string) error {
	if p.verified {
		return nil
	}
	goPath, err := gotool.Find(labDir)
	if err != nil {
		if _, err := gotool.FindGo(labDir); err != nil {
			return err
		}
		return fmt.Errorf("Go needs cgo to load %s: install gcc or clang, and leave CGO_ENABLED unset", p.Label)
	}
	if p.Project != "" {
		if p.Library, err = p.build(ctx); err != nil {
			return err
		}
		if p.built, err = os.ReadFile(p.Library); err != nil {
			return err
		}
	}
	err = verify(ctx, goPath, root, p.Library)
	p.verified = err == nil
	return err
}

// LibraryEnv makes the tests load the result of Pin. It equals the constant of package plugin
// in labtests/inject, which needs cgo.
const LibraryEnv = "PONTOON_LAB_LIBRARY"

// Pin copies a prepared project's library to a new directory in work, so that a later cargo build
// does not change a run. Other libraries stay in place, because they may load their neighbours.
func (p *Plugin) Pin(work string) (string, error) {
	if p.Project == "" {
		return p.Library, nil
	}
	dir, err := os.MkdirTemp(work, "library-")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(p.Library))
	return path, os.WriteFile(path, p.built, 0o777)
}

// verify loads the library in another process, because labrun is built without cgo.
func verify(ctx context.Context, goPath, root, library string) error {
	env := gotool.Environ("GOWORK=off", "GO111MODULE=on", "GOFLAGS=-buildvcs=false", "GOTOOLCHAIN=local")
	cmd := gotool.Command(ctx, filepath.Join(root, "labtests", "inject"), env, goPath, "run", "./internal/pluginabi/verify", library)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	err := gotool.Run(ctx, cmd)
	if err == nil || ctx.Err() != nil || output.Len() == 0 {
		return err
	}
	why := strings.TrimSuffix(strings.TrimSpace(output.String()), "\nexit status 2")
	return errors.New(strings.TrimPrefix(why, "panic: "))
}
