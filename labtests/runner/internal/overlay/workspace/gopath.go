package workspace

import (
	"crypto/sha256"
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// GoPath returns the GOPATH entry that has a tree's packages. If the tree has no directory src, that is a directory
// in which src is a link to the tree. It is at fallback if labrun's cache is not writable.
func GoPath(tree *labtree.Tree, fallback string) (string, error) {
	if !tree.LacksSrc() {
		return tree.GoPath, nil
	}
	return link(tree.Src, "", fallback)
}

// link puts a directory into a GOPATH under an import path, and returns that GOPATH. Go's build cache depends on a
// package's path, so the directory is in labrun's cache, where it is the same for every run, if that is writable.
func link(target, importPath, fallback string) (string, error) {
	if cache, err := cli.CacheDir(); err == nil {
		sum := sha256.Sum256([]byte(target))
		dir := filepath.Join(cache, fmt.Sprintf("gopath-%x", sum[:6]))
		if !strings.ContainsRune(dir, os.PathListSeparator) && linkInGopath(dir, importPath, target) == nil {
			return dir, nil
		}
	}
	if fallback == "" {
		return "", fmt.Errorf("go finds %s only through a link named src, and labrun's cache is not writable: set XDG_CACHE_HOME", target)
	}
	return fallback, linkInGopath(fallback, importPath, target)
}

func linkInGopath(gopath, importPath, target string) error {
	link := filepath.Join(gopath, "src", filepath.FromSlash(importPath))
	if err := os.MkdirAll(filepath.Dir(link), 0o777); err != nil {
		return err
	}
	err := os.Symlink(target, link)
	if found, _ := os.Readlink(link); found == target {
		return nil // also if another run made the link
	}
	return err
}

// gopathEnv appends the user's GOPATH to dirs, for packages from outside the tree. It
// leaves out an entry that contains the tree, in which relative imports would fail.
func gopathEnv(tree *labtree.Tree, dirs ...string) ([]string, error) {
	for _, dir := range filepath.SplitList(build.Default.GOPATH) {
		if real, err := filepath.EvalSymlinks(dir); err == nil && filepath.IsAbs(real) && !labtree.Within(filepath.Join(real, "src"), tree.Src) {
			dirs = append(dirs, real)
		}
	}
	gopath, err := gotool.JoinDirs("GOPATH", dirs...)
	return []string{"GOPATH=" + gopath, "GO111MODULE=off", "GOWORK=off", goFlags}, err
}
