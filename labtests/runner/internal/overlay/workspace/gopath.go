package workspace

import (
	"crypto/sha256"
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/labtree"
)

// linkShim puts the shim into a GOPATH directory, and returns that. Go's build cache depends on a package's
// path, so the directory is in labrun's cache, where it is the same for every run, if that is writable.
func linkShim(shim, fallback string) (string, error) {
	if cache, err := cli.CacheDir(); err == nil {
		sum := sha256.Sum256([]byte(shim))
		dir := filepath.Join(cache, fmt.Sprintf("gopath-%x", sum[:6]))
		if !strings.ContainsRune(dir, os.PathListSeparator) && linkInGopath(dir, shim) == nil {
			return dir, nil
		}
	}
	return fallback, linkInGopath(fallback, shim)
}

func linkInGopath(gopath, shim string) error {
	link := filepath.Join(gopath, "src", filepath.FromSlash(ShimModule))
	if err := os.MkdirAll(filepath.Dir(link), 0o777); err != nil {
		return err
	}
	err := os.Symlink(shim, link)
	if target, _ := os.Readlink(link); target == shim {
		return nil // also if another run made the link
	}
	return err
}

// gopathEnv appends the user's GOPATH to dirs, for packages from outside the tree. It
// leaves out an entry that contains the tree, in which relative imports would fail.
func gopathEnv(tree *labtree.Tree, dirs ...string) []string {
	for _, dir := range filepath.SplitList(build.Default.GOPATH) {
		if real, err := filepath.EvalSymlinks(dir); err == nil && filepath.IsAbs(real) && !labtree.Within(filepath.Join(real, "src"), tree.Src) {
			dirs = append(dirs, real)
		}
	}
	return []string{"GOPATH=" + strings.Join(dirs, string(os.PathListSeparator)), "GO111MODULE=off", "GOWORK=off", goFlags}
}
