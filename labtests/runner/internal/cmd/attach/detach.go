package attach

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/rustlib"
)

// detachAll detaches every Raft of a checkout. They share the copy of go-shim, which any detach removes.
func detachAll(tree *labtree.Tree) (changed bool, err error) {
	var dirs []string
	if usual, err := labtree.Open(tree.Src); err == nil {
		dirs = usual.Dirs()
		if changed, err = restoreDaemons(usual); err != nil {
			return changed, err
		}
	}
	detached, err := detach(tree, dirs...)
	changed = changed || detached
	if err != nil {
		return changed, err
	}
	// What remains may be a backup, which need not be writable.
	for _, dir := range markedDirs(tree.Src) {
		restored, err := restoreFiles(dir)
		if err != nil {
			warn("%s is still attached: %v", dir, err)
		} else if restored {
			warn("%s had files of labrun attach too, and is restored", dir)
		}
		changed = changed || restored
	}
	return changed, nil
}

// detach enables the student's files and removes labrun's, in the tree's packages and in more directories.
// It reports whether it changed anything.
func detach(tree *labtree.Tree, more ...string) (changed bool, err error) {
	if changed, err = restoreDaemons(tree); err != nil {
		return changed, err
	}
	restored, err := restoreFiles(append(tree.Dirs(), more...)...)
	changed = changed || restored
	if err != nil {
		return changed, err
	}
	// A go.mod may have been added or removed since the copy was made.
	for _, dir := range slices.Compact([]string{filepath.Join(tree.Src, shimDir), shimPath(tree), filepath.Join(tree.Raft, shimDir)}) {
		removed, err := removeShimCopy(dir)
		changed = changed || removed
		if err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// restoreFiles enables the student's files in some directories, and removes labrun's.
func restoreFiles(dirs ...string) (changed bool, err error) {
	var files []string
	for _, dir := range dirs {
		names, err := labtree.GoFiles(dir)
		if err != nil {
			return changed, err
		}
		for _, name := range names {
			files = append(files, filepath.Join(dir, name))
		}
	}
	// The generated files go last: the checkout counts as attached until then.
	for _, step := range []func(string) (bool, error){func(path string) (bool, error) { return rewrite(path, enable) }, removeGenerated} {
		for _, path := range files {
			did, err := step(path)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // such as a dangling link
				return changed, err
			}
			changed = changed || did
		}
	}
	return changed, nil
}

// markedDirs returns the directories below src that have a file which attach wrote or disabled.
// It leaves out the copy of go-shim, and other checkouts inside this one.
func markedDirs(src string) []string {
	var dirs []string
	_ = filepath.WalkDir(src, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == src || entry.Type().IsRegular() {
			return nil // attach cannot have changed a directory that is not readable
		}
		if entry.IsDir() && isForeign(path) {
			return fs.SkipDir
		}
		if !entry.IsDir() && leadsToOtherCheckout(src, path) {
			return nil
		}
		names, _ := labtree.GoFiles(path) // this follows a symbolic link
		if slices.ContainsFunc(names, func(name string) bool { return isMarked(filepath.Join(path, name)) }) {
			dirs = append(dirs, path)
		}
		return nil
	})
	return dirs
}

// isForeign reports whether dir holds no packages of the checkout around it.
func isForeign(dir string) bool {
	if name := filepath.Base(dir); name == shimDir || name == ".git" {
		return true
	}
	_, err := os.Stat(filepath.Join(dir, "labrpc"))
	return err == nil
}

func leadsToOtherCheckout(src, link string) bool {
	target, err := filepath.EvalSymlinks(link)
	if err != nil {
		return false
	}
	for dir := target; dir != src && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if isForeign(dir) {
			return true
		}
	}
	return false
}

func isMarked(path string) bool {
	text, _ := os.ReadFile(path)
	return disabledMark.Match(text) || generatedMark.Match(text)
}

// removeGenerated removes a file if labrun generated it. If it was edited since, it is
// renamed instead, so that the edit is not lost.
func removeGenerated(path string) (bool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	switch generated, edited := inspect(text); {
	case !generated:
		return false, nil
	case !edited:
		return true, os.Remove(path)
	}
	kept := path + editedSuffix
	for n := 2; ; n++ {
		if _, err := os.Lstat(kept); err != nil {
			break
		}
		kept = fmt.Sprint(path, ".", n, editedSuffix)
	}
	warn("you edited the generated file %s: your version is kept as %s", filepath.Base(path), kept)
	return true, os.Rename(path, kept)
}

const editedSuffix = ".edited"

// removeShimCopy removes labrun's files from dir, and the directories that are empty then.
func removeShimCopy(dir string) (changed bool, err error) {
	var dirs []string
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		removed := false
		library, _ := filepath.Match(filepath.FromSlash(rustlib.ShimPath("*", "*")), relative(dir, path))
		switch {
		case entry.IsDir():
			dirs = append(dirs, path)
		case library || entry.Name() == ".DS_Store":
			removed, err = true, os.Remove(path)
		case entry.Type().IsRegular() && filepath.Ext(path) != editedSuffix:
			removed, err = removeGenerated(path)
		}
		changed = changed || removed
		return err
	})
	if errors.Is(err, fs.ErrNotExist) && dirs == nil {
		return false, nil
	}
	for _, path := range slices.Backward(dirs) {
		if os.Remove(path) != nil && path == dir && changed && err == nil {
			warn("%s is kept, because it has files that labrun did not write", dir)
		}
	}
	return changed, err
}

func relative(base, path string) string {
	rel, _ := filepath.Rel(base, path) // both are absolute
	return rel
}
