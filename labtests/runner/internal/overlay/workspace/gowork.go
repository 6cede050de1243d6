package workspace

import (
	"errors"
	"go/version"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/labtree"
)

// writeWorkFile writes a go.work that joins the tree's module with others.
func writeWorkFile(file string, tree *labtree.Tree, with ...string) error {
	work, err := workspace(tree, with...)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, work, 0o666); err != nil {
		return err
	}
	// What the tree's go.sum vouches for, the workspace does too. go adds to this
	// file, and to no other, what is missing.
	sums, err := os.ReadFile(filepath.Join(tree.ModDir, "go.sum"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(file+".sum", sums, 0o666)
}

// Without a go line go assumes this version.
const goLineDefault = "1.16"

// workspace returns a go.work that joins the tree's module with others, of which the first is the shim.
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
	// In a copy of the bundled labs, go.mod replaces this version by a directory that does not exist.
	if err := work.AddReplace(ShimModule, "v0.0.0", with[0], ""); err != nil {
		return nil, err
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
