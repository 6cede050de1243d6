package mirror

import (
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/labtree"
)

// WithNeighbors is [Make] for a copy that is only compiled. The copy also has links to whatever the tree can
// import from outside its Src: the rest of its module, its workspace or its GOPATH, and replaced modules.
func WithNeighbors(tree *labtree.Tree, dir string) (*labtree.Tree, error) {
	m, err := copySrc(tree, dir)
	if err != nil || labtree.Within(tree.Src, tree.Raft) {
		return m, err
	}
	// Package raft is a link that leads out of Src. Files that are added to the copy must not follow it.
	m.Raft = filepath.Join(m.Src, tree.RaftDir())
	if tree.Dir == tree.Raft {
		m.Dir = m.Raft
	}
	if err := os.RemoveAll(m.Raft); err != nil {
		return nil, err
	}
	return m, copyTree(tree.Raft, m.Raft, nil)
}

func copySrc(tree *labtree.Tree, dir string) (*labtree.Tree, error) {
	top := commonParent(tree)
	if top == tree.Src {
		m, err := Make(tree, dir)
		if err == nil && tree.ModDir != "" && labtree.Within(tree.Src, tree.ModDir) {
			m.ModDir = moved(tree.ModDir, tree.Src, m.Src)
		}
		return m, err
	}
	dir = filepath.Join(dir, "checkout")
	m := *tree
	m.Origin = tree.Dir
	for _, path := range []*string{&m.Src, &m.Raft, &m.Dir, &m.ModDir, &m.GoPath, &m.WorkFile} {
		if *path != "" {
			*path = moved(*path, top, dir)
		}
	}
	if err := os.MkdirAll(filepath.Dir(m.Src), 0o777); err != nil {
		return nil, err
	}
	for inner := tree.Src; inner != top; inner = filepath.Dir(inner) {
		entries, _ := os.ReadDir(filepath.Dir(inner)) // go reports what it misses
		for _, entry := range entries {
			if path := filepath.Join(filepath.Dir(inner), entry.Name()); path != inner {
				if err := link(path, moved(path, top, dir)); err != nil {
					return nil, err
				}
			}
		}
	}
	return &m, copyTree(tree.Src, m.Src, nil)
}

// moved returns the place below to that a path has below from.
func moved(path, from, to string) string {
	rel, _ := filepath.Rel(from, path) // both are absolute
	return filepath.Join(to, rel)
}

// commonParent returns the innermost directory that has the tree and everything that it names by a relative path.
func commonParent(tree *labtree.Tree) string {
	needed := []string{tree.ModDir, tree.GoPath}
	if tree.ModDir != "" {
		text, _ := os.ReadFile(filepath.Join(tree.ModDir, "go.mod")) // it may be missing
		if mod, err := modfile.Parse("go.mod", text, nil); err == nil {
			for _, r := range mod.Replace {
				if r.Old.Path != "pontoon.dev/go-shim" { // labrun provides it
					needed = append(needed, localDir(tree.ModDir, r.New.Path))
				}
			}
		}
	}
	if tree.WorkFile != "" {
		dir := filepath.Dir(tree.WorkFile)
		needed = append(needed, dir)
		text, _ := os.ReadFile(tree.WorkFile) // labtree has read it
		if work, err := modfile.ParseWork("go.work", text, nil); err == nil {
			for _, use := range work.Use {
				needed = append(needed, localDir(dir, use.Path))
			}
		}
	}
	top := tree.Src
	for _, dir := range needed {
		for dir != "" && !labtree.Within(top, dir) {
			top = filepath.Dir(top)
		}
	}
	return top
}

// localDir returns the directory that a relative path in a go.mod or go.work names, and otherwise "".
func localDir(base, path string) string {
	if !modfile.IsDirectoryPath(path) || filepath.IsAbs(path) {
		return ""
	}
	return filepath.Join(base, path)
}
