package overlay

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/build"
	"go/version"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/labtree"
)

// ShimModule is the module path of Pontoon's Go side.
const ShimModule = shimModule

const shimModule = "pontoon.dev/go-shim"

// git refuses to speak of a checkout that is another user's, and go would give up
// on that.
const goFlags = "GOFLAGS=-vet=off -buildvcs=false"

// Without a go line go assumes this version.
const goLineDefault = "1.16"

func (o *Overlay) workFile() string { return filepath.Join(o.Work, "go.work") }
func (o *Overlay) gopath() string   { return cmp.Or(o.cachedGopath, filepath.Join(o.Work, "gopath")) }

// linkShim puts the shim into a GOPATH directory. Go's build cache depends on a package's path,
// so the directory is in labrun's cache, where it is the same for every run, if that is writable.
func (o *Overlay) linkShim() error {
	if cache, err := cli.CacheDir(); err == nil {
		sum := sha256.Sum256([]byte(o.Shim))
		dir := filepath.Join(cache, fmt.Sprintf("gopath-%x", sum[:6]))
		if !strings.ContainsRune(dir, os.PathListSeparator) && linkInGopath(dir, o.Shim) == nil {
			o.cachedGopath = dir
			return nil
		}
	}
	return linkInGopath(o.gopath(), o.Shim)
}

func linkInGopath(gopath, shim string) error {
	link := filepath.Join(gopath, "src", filepath.FromSlash(shimModule))
	if err := os.MkdirAll(filepath.Dir(link), 0o777); err != nil {
		return err
	}
	err := os.Symlink(shim, link)
	if target, _ := os.Readlink(link); target == shim {
		return nil // also if another run made the link
	}
	return err
}

// joined reports whether go needs more than the tree's own module or GOPATH. The tree's
// own go.work is copied, because go writes a go.work.sum next to it.
func (o *Overlay) joined() bool { return len(o.imports()) > 0 || o.Tree.WorkFile != "" }

// join writes what lets the tree's packages import Pontoon's.
func (o *Overlay) join() error {
	if !o.joined() {
		return nil
	}
	if o.Tree.Layout != labtree.Modules {
		return o.linkShim()
	}
	with := []string{o.Shim}
	if o.Raft.peer != "" {
		with = append(with, filepath.Join(filepath.Dir(o.Shim), "labtests", "peers"))
	}
	work, err := workspace(o.Tree, with...)
	if err != nil {
		return err
	}
	if err := os.WriteFile(o.workFile(), work, 0o666); err != nil {
		return err
	}
	// What the tree's go.sum vouches for, the workspace does too. go adds to this
	// file, and to no other, what is missing.
	sums, err := os.ReadFile(filepath.Join(o.Tree.ModDir, "go.sum"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.Work, "go.work.sum"), sums, 0o666)
}

// Env is what go needs in the environment. Every setting is explicit: a
// student's GO111MODULE=off of 2020, or GOFLAGS kept by go env -w, would reach
// go otherwise.
func (o *Overlay) Env() []string {
	switch o.Tree.Layout {
	case labtree.GOPATH:
		// The tree comes second: go install would write to the first.
		return o.gopathEnv(o.gopath(), o.Tree.GoPath)
	case labtree.Relative:
		// Relative imports are for directories outside of GOPATH only, and this
		// one the tree is outside of.
		return o.gopathEnv(o.gopath())
	}
	work := o.workFile()
	if !o.joined() {
		work = "off"
	}
	return []string{"GOWORK=" + work, "GO111MODULE=on", goFlags}
}

// gopathEnv appends the user's GOPATH to dirs, for packages from outside the tree. It
// leaves out an entry that contains the tree, in which relative imports would fail.
func (o *Overlay) gopathEnv(dirs ...string) []string {
	for _, dir := range filepath.SplitList(build.Default.GOPATH) {
		if real, err := filepath.EvalSymlinks(dir); err == nil && filepath.IsAbs(real) && !labtree.Within(filepath.Join(real, "src"), o.Tree.Src) {
			dirs = append(dirs, real)
		}
	}
	return []string{"GOPATH=" + strings.Join(dirs, string(os.PathListSeparator)), "GO111MODULE=off", "GOWORK=off", goFlags}
}

// workspace returns a go.work that joins the tree's module with others.
//
// Its go line must reach that of each module; each module keeps its own
// language version. But the settings of GODEBUG come from the workspace alone,
// so it asks for those of the lab's go line.
func workspace(tree *labtree.Tree, with ...string) ([]byte, error) {
	labLine := tree.GoLine
	if labLine == "" {
		labLine = goLineDefault
	}
	work, err := ownWorkspace(tree)
	if err != nil {
		return nil, err
	}
	if work.Go != nil {
		labLine = work.Go.Version
	}
	line := labLine
	for _, dir := range with {
		other, err := labtree.GoLine(filepath.Join(dir, "go.mod"))
		if err != nil {
			return nil, err
		}
		if version.Compare("go"+other, "go"+line) > 0 {
			line = other
		}
		work.AddNewUse(dir, "")
	}
	if err := errors.Join(work.AddGoStmt(line), work.AddGodebug("default", version.Lang("go"+labLine))); err != nil {
		return nil, err
	}
	return modfile.Format(work.Syntax), nil
}

// ownWorkspace returns the tree's go.work with absolute paths, or else a workspace of
// the tree's module alone.
func ownWorkspace(tree *labtree.Tree) (*modfile.WorkFile, error) {
	work := &modfile.WorkFile{Syntax: new(modfile.FileSyntax)}
	if tree.WorkFile == "" {
		work.AddNewUse(tree.ModDir, "")
		return work, nil
	}
	text, err := os.ReadFile(tree.WorkFile)
	if err != nil {
		return nil, err
	}
	own, err := modfile.ParseWork(tree.WorkFile, text, nil)
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(filepath.Dir(tree.WorkFile), path)
	}
	for _, use := range own.Use {
		work.AddNewUse(absolute(use.Path), "")
	}
	for _, r := range own.Replace {
		if r.New.Version == "" {
			r.New.Path = absolute(r.New.Path)
		}
		err = errors.Join(err, work.AddReplace(r.Old.Path, r.Old.Version, r.New.Path, r.New.Version))
	}
	if own.Go != nil {
		err = errors.Join(err, work.AddGoStmt(own.Go.Version))
	}
	return work, err
}

const (
	labPackage  = shimModule + "/lab"
	peersModule = "pontoon.dev/peers"
)
