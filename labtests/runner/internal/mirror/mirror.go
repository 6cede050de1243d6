// Package mirror lets programs be built inside a lab tree that is not written
// to: the harness of 2026 runs its servers from the tree's own main directory.
package mirror

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// srcName is the directory that the harness looks for in the path of its working
// directory; what stands below it is main.
const srcName = "src"

// Make builds a copy of a tree below dir, of real directories and of links to
// the tree's files, and returns it. Programs that were built into the tree are
// left out: they are not Pontoon's, and a build must not write through a link. The
// tests of MapReduce write files with names of their own, so for them the files that
// they could meet are copied.
func Make(tree *labtree.Tree, dir string) (*labtree.Tree, error) {
	m := *tree
	m.Origin = tree.Dir
	// Import paths count from the module or from GOPATH, so the copy keeps its place below them.
	top, place := cmp.Or(tree.ModDir, tree.GoPath), srcName
	above := top != "" && !labtree.Within(tree.Src, top)
	if above {
		place, _ = filepath.Rel(top, tree.Src)
	}
	m.Src = filepath.Join(dir, place)
	raft, err := filepath.Rel(tree.Src, tree.Raft)
	if err != nil {
		return nil, err
	}
	m.Raft = filepath.Join(m.Src, raft)
	pkg, err := filepath.Rel(tree.Src, tree.Dir)
	if err != nil {
		return nil, err
	}
	m.Dir = filepath.Join(m.Src, pkg)
	m.ModDir, m.GoPath, m.WorkFile = m.Src, dir, ""
	if err := os.MkdirAll(filepath.Dir(m.Src), 0o777); err != nil {
		return nil, err
	}
	if above && tree.ModDir != "" {
		// The rest of go.mod's directory is not part of the tests.
		m.ModDir = dir
		for _, name := range []string{"go.mod", "go.sum"} {
			if err := link(filepath.Join(tree.ModDir, name), filepath.Join(dir, name)); err != nil {
				return nil, err
			}
		}
	}
	var copied []string
	if tree.MapReduce() {
		copied = []string{"main", "mrapps", pkg}
	}
	return &m, copyTree(tree.Src, m.Src, copied)
}

// copyTree copies what is in some of the directories, and links the other files.
func copyTree(from, to string, copied []string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		switch {
		case entry.IsDir() && name != "." && (strings.HasPrefix(entry.Name(), ".") || strings.HasPrefix(entry.Name(), "mr-tmp")):
			return filepath.SkipDir
		case entry.IsDir():
			return os.Mkdir(filepath.Join(to, name), 0o777)
		case isProgram(path):
			return nil
		case slices.Contains(copied, filepath.Dir(name)):
			return copyFile(path, filepath.Join(to, name))
		}
		return link(path, filepath.Join(to, name))
	})
}

func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if err != nil || !info.Mode().IsRegular() {
		return nil // such as the socket of a server that has ended
	}
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, info.Mode().Perm()|0o200)
}

// isProgram reports whether a file has the name that go build gives to the
// program, or the plugin, of a file beside it.
func isProgram(path string) bool {
	_, err := os.Lstat(strings.TrimSuffix(path, ".so") + ".go")
	return err == nil
}

// link makes a link to a file, if that is there.
func link(file, name string) error {
	if _, err := os.Lstat(file); err != nil {
		return nil
	}
	return os.Symlink(file, name)
}
