package main

import (
	"crypto/sha256"
	"fmt"
	"go/version"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

const (
	folder   = ".pontoon" // in the user's module
	library  = "internal/core/lib/libpontoon_" + runtime.GOOS + "_" + runtime.GOARCH + ".a"
	shimPath = "pontoon.dev/go-shim"
	etcdPath = shimPath + "/etcd"
)

// kept is what the copy has of raft/v3: its types, storage and tools. The
// algorithm's files are not among them.
var kept = []string{"LICENSE", "go.mod", "go.sum", "doc.go", "logger.go", "storage.go", "types.go", "util.go", "raftpb", "tracker", "quorum", "confchange", "rafttest"}

// versionFiles names the adapter's file for each supported version of raft/v3.
var versionFiles = map[string]string{"3.6": "raft36.go", "3.7": "raft37.go"}

// buildConstraint selects a version's file in the checkout. The copy has only one, and needs no tag.
var buildConstraint = regexp.MustCompile(`^//go:build .*\n\n`)

// stateMethod is a method of raft/v3's StateType. The copy has Pontoon's type of
// that name, which comes with the method.
var stateMethod = regexp.MustCompile(`(?s)func \(st StateType\) MarshalJSON\(\).*?\n}\n`)

// write makes the folder .pontoon.
func (m *module) write(shim string) error {
	to := filepath.Join(m.root, folder)
	if err := os.RemoveAll(filepath.Join(to, "raft")); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(to, "raft"), 0o777); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(to, ".gitignore"), []byte("*\n"), 0o666); err != nil {
		return err
	}
	if err := m.copyRaft(shim, filepath.Join(to, "raft")); err != nil {
		return err
	}
	if err := m.copyAdapter(filepath.Join(shim, "etcd"), filepath.Join(to, "etcd")); err != nil {
		return err
	}
	return m.writeModfile(shim, to)
}

// copyAdapter copies the package go-shim/etcd, for the module's version of raft/v3.
func (m *module) copyAdapter(from, to string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o777); err != nil {
		return err
	}
	files, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, file := range files {
		name := file.Name()
		isSource := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
		if !isSource && name != "go.mod" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			return err
		}
		if name != versionFiles[m.minor] && slices.Contains(slices.Collect(maps.Values(versionFiles)), name) {
			continue
		}
		if name == versionFiles[m.minor] {
			text = buildConstraint.ReplaceAll(text, nil)
		}
		if err := os.WriteFile(filepath.Join(to, name), text, 0o666); err != nil {
			return err
		}
	}
	// The main module decides the versions of raft/v3's own requirements.
	_, err = goCommand(to, "mod", "edit", "-dropreplace="+shimPath, "-droprequire=github.com/gogo/protobuf",
		"-droprequire=github.com/golang/protobuf", "-droprequire=google.golang.org/protobuf")
	return err
}

// copyRaft copies raft/v3 with Pontoon in it.
func (m *module) copyRaft(shim, to string) error {
	for _, name := range kept {
		if err := copyTree(filepath.Join(m.raft, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	util, err := os.ReadFile(filepath.Join(to, "util.go"))
	if err != nil {
		return err
	}
	rest := stateMethod.ReplaceAll(util, nil)
	if len(rest) == len(util) {
		return fmt.Errorf("%s %s is not supported: util.go has no StateType.MarshalJSON", raftPath, m.version)
	}
	if err := os.WriteFile(filepath.Join(to, "util.go"), rest, 0o666); err != nil {
		return err
	}
	if err := copyTree(filepath.Join(shim, "etcd", "files", "raft.go.txt"), filepath.Join(to, "raft.go")); err != nil {
		return err
	}
	hash, err := hashFile(filepath.Join(shim, library))
	if err != nil {
		return err
	}
	text := fmt.Sprintf("package raft\n\n// libpontoon is the hash of Pontoon's C library. It invalidates Go's caches when the library is rebuilt.\nvar libpontoon = %q\n", hash)
	if err := os.WriteFile(filepath.Join(to, "libpontoon.go"), []byte(text), 0o666); err != nil {
		return err
	}
	_, err = goCommand(to, "mod", "edit", "-require="+etcdPath+"@v0.0.0")
	return err
}

// writeModfile writes the module's go.mod and go.sum with the copy in them.
// Relative paths in it count from the module's root, as in the original.
func (m *module) writeModfile(shim, to string) error {
	for _, name := range []string{"go.mod", "go.sum"} {
		if err := copyTree(filepath.Join(m.root, name), filepath.Join(to, name)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	modfile := filepath.Join(to, "go.mod")
	if err := m.keepGodebugDefaults(modfile); err != nil {
		return err
	}
	if _, err := goCommand(m.root, "mod", "edit",
		"-require="+shimPath+"@v0.0.0", "-replace="+shimPath+"="+shim,
		"-require="+etcdPath+"@v0.0.0", "-replace="+etcdPath+"=./"+folder+"/etcd",
		"-replace="+raftPath+"=./"+folder+"/raft", modfile); err != nil {
		return err
	}
	// Complete what the modules above need, and see that all of it is there.
	if _, err := goCommand(m.root, "list", "-mod=mod", "-modfile="+modfile, "-deps", raftPath); err != nil {
		return err
	}
	// Pontoon's requirements can raise the versions of modules that the program imports itself.
	_, err := goCommand(m.root, "list", "-mod=mod", "-modfile="+modfile, "-e", "-deps", "-test", "./...")
	return err
}

// keepGodebugDefaults states the GODEBUG defaults that follow from a go.mod's go line.
// Pontoon's modules raise that line, which would otherwise change how the program behaves.
func (m *module) keepGodebugDefaults(modfile string) error {
	type setting struct{ Key string }
	var mod struct {
		Go      string
		Godebug []setting
	}
	if err := ask(&mod, m.root, "mod", "edit", "-json", modfile); err != nil {
		return err
	}
	if mod.Go == "" || slices.Contains(mod.Godebug, setting{"default"}) {
		return nil
	}
	_, err := goCommand(m.root, "mod", "edit", "-godebug=default="+version.Lang("go"+mod.Go), modfile)
	return err
}

// copyTree copies a file, or a folder with its Go files except tests. Files of
// the module cache are read-only, their copies are not.
func copyTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := filepath.Join(to, strings.TrimPrefix(path, from))
		switch {
		case entry.IsDir() && entry.Name() == "testdata":
			return filepath.SkipDir
		case entry.IsDir():
			return os.MkdirAll(name, 0o777)
		case strings.HasSuffix(path, "_test.go") || path != from && !strings.HasSuffix(path, ".go"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(name, text, 0o666)
	})
}

func hashFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:8]), nil
}
